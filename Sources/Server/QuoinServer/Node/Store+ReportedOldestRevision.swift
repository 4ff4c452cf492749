import ClientProtocol
import KeyValueStore
import RaftTypes

extension Store {
  /// The oldest revision as clients are told it. It can always be read.
  ///
  /// Above feature level 1, clients also start watches there, so a revision that level 1 compacted
  /// is skipped once a later one exists.
  var reportedOldestRevision: Revision {
    level > .first && oldestChange <= revision ? oldestChange : oldestRevision
  }
}
