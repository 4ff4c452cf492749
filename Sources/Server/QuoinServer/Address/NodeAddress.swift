import ClientProtocol
import NIOCore
import NodeRuntime
import Replica

/// The cluster's address in a node's process: the `AddressTable` of the policy, with a start, an
/// end and a report. On the node's event loop.
protocol NodeAddress: AddressTable {
  /// Takes what the replica should hear: the responses to its actions.
  var offer: (ReplicaInput) -> Void { get set }
  /// Readies what a claim needs; fails when the configuration cannot work here.
  func start() -> EventLoopFuture<Void>
  /// Releases everything; nothing is performed afterwards.
  func stop() -> EventLoopFuture<Void>
  /// How this node stands to the address now.
  var report: AddressReport { get }
  /// The connections on which a guard could speak for this node are these now.
  func heirsChanged(_ heirs: Heirs)
  /// Announces it again, if it is held here.
  func announce()
}

extension NodeAddress {
  func announce() {}
  func heirsChanged(_ heirs: Heirs) {}
}
