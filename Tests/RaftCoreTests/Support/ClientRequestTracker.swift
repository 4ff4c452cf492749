import Determinism
import RaftCore
import RaftTypes

/// Records client requests and their outcomes.
struct ClientRequestTracker {
  struct PendingRead {
    let at: NodeID
    /// The highest index applied on any node when the read began. A lower read index is stale.
    let minIndex: LogIndex
  }

  private(set) var nextRequestID: UInt64 = 1
  var reads: SortedMap<RequestID, PendingRead> = SortedMap()
  private(set) var readsDone = 0
  private(set) var readsRejected = 0
  private(set) var leaseReads = 0
  var appended: SortedMap<RequestID, LogPosition> = SortedMap()
  var rejected: SortedMap<RequestID, RejectionReason> = SortedMap()
  var ready: SortedMap<RequestID, LogIndex> = SortedMap()
  var transfers: [LeaderTransferOutcome] = []
  var rejectedChanges: SortedMap<RequestID, MembershipRejection> = SortedMap()
  var quarantines = 0
  var divergences = 0

  mutating func makeRequestID() -> RequestID {
    defer { nextRequestID += 1 }
    return nextRequestID
  }

  mutating func forgetReads(of id: NodeID) { reads.removeAll { $1.at == id } }

  /// Linearizability by index: a read sees everything that was acknowledged before it began.
  mutating func record(_ effects: Effects, of id: NodeID) throws {
    for ready in effects.readsReady {
      guard let read = reads.remove(ready.ticket), read.at == id else {
        throw TestViolation("\(id) answers read \(ready.ticket), which does not wait there")
      }
      guard ready.index >= read.minIndex else {
        throw TestViolation("stale read at \(id): \(ready.index) after \(read.minIndex)")
      }
      self.ready[ready.ticket] = ready.index
      readsDone += 1
    }
    leaseReads += effects.leaseReads
    for rejection in effects.rejectedReads {
      guard reads.remove(rejection.ticket) != nil else {
        throw TestViolation("\(id) refuses read \(rejection.ticket), which does not wait there")
      }
      rejected[rejection.ticket] = rejection.reason
      readsRejected += 1
    }
    for result in effects.appended { appended[result.ticket] = result.position }
    for result in effects.rejectedProposals { rejected[result.ticket] = result.reason }
    if let outcome = effects.transfer { transfers.append(outcome) }
    for result in effects.rejectedChanges { rejectedChanges[result.ticket] = result.reason }
    if effects.quarantine != nil { quarantines += 1 }
    if effects.divergence != nil { divergences += 1 }
  }
}
