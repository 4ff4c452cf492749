import ClientProtocol
import KeyValueStore
import RaftTypes

extension Store {
  /// The oldest revision that is reported to clients. It can always be read.
  ///
  /// Clients also start watches there. Feature level 1 drops the deletions at the compacted
  /// revision, so in that case the next revision is reported, once it exists.
  var reportedOldestRevision: Revision {
    oldestChange <= revision ? oldestChange : oldestRevision
  }
}
