internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

/// What a replica has to do with service addresses: as a node that holds some, and as the leader.
struct Services: Sendable {
  /// Nil: this node holds none.
  var holder: ServiceHolder?
  var director: ServiceDirector
  /// The table that both have followed, by its hash.
  var followed: UInt64?
  /// The leader that this node knew last.
  var leader: NodeID?
  /// Whether there is any address, or something left of one.
  var isInUse = false
  /// Whether this node is to lead nothing and hold nothing.
  var isDrained = false

  /// - Parameter life: another one for each start.
  init(_ settings: ReplicaSettings, life: UInt64) {
    let times = ServiceTimes(
      electionMost: settings.consensus.electionMost, heartbeat: settings.consensus.heartbeat)
    director = ServiceDirector(times)
    if settings.servesAddresses {
      holder = ServiceHolder(node: settings.id, life: life, times)
    }
  }

  func nextDeadline(hasLeader: Bool) -> Instant {
    min(
      director.nextDeadline,
      holder?.nextDeadline(hasLeader: hasLeader) ?? .distantFuture)
  }
}
