internal import ClientProtocol

extension Store {
  /// Lets revisions go on above any that can ever have been given out, in a state that a cluster
  /// begins with again: a snapshot that is restored, or what a recovery kept.
  ///
  /// Revisions after the state's own were given out before, and are lost. Somebody remembers them:
  /// as the token of a lock, as the condition of a write, as the place where a watch goes on. None
  /// may ever mean something else. So there are a million revisions for each second since 1970,
  /// far more than a cluster can write, and however often one backup is restored, each time they
  /// begin later. The keys keep theirs. What was before counts as compacted, so that a watch that
  /// goes on from there is told that it missed something.
  ///
  /// Revisions stay below 2^53 in this way, which JavaScript needs.
  /// - Parameter second: the present one, since 1970; the same for every node of the cluster.
  public mutating func resume(at second: UInt32) {
    let first = UInt64(second) * Limits.revisionsPerSecond
    let present = contents.revision.number
    // A state from the future: a clock was wrong, or is.
    let leap = Limits.revisionLeap
    let (later, isTooLarge) = (present / leap + 1).multipliedReportingOverflow(by: leap)
    contents.revision = Revision(first > present ? first : isTooLarge ? present : later)
    contents.compacted = contents.revision
  }

  /// The same in a cluster that runs, for revisions that another store gave out.
  mutating func raise(to revision: Revision) -> CommandResult {
    guard revision.number <= Limits.raisedRevision else {
      return result(.refused(.futureRevision(current: contents.revision)))
    }
    if revision > contents.revision {
      contents.revision = revision
      contents.compacted = revision
    }
    return result(.compacted)
  }
}
