import Determinism
import GuardProtocol
import NetworkTypes

/// A change of a held group that waits for an observation, and then for its conflict probe.
struct GroupUpdate {
  let hello: GuardHello
  /// The addresses that join the group.
  var added: [AddressPlacement] = []
  var probedAt: Instant?

  var deadline: Instant { probedAt.map { $0 + Limits.probeTimeout } ?? .distantFuture }

  func adds(_ address: IPAddress) -> Bool { added.contains { $0.address == address } }
}
