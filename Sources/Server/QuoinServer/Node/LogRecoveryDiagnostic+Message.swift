import RaftTypes
import WriteAheadLog

extension LogRecoveryDiagnostic {
  /// The log message for the operator.
  var message: String {
    switch self {
    case .tornTailCut(let path, let offset):
      "\(path): truncated a torn write at byte \(offset); unless the disk is faulty, it was never "
        + "acknowledged"
    case .faultyRecord(let path, let offset, let first, let last):
      "\(path): the record at byte \(offset) is corrupt; entries \(first) to \(last) will be "
        + "repaired from another node; if no leader is elected, see kvctl recover plan"
    case .identityRestored(let path, let offset):
      "\(path): one of the two headers of the record at byte \(offset) was corrupt; the "
        + "other was used"
    case .copyRewritten(let path, let copy):
      "\(path): redundant copy \(copy) was corrupt and has been rewritten"
    case .incarnationRenewed(let old, let new):
      "the hard state (term and vote) of disk ID \(old) was lost. The node keeps its log "
        + "under the new disk ID \(new), and votes again once the leader has admitted that disk"
    case .snapshotDamaged(let path, let offset, let detail):
      "\(path): corrupt at byte \(offset): \(detail)"
    case .fellBack(let position):
      "the newest snapshot is corrupt; starting from the one at index "
        + "\(position.index.number) and the log"
    case .copyLost(let path, let copy):
      "\(path): copy \(copy) of its header is corrupt and could not be rewritten; using the "
        + "other copy until the next start: check the disk"
    case .stateLost(let position):
      "the snapshot at index \(position.index.number) is corrupt and there is no usable "
        + "older one: repairing the snapshot from other nodes; until then the node votes and "
        + "keeps the log"
    case .logReplaced(let position):
      """
      the log ended before the snapshot at index \(position.index.number); starting from the \
      snapshot
      """
    case .unfinishedRemoved(let path):
      "\(path): removed a file left over from an interrupted write or deletion"
    case .reserveMissing:
      """
      no space for the reserve file: writes will be rejected once the current log segment is \
      full; free up disk space
      """
    case .unreadableSector(let path, let offset):
      "\(path): the sector at byte \(offset) cannot be read and is treated as corrupt"
    }
  }
}
