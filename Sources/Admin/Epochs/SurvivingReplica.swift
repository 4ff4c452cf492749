package import RaftTypes
package import WriteAheadLog

/// A data directory that is still readable, and its contents.
package struct SurvivingReplica: Equatable {
  package let directory: String
  package let contents: LogContents
  /// Where the node listens, if its configuration is stored in the directory.
  package var configured: MemberEndpoints?

  package init(directory: String, contents: LogContents) {
    (self.directory, self.contents) = (directory, contents)
  }

  package var node: NodeID { contents.identity.node }
  package var last: LogPosition { contents.last }

  /// The positions of entries whose payload is corrupt, so that only term and index are known.
  package var faulty: [LogPosition] {
    contents.slots.compactMap { slot in
      if case .faulty(let position) = slot { position } else { nil }
    }
  }

  /// The entry with exactly this term and index, if it is intact in this replica.
  func entry(at position: LogPosition) -> Entry? {
    guard case .entry(let entry)? = contents.slot(at: position.index), entry.position == position
    else { return nil }
    return entry
  }

  /// Whether this disk belongs to `member` and still has every log entry that the member
  /// acknowledged. A disk that lost only its Raft hard state (term and vote) still qualifies.
  func hasCompleteLog(for member: Member) -> Bool {
    let disk = contents.identity
    return disk.node == member.id && !contents.isLogCut
      && (disk.incarnation == member.incarnation || disk.origin == member.incarnation)
  }

  /// Whether a node started on this disk can vote as `member`. That requires both the complete log
  /// and the Raft hard state (term and vote).
  func canVote(for member: Member) -> Bool {
    hasCompleteLog(for: member) && contents.identity.incarnation == member.incarnation
      && contents.ballot != nil
  }
}
