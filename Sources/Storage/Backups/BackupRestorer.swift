internal import ClientProtocol
internal import Determinism
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// Decides what a restore from a backup directory yields: which cluster, and whether the files
/// reach far enough. Whatever it leaves out is either rejected or named in a warning.
package struct BackupRestorer<Files: FileSystem> {
  package typealias Reader = BackupReader<Files>

  /// The directory cannot be restored as requested.
  package struct Rejection: Error {
    package let message: String
    package var isUsageError = false
  }

  private let files: Files
  private let directory: String
  private let at: LogTime?
  private let overwritesKeys: Bool
  private let load: (String) throws(NewerFormatError) -> Store?
  private let utc: (LogTime) -> String
  private let warn: (String) -> Void

  /// - Parameters:
  ///   - directory: The name of `files` in messages.
  ///   - at: The point in time to restore, or nil for the newest state.
  ///   - overwritesKeys: Whether the result will overwrite live keys. If so, no cluster is guessed,
  ///     and the backups must cover the whole requested second.
  ///   - load: Loads a snapshot, or returns nil if it is corrupt.
  package init(
    _ files: Files, named directory: String, at: LogTime?, overwritesKeys: Bool = false,
    load: @escaping (String) throws(NewerFormatError) -> Store?,
    formatTime: @escaping (LogTime) -> String, warn: @escaping (String) -> Void
  ) {
    (self.files, self.directory, self.at) = (files, directory, at)
    self.overwritesKeys = overwritesKeys
    self.load = load
    utc = formatTime
    self.warn = warn
  }

  /// Selects the cluster to restore, skipping clusters with nothing to restore. After a data loss,
  /// a new empty cluster may have written backups to the same directory.
  /// - Parameter cluster: The operator's choice, if any.
  package func choose(_ cluster: BackupSelector?) throws -> BackupSelector? {
    let matching = try Reader(files, only: cluster).histories
    guard matching.count > 1 else {
      guard let cluster, matching.isEmpty else { return cluster }
      throw Rejection(
        message: "\(directory) has no backups of cluster \(cluster); the cluster ID is the second "
          + "part of each file name", isUsageError: true)
    }
    let readers = try matching.map { (cluster: $0, reader: try Reader(files, only: $0)) }
    let reasons = readers.map { overwritesKeys ? nil : reasonToSkip($0.reader) }
    guard reasons.count(where: { $0 == nil }) == 1, let chosen = reasons.firstIndex(of: nil) else {
      let list = readers.map { cluster, reader in
        let period = reader.period.map { " (\(utc($0.lowerBound)) to \(utc($0.upperBound)))" }
        return "\(cluster)\(period ?? "")"
      }
      throw Rejection(
        message: "\(directory) contains backups of several clusters: "
          + "\(list.joined(separator: ", ")). Choose one with --cluster, or save its state with "
          + "kvctl restore \(directory) --cluster ID --file FILE and restore that file")
    }
    for case (let other, let reason?) in zip(matching, reasons) {
      warn(
        "using the backups of cluster \(matching[chosen]), not those of cluster \(other), "
          + "which \(reason)")
    }
    return matching[chosen]
  }

  /// Rebuilds the state at the requested time from the chosen cluster's files.
  package func state(from reader: Reader) throws(Rejection) -> Reader.RestoredState {
    let state: Reader.RestoredState
    do throws(Reader.RestoreError) { state = try reader.state(at: at, load: load) } catch {
      throw Rejection(message: message(error, reader))
    }
    let epoch = state.descriptor.cluster
    if let earlier = reader.earlierEpoch(outliving: epoch) {
      throw Rejection(
        message: "\(directory) has backups of recovery \(epoch.epochText), and newer ones of "
          + "recovery \(earlier.epochText), as after a drill. Choose one with --cluster ID.EPOCH, "
          + "the second part of its file names; nothing was changed")
    }
    for rollback in state.rollbacks {
      let event = "the cluster was rolled back before \(utc(rollback.time))"
      if rollback.isChosen {
        let next = at == nil ? "the later history has no snapshot" : "omit --at for the later one"
        warn("\(event), and this state is from the history that it lost; \(next)")
      } else if let end = rollback.lostUntil {
        warn("\(event); for the history that it lost, pass --at '\(utc(end))'")
      }
    }
    if let known = state.completeUntil { try checkEnd(of: state, known) }
    return state
  }

  private func checkEnd(of state: Reader.RestoredState, _ known: LogTime) throws(Rejection) {
    let missing = state.missingUntil.map { "the files from that time to \(utc($0)) are missing" }
    let cutOff = state.cutOffFile.map { "\($0) is cut off, as by an interrupted copy" }
    let epoch = state.hasLaterEpoch ? " of recovery epoch \(state.descriptor.cluster.epoch)" : ""
    let end = "the \(cutOff == nil ? "" : "intact ")backups\(epoch) end at \(utc(known))"
    guard let at else {
      if let cutOff {
        let until = state.missingUntil.map { ", although the node had backed up to \(utc($0))" }
        warn("\(cutOff), so \(end): later writes are not included\(until ?? "")")
      } else if let missing {
        throw Rejection(
          message: "\(end): \(missing). Add them, or accept the loss with --at '\(utc(known))' "
            + "(with --prefix, an earlier time); nothing was changed")
      } else if state.hasLaterEpoch {
        warn("\(end); a later epoch has no snapshot, so its writes are not included")
      }
      return
    }
    // The backups may lack some writes from the last second that they cover. Restoring to that
    // second is allowed for inspection, but not for overwriting live keys, unless the history
    // ends there.
    let isLastSecond = at.milliseconds / 1000 == known.milliseconds / 1000
    let isFinal = cutOff != nil || missing == nil && state.rollbacks.contains(where: \.isChosen)
    guard isLastSecond, !overwritesKeys || isFinal else {
      let cause = cutOff ?? missing ?? "\(directory) shows no evidence that later backups were made"
      let hasNewest = missing == nil || cutOff != nil
      let save =
        isLastSecond ? "To use that state, save it with --file, and restore from the file. " : ""
      throw Rejection(
        message: "\(end): \(cause). \(save)Choose an earlier time"
          + "\(hasNewest ? ", or leave out --at for the newest state" : ""); nothing was changed")
    }
    warn("\(end): later writes are not included")
  }

  /// Returns why a cluster's backups contain nothing to restore, or nil if they may contain data.
  private func reasonToSkip(_ reader: Reader) -> String? {
    do throws(Reader.RestoreError) {
      let state = try reader.state(at: at, load: load)
      let isComplete = state.missingUntil == nil && state.cutOffFile == nil && !state.hasLaterEpoch
      let isUnused = state.store.isUnused && state.rollbacks.isEmpty
      return isComplete && isUnused ? "had never stored a key" : nil
    } catch {
      guard case .tooEarly(let oldest) = error else { return nil }
      return "begin only at \(utc(oldest))"
    }
  }

  /// The `--at` option for the latest restorable time, given that the files are intact until
  /// `known`.
  private func advice(_ known: LogTime) -> String {
    let margin = overwritesKeys ? min(1000, known.milliseconds) : 0
    return "--at '\(utc(LogTime(milliseconds: known.milliseconds - margin)))'"
  }

  private func message(_ error: Reader.RestoreError, _ reader: Reader) -> String {
    switch error {
    case .empty:
      return
        "\(directory) contains no readable snapshot; specify the directory configured as backup.to"
    case .severalClusters:
      return "\(directory) contains backups of several clusters (the cluster ID is the second part "
        + "of each file name); choose one with --cluster"
    case .unreadable(let cause):
      return "cannot read a file in \(directory): \(cause); correct this, or move the file away to "
        + "restore without it"
    case .tooEarly(let oldest): return "the backups begin at \(utc(oldest)): choose a later time"
    case .gap(let after, let until):
      return "the backups have a gap from \(utc(after)) \(until.map { "to \(utc($0))" } ?? "on"): "
        + "choose another time, such as \(advice(after)), or copy another node's backup files into "
        + "the directory"
    case .damaged(let name, let intactUntil):
      let known = intactUntil ?? reader.lastIntactTime(before: name, load: load)
      let earlier = known.map { ", or restore the state before it with \(advice($0))" }
      return "\(name) is corrupt; use another copy of it\(earlier ?? "")"
    case .newerFormat(let name, let error):
      return "\(directory)/\(name): \(error); nothing was changed"
    }
  }
}

extension Store {
  /// Whether the store has never held a key and has no service addresses, users or roles. The root
  /// user and role are ignored, because a secure cluster is created with them.
  fileprivate var isUnused: Bool {
    let accounts = auth(for: .cluster)
    let names = accounts.users.map(\.name) + accounts.roles.map(\.name)
    return revision == Store().revision && services.entries.isEmpty
      && names.allSatisfy { $0 == AuthChange.root }
  }
}
