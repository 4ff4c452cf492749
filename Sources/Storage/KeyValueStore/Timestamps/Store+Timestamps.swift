public import ClientProtocol
public import RaftTypes

extension Store {
  /// Returns the revision that was current at the end of the second containing `time`, together
  /// with that revision's write time. Returns nil if the history does not reach back that far.
  public func moment(at time: LogTime) -> RevisionTimestamp? {
    let second = time.milliseconds / 1000
    guard second < contents.appliedTime.milliseconds / 1000 else {
      return moment(of: contents.revision)
        ?? RevisionTimestamp(revision: contents.revision, time: time)
    }
    return contents.timestamps.last(until: second).map(RevisionTimestamp.init)
  }

  /// The second in which `revision` was written. Nil if that is no longer known or the revision is
  /// in the future.
  public func moment(of revision: Revision) -> RevisionTimestamp? { contents.moment(of: revision) }
}

extension StoreView {
  func moment(of revision: Revision) -> RevisionTimestamp? {
    guard revision <= self.revision else { return nil }
    if let known = timestamps.timestamp(of: revision) {
      return RevisionTimestamp(revision: revision, time: LogTime(milliseconds: known.second * 1000))
    }
    guard revision.number > timestamps.newestRevision else { return nil }
    let second = appliedTime.milliseconds / 1000
    return RevisionTimestamp(revision: revision, time: LogTime(milliseconds: second * 1000))
  }
}

extension RevisionTimestamp {
  fileprivate init(_ known: RevisionTimeTable.Timestamp) {
    self.init(
      revision: Revision(known.revision), time: LogTime(milliseconds: known.second * 1000))
  }
}
