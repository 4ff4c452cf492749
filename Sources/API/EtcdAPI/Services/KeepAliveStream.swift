internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// Handles a `LeaseKeepAlive` stream, sending one response per request in order.
final class KeepAliveStream: RPCMessageHandler {
  private let context: EtcdCallContext
  private let output: any RPCResponseSink
  private var waiting: [LeaseID] = []
  private(set) var isRenewing = false
  private var hasInput = true
  private var isLastBatch = false

  init(_ context: EtcdCallContext, _ output: any RPCResponseSink) {
    self.context = context
    self.output = output
  }

  func receive(_ message: Bytes) {
    do throws(GRPCStatus) {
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

  /// Batches all requests that arrived during the previous renewal into one log entry.
  private func renew() {
    guard !isRenewing else { return }
    guard !waiting.isEmpty else { return hasInput ? () : output.end(.ok) }
    // A drain allows one more batch: clients send the renewals of all their leases in one burst.
    guard !isLastBatch else { return output.end(.stopped) }
    isLastBatch = context.request.interruption != nil
    let leases = waiting
    (waiting, isRenewing) = ([], true)
    context.write(.lease(.renew(leases))) { [self] result in
      isRenewing = false
      switch result {
      case .failure(let status): output.end(status)
      case .success((let result, let header)):
        guard case .renewed(let ttls) = result.outcome else {
          return output.end(.unexpectedResponse)
        }
        for (lease, ttl) in zip(leases, ttls) {
          var writer = ProtobufWriter()
          writer.write(header)
          writer.write(2, lease.number)
          writer.write(3, ttl / 1000)
          output.send(writer.bytes)
        }
        renew()
      }
    }
  }
}
