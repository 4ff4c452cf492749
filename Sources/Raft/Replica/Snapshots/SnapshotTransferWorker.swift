internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
package import WriteAheadLog

/// Runs every `SnapshotJob` except `write`: reads snapshots and old entries for peers, repairs
/// corrupt snapshots, and receives the leader's snapshot.
package struct SnapshotTransferWorker<Files: FileSystem> {
  /// The results of a snapshot job. The caller must handle them in the order in which the
  /// properties are declared.
  package struct Outcome {
    package var inputs: [ReplicaInput] = []
    /// A complete snapshot file to register with the write-ahead log, and the input to send to the
    /// replica once it is registered.
    package var adopted: (file: SnapshotFile, then: ReplicaInput)?
    package var isDiskFull = false
    /// A message for the node's log.
    package var warning: String?

    package init() {}
  }

  private let files: Files
  private let chunkBytes: Int
  /// The snapshot file being sent. It stays open so that the transfer can finish even if a newer
  /// snapshot replaces the file.
  private var outgoing: SnapshotReader<Files>?
  private var incoming: SnapshotReceiver<Files>?
  /// The last fully received snapshot, kept to acknowledge resent chunks.
  private var completed: LogPosition?
  private var repair: SnapshotRepairWorker<Files>
  private var entries: LogReader<Files>
  /// Whether there is memory to go on loading a received snapshot beside the current store. If not,
  /// the file is kept, and the node must restart to load it.
  package var hasRoom: () -> Bool = { true }

  /// - Parameter chunkBytes: The maximum snapshot bytes per message.
  package init(_ files: Files, chunkBytes: Int) {
    self.files = files
    self.chunkBytes = chunkBytes
    repair = SnapshotRepairWorker(files)
    entries = LogReader(files)
  }

  /// Runs one job to completion.
  package mutating func perform(_ job: SnapshotJob) -> Outcome {
    var outcome = Outcome()
    switch job {
    case .write: preconditionFailure("SnapshotTransferWorker: own snapshots are written elsewhere")
    case .send(let send):
      let chunk = read(send, &outcome)
      outcome.inputs.append(.chunkRead(chunk, to: send.to))
    case .store(let chunk):
      let received = store(chunk, &outcome)
      outcome.inputs.append(.chunkStored(chunk.snapshot.position, received: received))
    case .invalidate(let index): invalidate(index, &outcome)
    case .repair(let position, let repairChunk): repair(position, repairChunk, &outcome)
    case .readLog(let logRead): read(logRead, &outcome)
    case .readChunk(let request, let peer):
      outcome.inputs.append(
        .repairChunkRead(SnapshotRepairWorker.chunk(request, on: files), to: peer))
    }
    return outcome
  }

  private mutating func read(_ request: LogReadRequest, _ outcome: inout Outcome) {
    let read = entries.entries(at: request.positions)
    if read.count < request.positions.count {
      outcome.warning =
        """
        cannot read \(request.positions.count - read.count) of \(request.positions.count) log \
        entries starting at index \(request.positions[0].index.number)
        """
    }
    outcome.inputs.append(.logRead(request, read))
  }

  private mutating func repair(
    _ position: LogPosition, _ chunk: SnapshotRepairChunk?, _ outcome: inout Outcome
  ) {
    do throws(LogError) {
      switch try repair.repair(position, chunk) {
      case .progress(let progress): outcome.inputs.append(.repair(position, progress))
      case .repaired(let file, let store):
        // Report completion before the snapshot is installed. Installing it clears the repair
        // state, so a later completion would be ignored and never logged.
        outcome.inputs.append(.repair(position, .complete))
        outcome.adopted = (file, .snapshotLoaded(file.descriptor, store))
      }
    } catch {
      outcome.warning =
        "cannot repair the snapshot at index \(position.index.number) yet: \(error)"
      outcome.inputs.append(.repair(position, .failed))
    }
  }

  private func invalidate(_ index: LogIndex, _ outcome: inout Outcome) {
    do throws(LogError) {
      try SnapshotReader.condemn(files, from: index)
    } catch {
      // Failing to remove the diverged snapshots is not fatal. If one is loaded again, the next
      // state hash comparison detects the divergence.
      outcome.warning = "cannot remove the snapshots at or after index \(index.number): \(error)"
    }
  }

  private mutating func read(_ send: SnapshotSendRequest, _ outcome: inout Outcome)
    -> SnapshotChunk?
  {
    do throws(LogError) {
      if outgoing?.descriptor != send.snapshot {
        outgoing = try SnapshotReader(files, snapshot: send.snapshot.position)
      }
      guard var reader = outgoing else { return nil }
      outgoing = nil
      let offset = min(Int(clamping: send.offset), reader.size)
      // A follower that already has the whole file gets an empty chunk.
      let bytes = offset < reader.size ? try reader.verifiedBytes(chunkBytes, at: offset) : []
      let chunk = SnapshotChunk(
        snapshot: send.snapshot, offset: UInt64(offset), size: UInt64(reader.size),
        bytes: bytes[...])
      // Keep the file open between chunks, because reopening rereads it from the start. Close it at
      // the end, because an open file occupies disk space even after deletion.
      outgoing = offset < reader.size ? reader : nil
      return chunk
    } catch {
      // Abandon the transfer on a read error. The Raft core retries it, with a newer snapshot if
      // there is one.
      outgoing = nil
      if case .damaged = error {
        outcome.inputs.append(.snapshotDamaged(send.snapshot.position))
      }
      outcome.warning =
        "cannot read the snapshot at index \(send.snapshot.position.index.number): \(error)"
      return nil
    }
  }

  /// Returns the bytes stored so far, or nil if the chunk could not be appended.
  private mutating func store(_ chunk: SnapshotChunk, _ outcome: inout Outcome) -> UInt64? {
    let position = chunk.snapshot.position
    guard completed != position else { return chunk.size }
    var received: UInt64?
    do throws(LogError) {
      if incoming?.descriptor != chunk.snapshot || incoming?.size != Int(clamping: chunk.size) {
        incoming = try SnapshotReceiver(
          files, chunk.snapshot, size: Int(clamping: chunk.size))
      }
      guard var receiver = incoming else { return nil }
      incoming = nil
      try receiver.append(offset: Int(clamping: chunk.offset), chunk.bytes)
      received = UInt64(receiver.received)
      if receiver.received == receiver.size {
        try complete(&receiver, &outcome)
      } else {
        incoming = receiver
      }
    } catch {
      incoming = nil
      if error.shortage != nil { outcome.isDiskFull = true }
      outcome.warning =
        "cannot store the leader's snapshot at index \(position.index.number): \(error)"
    }
    return received
  }

  private mutating func complete(
    _ receiver: inout SnapshotReceiver<Files>, _ outcome: inout Outcome
  ) throws(LogError) {
    let file = try receiver.finish()
    var fits = true
    do throws(SnapshotLoader.LoadError) {
      let store = try SnapshotLoader.load(file.path, on: files) { _ in
        fits = hasRoom()
        return fits
      }
      completed = file.descriptor.position
      outcome.adopted = (file, .snapshotLoaded(file.descriptor, store))
    } catch {
      guard fits else {
        completed = file.descriptor.position
        return
      }
      outcome.warning = "the snapshot \(file.path) is not usable: \(error)"
      // Remove the unusable snapshot file. It has already been renamed to its final name, so it
      // would otherwise be loaded at the next start.
      try? files.remove(file.path)
    }
  }
}
