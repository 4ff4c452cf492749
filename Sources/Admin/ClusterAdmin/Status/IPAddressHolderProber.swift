package import AdminSupport
package import Determinism
internal import Glibc
internal import LinuxNetwork
package import NetworkTypes
internal import ProcessSupport

/// Repeatedly probes a network segment for the holder of an IP address, and reports changes.
package struct IPAddressHolderProber {
  static let probeInterval = TimeSpan.milliseconds(10)

  private let segment: NeighborDiscoverySocket
  package private(set) var record = AddressHolderTracker()

  package init(_ address: IPAddress, on interface: String) throws(CommandFailure) {
    do throws(NetworkError) {
      segment = try NeighborDiscoverySocket(for: address, on: try NetworkInterface.named(interface))
    } catch {
      throw CommandFailure("cannot observe \(address) on \(interface): \(error)")
    }
  }

  /// Probes the address and reports holder changes until `deadline` or an interruption.
  package mutating func run(
    until deadline: Instant, _ monitor: some ProgressMonitor,
    report: (AddressHolderTracker.HolderChangeEvent) throws -> Void
  ) throws {
    var next = BootClock.now()
    while !monitor.isInterrupted {
      let now = BootClock.now()
      guard now < deadline else { break }
      if now >= next {
        // Schedule the next probe from now instead of sending overdue probes in a burst, because
        // each response is attributed to the latest probe.
        next = now + Self.probeInterval
        record.recordProbe()
        try sendProbe()
      }
      var interest = pollfd(fd: segment.descriptor, events: Int16(POLLIN), revents: 0)
      let rest = next.since(BootClock.now()).nanoseconds
      guard poll(&interest, 1, Int32(rest / 1_000_000 + 1)) > 0 else { continue }
      for observation in try receive() { try report(observation) }
    }
    for observation in record.end(at: BootClock.now()) { try report(observation) }
  }

  private func sendProbe() throws(CommandFailure) {
    do throws(NetworkError) { try segment.probe() } catch {
      throw CommandFailure("cannot send probes on \(segment.interface.name): \(error)")
    }
  }

  private mutating func receive() throws(CommandFailure) -> [AddressHolderTracker.HolderChangeEvent]
  {
    let events: [NeighborEvent]
    do throws(NetworkError) { events = try segment.receive() } catch {
      throw CommandFailure("cannot listen on \(segment.interface.name): \(error)")
    }
    let now = BootClock.now()
    var observations: [AddressHolderTracker.HolderChangeEvent] = []
    for event in events {
      switch event {
      case .claimed(let holder):
        observations += record.recordClaim(holder, isResponse: false, at: now)
      case .probed, .requested: break
      }
    }
    return observations
  }
}
