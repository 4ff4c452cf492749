import Determinism
import GuardCore
import NetworkTypes
import SimulatedHosts

/// The simulator's kernel, with a clock that only the script advances.
final class ModelHost: ScriptedHost, HostScheduler {
  private struct ExactClock: HostClock {
    func wallMicroseconds(_ now: Instant) -> UInt64 { now.nanoseconds / 1000 }
    func local(_ now: Instant) -> Instant { now }
    func simulationTime(_ instant: Instant) -> Instant { instant }
  }

  private(set) var now = Instant(nanoseconds: 1)
  private lazy var kernel = SimulatedKernel(
    number: 1, hasNFTables: true,
    HostContext("model", clock: ExactClock(), scheduler: self, random: SeededRandom(seed: 1)))

  init() { kernel.setUpForwarding(byGuard: false) }

  func startGuard() -> any HostNetwork { SimulatedHostNetwork(kernel, on: SimulatedSegment()) }
  func apply(_ change: KernelChange) { kernel.apply(change) }
  func elapse(milliseconds: UInt64) { now = now + .milliseconds(milliseconds) }
  func resolves(_ address: IPAddress) -> Bool { kernel.resolves(address) }
  func accepts(_ address: IPAddress) -> Bool { kernel.accepts(address) && kernel.hasOwnAddresses }
  func forwards(_ address: IPAddress) -> Bool { !kernel.forwardConnection(to: address).isEmpty }

  func schedule(at time: Instant, _ work: @escaping () -> Void) {
    preconditionFailure("the kernel model has no timers")
  }

  func note(_ source: String, _ message: @autoclosure () -> String) {}
  func reportViolation(_ description: String) { preconditionFailure(description) }
}
