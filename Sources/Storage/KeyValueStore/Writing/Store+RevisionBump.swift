package import ClientProtocol

extension Store {
  /// Raises the revision above every revision that the cluster could have issued before a snapshot
  /// restore or a disaster recovery.
  ///
  /// Clients may still use the revisions of lost writes as fencing tokens, write conditions or
  /// watch positions, so those revisions must never be reused. The new revision is the Unix time in
  /// seconds multiplied by one million. No cluster writes nearly that fast, so even a second
  /// restore of the same backup starts above all earlier revisions. Keys keep their revisions.
  /// Earlier history is marked compacted, so that a resuming watch detects the gap.
  ///
  /// Revisions stay below 2^53, as JavaScript clients require.
  /// - Parameter second: the current Unix time, which must be the same on every node.
  public mutating func resume(at second: UInt32) {
    contents.revision = Self.resumedRevision(at: second, after: contents.revision)
    contents.compacted = contents.revision
  }

  /// The revision that `resume` chooses for a store at `revision`.
  package static func resumedRevision(at second: UInt32, after revision: Revision) -> Revision {
    let first = UInt64(second) * Limits.revisionsPerSecond
    let current = revision.number
    // If the revision is already at or above the time-based value, because a clock is or was wrong,
    // round it up to the next multiple of `Limits.revisionJump` instead.
    let jump = Limits.revisionJump
    let (later, overflow) = (current / jump + 1).multipliedReportingOverflow(by: jump)
    return Revision(first > current ? first : overflow ? current : later)
  }

  /// The revision to which an operator raises a running store at `revision`. A repeated raise adds
  /// only one second's worth of revisions. A larger jump would put the revision ahead of the
  /// time-based value that a later restore or raise chooses.
  package static func raisedRevision(at second: UInt32, after revision: Revision) -> Revision {
    let reached = UInt32(clamping: revision.number / Limits.revisionsPerSecond)
    let isRepeated = reached >= second && reached - second < Limits.repeatedRaiseSeconds
    return resumedRevision(at: isRepeated ? reached + 1 : second, after: revision)
  }

  /// Whether `revision` may have been issued before a restore and be missing from this history.
  ///
  /// The store does not record restores. But `resume` compacts up to a multiple of
  /// `Limits.revisionsPerSecond`, so every lost revision precedes the last such multiple that is
  /// compacted.
  package func mayHaveLost(_ revision: Revision) -> Bool {
    let step = Limits.revisionsPerSecond
    return revision.number / step < contents.compacted.number / step
  }

  /// Raises the current revision to `revision` and compacts all earlier history. Used when
  /// migrating from another store, so that the revisions it issued are not reused.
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
