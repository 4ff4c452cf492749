internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// Handles a `LeaseKeepAlive` stream, sending one response per request in order.
final class KeepAliveStream: RPCMessageHandler {
  private let context: EtcdCallContext
  private let output: any RPCResponseSink
  private var waiting = CircularBuffer<LeaseID>()
  /// The requests whose responses have not been written. Input pauses while there are many.
  private var outstanding = 0
  private(set) var isRenewing = false
  private var hasInput = true
  private var isLastBatch = false

  init(_ context: EtcdCallContext, _ output: any RPCResponseSink) {
    self.context = context
    self.output = output
  }

  func receive(_ message: Bytes) {
    do throws(GRPCStatus) {
      waiting.append(try IntegerPairRequest(message).lease)
      outstanding += 1
      if outstanding >= Limits.renewals { output.pauseInput() }
      renew()
    } catch {
      output.end(error)
    }
  }

  func inputEnded() {
    hasInput = false
    renew()
  }

  /// Batches the requests that arrived during the previous renewal into one log entry.
  private func renew() {
    guard !isRenewing else { return }
    guard !waiting.isEmpty else { return hasInput ? () : output.end(.ok) }
    // A drain allows one more batch: clients send the renewals of all their leases in one burst.
    guard !isLastBatch else { return output.end(.stopped) }
    isLastBatch = context.request.interruption != nil
    let leases = Array(waiting.prefix(Limits.renewals))
    waiting.removeFirst(leases.count)
    isRenewing = true
    // The limit on a request's size does not apply, because the client did not choose the batch.
    context.write(.lease(.renew(leases)), byteLimit: .max) { [self] result in
      switch result {
      case .failure(let status): output.end(status)
      case .success((let result, let header)):
        guard case .renewed(let ttls) = result.outcome else {
          return output.end(.unexpectedResponse)
        }
        respond(to: leases, ttls, header)
        isRenewing = false
        renew()
      }
    }
  }

  private func respond(to leases: [LeaseID], _ ttls: [UInt64], _ header: EtcdResponseHeader) {
    let didWriteBatch = { [self] in
      outstanding -= leases.count
      if outstanding < Limits.renewals { output.resumeInput() }
    }
    for (index, ttl) in zip(leases.indices, ttls) {
      var writer = ProtobufWriter()
      writer.write(header)
      writer.write(2, leases[index].number)
      writer.write(3, ttl / 1000)
      output.send(writer, onSent: index == leases.count - 1 ? didWriteBatch : nil)
    }
  }
}
