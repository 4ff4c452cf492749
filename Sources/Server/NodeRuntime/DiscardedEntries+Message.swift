internal import RaftCore
internal import RaftTypes

extension DiscardedEntries {
  /// The log message for the operator.
  var message: String {
    let cause =
      switch reason {
      case .torn:
        "no voter has the first one intact, and it was this node's last write before a crash"
      case .denied: "the first one is corrupt, and a majority does not have it"
      case .replaced: "some are corrupt, and the leader has other entries in their place"
      }
    return "discarded the log entries \(first) to \(last): \(cause). Unless the disks are faulty, "
      + "they were never acknowledged"
  }
}
