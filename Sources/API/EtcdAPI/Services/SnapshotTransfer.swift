internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Crypto
internal import KeyValueStore

/// `Maintenance/Snapshot`: streams a Quoin snapshot file of this node's state, padded and followed
/// by its SHA-256 as etcd clients expect. The file is generated as the client reads it and is not
/// written to disk.
///
/// `@unchecked Sendable` is safe because only one thread at a time runs `nextMessage`.
final class SnapshotTransfer: @unchecked Sendable {
  private var content: any SnapshotByteSource
  private var digest = SHA256()
  private var sent = 0
  private var isPadded = false

  private init(_ content: any SnapshotByteSource) { self.content = content }

  static func begin(_ context: EtcdCallContext, _ message: Bytes) throws(GRPCStatus) {
    func start() { context.fetch(context.node.fetchSnapshot, transfer) }
    func transfer(_ snapshot: EtcdSnapshot?) {
      guard let (content, view) = snapshot else {
        return context.output.end(
          GRPCStatus(
            .unavailable,
            "this node has no verified state to snapshot; use another node, or stop this one and "
              + "copy its data directory"))
      }
      if case .failure(let status) = context.open(view, reading: .everything) {
        return context.output.end(status)
      }
      context.request.services.audit?.record(
        AuditEvent(
          user: context.request.caller?.name, address: context.request.address,
          action: "download a snapshot", outcome: "started"))
      SnapshotTransfer(content).send(context)
    }
    context.reserve(Limits.chunkBytes) {
      // Catch up with the leader first, if possible. Without a quorum, snapshot the local state
      // anyway, because a stale backup is better than none.
      guard context.node.leader != nil else { return start() }
      context.request.services.synchronize { _ in if !context.request.isEnded { start() } }
    }
  }

  private func send(_ context: EtcdCallContext) {
    context.offload {
      self.nextMessage()
    } completion: { message, isLast in
      // Add the message by reference (`splice`), which routes it through `ResponseQueue`, where
      // stalled clients are detected.
      var writer = ProtobufWriter()
      writer.splice(message)
      context.output.send(writer) {
        guard isLast else { return self.send(context) }
        context.node.didSendSnapshot()
        context.output.end(.ok)
      }
    }
  }

  private func nextMessage() -> (message: [UInt8], isLast: Bool) {
    var writer = ProtobufWriter()
    guard !isPadded else {
      writer.write(3, Array(digest.finalize())[...])
      return (writer.bytes, true)
    }
    let next = content.next()
    isPadded = next == nil
    let blob = next ?? [UInt8](repeating: 0, count: -sent & 511)
    digest.update(data: blob)
    sent += blob.count
    writer.write(2, UInt64(isPadded ? 0 : max(1, content.estimatedSize - sent)))
    writer.write(3, blob[...])
    return (writer.bytes, false)
  }
}
