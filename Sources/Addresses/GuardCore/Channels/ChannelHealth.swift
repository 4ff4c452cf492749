import Determinism
import GuardProtocol
import NetworkTypes

/// The evidence for one channel's conditions, and what kvnode has been told.
struct ChannelHealth {
  /// When the addresses were last compared with an observation.
  var observedAt: Instant?
  /// Why an address has no usable interface.
  var placementProblem: String?
  /// Describes a copy of an address that this guard may not or cannot remove.
  var foreignCopy: String?
  /// Why the latest comparison is incomplete.
  var queryFailure: String?
  /// A repair that failed or was abandoned. It expires, so that the host heals by itself.
  var suspension: (reason: String, until: Instant)?
  var addressRepairs = Limits.addressRepairs
  /// The `trafficPasses` condition. Nil until it has been checked with the current load balancers.
  var traffic: HostCondition?
  /// One list for each rule, from the latest check that succeeded.
  var backends: [[BackendObservation]] = []
  var isCheckQueued = false

  var isRepeatDue = false
  var reportedUsable: HostCondition?
  var reportedTraffic: HostCondition?
  var reportedStatuses: [GuardedAddressStatus]?
  var reportedBackends: [[BackendObservation]] = []
  var reportedCopyProblem: String?
}
