internal import BinaryCodec
internal import ClientProtocol

/// `LeaseKeepAlive`: a response for each message, in their order.
final class KeepAliveStream: CallHandler {
  private let context: CallContext
  private let output: any CallOutput
  private var waiting: [LeaseID] = []
  private var isRenewing = false
  private var hasInput = true

  init(_ context: CallContext, _ output: any CallOutput) {
    self.context = context
    self.output = output
  }

  func receive(_ message: Bytes) {
    do throws(Status) {
      guard waiting.count < Limits.streams else { throw .tooManyRequests }
      waiting.append(try LeaseRequest(message).lease)
      renew()
    } catch {
      output.end(error)
    }
  }

  func inputEnded() {
    hasInput = false
    renew()
  }

  /// One log entry renews all that arrived during the previous one.
  private func renew() {
    guard !isRenewing else { return }
    guard !waiting.isEmpty else { return hasInput ? () : output.end(.ok) }
    let leases = waiting
    (waiting, isRenewing) = ([], true)
    context.write(.lease(.renew(leases))) { [self] result in
      isRenewing = false
      switch result {
      case .failure(let status): output.end(status)
      case .success((let result, let header)):
        guard case .renewed(let times) = result.outcome else {
          return output.end(.unexpectedResponse)
        }
        for (lease, time) in zip(leases, times) {
          var writer = FieldWriter()
          writer.write(header)
          writer.write(2, lease.number)
          writer.write(3, time / 1000)
          output.send(writer.bytes)
        }
        renew()
      }
    }
  }
}
