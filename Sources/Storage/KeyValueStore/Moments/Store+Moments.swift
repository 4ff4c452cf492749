public import ClientProtocol
public import RaftTypes

extension Store {
  /// The revision that the store had at the end of that second, and in which second it was written;
  /// nil: history does not reach back so far.
  public func moment(at time: LogTime) -> Moment? {
    let second = time.milliseconds / 1000
    guard second < contents.appliedTime.milliseconds / 1000 else {
      return moment(of: contents.revision) ?? Moment(revision: contents.revision, time: time)
    }
    return contents.moments.last(until: second).map(Moment.init)
  }

  /// In which second a revision was written; nil: nobody knows any more, or it is still to come.
  public func moment(of revision: Revision) -> Moment? {
    guard revision <= contents.revision else { return nil }
    if let known = contents.moments.moment(of: revision) {
      return Moment(revision: revision, time: LogTime(milliseconds: known.second * 1000))
    }
    guard revision.number > contents.moments.newest else { return nil }
    let second = contents.appliedTime.milliseconds / 1000
    return Moment(revision: revision, time: LogTime(milliseconds: second * 1000))
  }
}

extension Moment {
  fileprivate init(_ known: MomentTable.Moment) {
    self.init(
      revision: Revision(known.revision), time: LogTime(milliseconds: known.second * 1000))
  }
}
