internal import BinaryCodec
package import KeyValueStore
package import PeerProtocol
package import RaftTypes
package import WriteAheadLog

/// The progress of repairing a corrupt snapshot file.
package enum RepairProgress: Hashable, Sendable {
  /// More of the file remains to be verified.
  case inProgress
  /// The data at this offset is corrupt and must be fetched from a peer.
  case missing(offset: UInt64)
  /// This repair attempt failed and may be retried later.
  case failed
  case complete
}

/// Performs the file I/O for repairing a corrupt snapshot, one file at a time, on the snapshot
/// thread.
package struct SnapshotRepairWorker<Files: FileSystem> {
  /// The result of one repair step.
  package enum Outcome {
    case progress(RepairProgress)
    /// The file is repaired and durable. Pass it to `WriteAheadLog.adopt`, then pass its store to
    /// the replica.
    case repaired(SnapshotFile, Store)
  }

  /// The maximum number of bytes verified per `repair` call. Verifying this much takes some tens of
  /// milliseconds.
  private static var stride: Int { 8 << 20 }

  private let files: Files
  private var repairer: SnapshotFileRepairer<Files>?

  package init(_ files: Files) { self.files = files }

  /// Continues the repair, first applying a peer's chunk if given. After an error, the next call
  /// starts from the beginning.
  package mutating func repair(
    _ position: LogPosition, _ chunk: SnapshotRepairChunk?
  ) throws(LogError) -> Outcome {
    // Move the repair state into a local variable, so that a thrown error discards it and the next
    // call starts over.
    var current =
      if let repairer, repairer.position == position { repairer } else {
        try SnapshotFileRepairer(files, position)
      }
    repairer = nil
    if let chunk { _ = try current.accept(chunk.bytes, at: Int(clamping: chunk.offset)) }
    switch try current.advance(limit: Self.stride) {
    case .going:
      repairer = current
      return .progress(.inProgress)
    case .missing(let offset):
      repairer = current
      return .progress(.missing(offset: UInt64(offset)))
    case .whole:
      let file = try current.finish()
      do throws(SnapshotLoader.LoadError) {
        return .repaired(file, try SnapshotLoader.load(file.path, on: files))
      } catch {
        throw LogError.damaged(
          CorruptionReport(
            path: file.path, offset: 0, finding: "the snapshot's state cannot be loaded: \(error)"))
      }
    }
  }

  /// Reads the requested bytes from the local file without verifying them. Empty if unavailable.
  package static func chunk(_ request: SnapshotChunkRequest, on files: Files) -> SnapshotRepairChunk
  {
    let bytes = try? SnapshotFileRepairer.storedChunk(
      files, request.position, at: Int(clamping: request.offset))
    return SnapshotRepairChunk(
      position: request.position, offset: request.offset, bytes: (bytes ?? [])[...])
  }
}
