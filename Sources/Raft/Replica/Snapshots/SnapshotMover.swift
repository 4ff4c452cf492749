internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
package import WriteAheadLog

/// Reads own snapshots and old entries for members that lack them, mends a damaged snapshot, and
/// collects the one that a leader sends: what `SnapshotJob` asks for, but for writing own ones.
package struct SnapshotMover<Files: FileSystem> {
  /// What follows from a job, in this order.
  package struct Outcome {
    package var inputs: [ReplicaInput] = []
    /// A whole file, for the log; then the replica hears of it.
    package var adopted: (file: SnapshotFile, then: ReplicaInput)?
    /// Something found no room on the disk.
    package var lacksRoom = false
    /// What a person who reads the node's log should know.
    package var complaint: String?

    package init() {}
  }

  private let files: Files
  private let chunkBytes: Int
  /// The file being sent; kept open, so that it can be finished even when newer ones replace it.
  private var outgoing: SnapshotReader<Files>?
  private var incoming: SnapshotReceiver<Files>?
  /// What was received whole and is being installed: its sender may still ask.
  private var completed: LogPosition?
  private var repair: SnapshotMending<Files>
  private var entries: LogReader<Files>

  /// - Parameter chunkBytes: how much of a snapshot travels in one message.
  package init(_ files: Files, chunkBytes: Int) {
    self.files = files
    self.chunkBytes = chunkBytes
    repair = SnapshotMending(files)
    entries = LogReader(files)
  }

  /// Does one job, to its end.
  package mutating func perform(_ job: SnapshotJob) -> Outcome {
    var outcome = Outcome()
    switch job {
    case .write: preconditionFailure("SnapshotMover: own snapshots are written elsewhere")
    case .send(let send): read(send, &outcome)
    case .store(let chunk): store(chunk, &outcome)
    case .condemn(let index): condemn(index, &outcome)
    case .mend(let position, let piece): mend(position, piece, &outcome)
    case .recall(let recall): read(recall, &outcome)
    case .readPiece(let request, let peer):
      outcome.inputs.append(.pieceRead(SnapshotMending.piece(request, on: files), to: peer))
    }
    return outcome
  }

  private mutating func read(_ recall: Recall, _ outcome: inout Outcome) {
    let read = entries.entries(at: recall.positions)
    if read.count < recall.positions.count {
      outcome.complaint =
        """
        cannot read \(recall.positions.count - read.count) of \(recall.positions.count) log \
        entries starting at index \(recall.positions[0].index.number)
        """
    }
    outcome.inputs.append(.recalled(recall, read))
  }

  private mutating func mend(
    _ position: LogPosition, _ piece: SnapshotPiece?, _ outcome: inout Outcome
  ) {
    do throws(LogFault) {
      switch try repair.mend(position, piece) {
      case .progress(let progress): outcome.inputs.append(.mending(position, progress))
      case .mended(let file, let store):
        // The state that the log announces ends the repair, and with it the report.
        outcome.inputs.append(.mending(position, .whole))
        outcome.adopted = (file, .snapshotLoaded(file.descriptor, store))
      }
    } catch {
      outcome.complaint =
        "cannot repair the snapshot at index \(position.index.number) yet: \(error)"
      outcome.inputs.append(.mending(position, .stuck))
    }
  }

  private func condemn(_ index: LogIndex, _ outcome: inout Outcome) {
    do throws(LogFault) {
      try SnapshotReader.condemn(files, from: index)
    } catch {
      // The next comparison of hashes finds the state wrong again.
      outcome.complaint = "cannot remove the snapshots at or after index \(index.number): \(error)"
    }
  }

  private mutating func read(_ send: SnapshotSend, _ outcome: inout Outcome) {
    do throws(LogFault) {
      if outgoing?.descriptor != send.snapshot {
        outgoing = try SnapshotReader(files, snapshot: send.snapshot.position)
      }
      guard var reader = outgoing else { return }
      outgoing = nil
      let offset = min(Int(clamping: send.offset), reader.size)
      // Whoever has all of it is asked for nothing, and nothing is read for it.
      let bytes = offset < reader.size ? try reader.soundBytes(chunkBytes, at: offset) : []
      let chunk = SnapshotChunk(
        snapshot: send.snapshot, offset: UInt64(offset), size: UInt64(reader.size),
        bytes: bytes[...])
      // A file that stays open keeps its blocks when it is removed; one that is opened again is
      // read from its beginning.
      outgoing = offset < reader.size ? reader : nil
      outcome.inputs.append(.chunkRead(chunk, to: send.to))
    } catch {
      // Consensus asks again, with a newer snapshot if there is one.
      outgoing = nil
      if case .damaged = error {
        outcome.inputs.append(.snapshotDamaged(send.snapshot.position))
      }
      outcome.complaint =
        "cannot read the snapshot at index \(send.snapshot.position.index.number): \(error)"
    }
  }

  private mutating func store(_ chunk: SnapshotChunk, _ outcome: inout Outcome) {
    let position = chunk.snapshot.position
    guard completed != position else {
      outcome.inputs.append(.chunkStored(position, received: chunk.size))
      return
    }
    do throws(LogFault) {
      if incoming?.descriptor != chunk.snapshot || incoming?.size != Int(clamping: chunk.size) {
        incoming = try SnapshotReceiver(
          files, chunk.snapshot, size: Int(clamping: chunk.size))
      }
      guard var receiver = incoming else { return }
      incoming = nil
      try receiver.append(offset: Int(clamping: chunk.offset), chunk.bytes)
      outcome.inputs.append(.chunkStored(position, received: UInt64(receiver.received)))
      if receiver.received == receiver.size {
        try complete(&receiver, &outcome)
      } else {
        incoming = receiver
      }
    } catch {
      incoming = nil
      if case .diskFull = error { outcome.lacksRoom = true }
      outcome.complaint =
        "cannot store the leader's snapshot at index \(position.index.number): \(error)"
    }
  }

  private mutating func complete(
    _ receiver: inout SnapshotReceiver<Files>, _ outcome: inout Outcome
  ) throws(LogFault) {
    let file = try receiver.finish()
    do throws(SnapshotLoading.Fault) {
      let store = try SnapshotLoading.load(file.path, on: files)
      completed = file.descriptor.position
      outcome.adopted = (file, .snapshotLoaded(file.descriptor, store))
    } catch {
      outcome.complaint = "the snapshot \(file.path) is not usable: \(error)"
      // It has its final name by now, and would be found at the next start.
      try? files.remove(file.path)
    }
  }
}
