import ClientProtocol
import KeyValueStore
import RaftTypes

extension Store {
  /// The oldest revision as clients are told it. It can always be read.
  ///
  /// Clients also start watches there, so a revision whose deletions an early release compacted is
  /// skipped once a later one exists.
  var reportedOldestRevision: Revision {
    oldestChange <= revision ? oldestChange : oldestRevision
  }
}
