internal import ClientProtocol
package import Determinism
internal import GuardCore
internal import NetworkTypes
internal import UnitSupervision

/// Interferes with hosts. When a fault ends, the nemesis restores only what belongs to the host:
/// Quoin has to repair its own addresses, rules and units.
package final class HostNemesis {
  private typealias Undo = () -> Void

  private struct Interference {
    let number: Int
    let fault: HostFault
    let host: Int
    let undo: Undo
  }

  /// Every fault that took effect, in order.
  package private(set) var injected: [HostFault] = []
  private let hosts: [SimulatedHost]
  private var random: SeededRandom
  private var enabled: [HostFault] = []
  private var active: [Interference] = []

  package init(_ hosts: [SimulatedHost], _ random: SeededRandom) {
    (self.hosts, self.random) = (hosts, random)
    // Each run uses a subset, so that frequent faults do not mask the others.
    let share = 2 + self.random.below(5)
    enabled = HostFault.allCases.filter { _ in self.random.chance(1, in: share) }
  }

  package func pause(mean: TimeSpan) -> TimeSpan { random.span(from: .zero, to: mean * 2) }

  /// Draws a fault. Its target is a host with an address or a running unit at least half the time.
  package func next() -> (fault: HostFault, host: SimulatedHost, duration: TimeSpan)? {
    let preferred = [
      hosts.filter { !$0.kernel.addresses.isEmpty },
      hosts.filter { $0.systemd?.processes.isEmpty == false }, hosts,
    ]
    guard let fault = pick(enabled), let host = pick(preferred.filter { !$0.isEmpty }).flatMap(pick)
    else { return nil }
    let longest = random.chance(1, in: 3) ? .milliseconds(500) : Limits.interference
    return (fault, host, random.span(from: .zero, to: longest))
  }

  /// - Returns: false if the fault does not apply to the host, or is already in effect.
  @discardableResult
  package func inject(_ fault: HostFault, on host: SimulatedHost, for duration: TimeSpan) -> Bool {
    guard !active.contains(where: { $0.fault == fault && $0.host == host.index }),
      let undo = begin(fault, on: host)
    else { return false }
    injected.append(fault)
    let number = injected.count
    active.append(Interference(number: number, fault: fault, host: host.index, undo: undo))
    host.context.schedule(at: host.context.now + duration) { [self] in
      guard let index = active.firstIndex(where: { $0.number == number }) else { return }
      host.context.note("\(fault) ends")
      active.remove(at: index).undo()
    }
    return true
  }

  /// Gives each host one fault that outlasts the status lag. Among random faults, another one
  /// usually corrects a wrong status before the observer may report it.
  /// - Returns: how long the faults last.
  package func injectLastingFaults() -> TimeSpan {
    let faults: [HostFault] = [
      .dropForwarded, .disableForwarding, .ignoreARP, .disableIPv6, .recreateLink, .loseCarrier,
      .removeOwnAddresses, .hangGuard, .hangSupervisor, .hangUnit, .loseBackends, .loseReturnPath,
    ]
    let duration = Limits.statusLag + .seconds(1)
    for host in hosts {
      guard let fault = pick(faults) else { continue }
      host.context.note("\(fault) begins")
      inject(fault, on: host, for: duration)
    }
    return duration
  }

  package func isDisturbing(_ host: SimulatedHost) -> Bool {
    active.contains { $0.host == host.index || $0.fault == .loseReturnPath }
  }

  package func stop() {
    while let interference = active.popLast() { interference.undo() }
    for host in hosts { host.stallsClaims = false }
  }

  private func pick<Element>(_ elements: [Element]) -> Element? {
    elements.isEmpty ? nil : elements[Int(random.below(UInt64(elements.count)))]
  }

  private func begin(_ fault: HostFault, on host: SimulatedHost) -> Undo? {
    let kernel = host.kernel
    func apply(_ change: KernelChange, then undo: KernelChange? = nil) -> Undo {
      kernel.apply(change)
      return { if let undo { kernel.apply(undo) } }
    }
    func enable(_ setting: SysctlTable.Setting, _ value: Int) -> Undo {
      kernel.set(setting, to: value)
      return { kernel.set(setting, to: 0) }
    }
    func enable(_ flag: ReferenceWritableKeyPath<SimulatedKernel, Bool>) -> Undo {
      kernel[keyPath: flag] = true
      return { kernel[keyPath: flag] = false }
    }
    return switch fault {
    case .flushRuleset: apply(.flushRuleset)
    case .flushARPFamily: apply(.flushARPFamily)
    case .flushInetFamily: apply(.flushInetFamily)
    case .reloadRuleset: apply(.saveRuleset, then: .loadRuleset)
    case .dropForwarded: apply(.dropForwarded(true), then: .dropForwarded(false))
    case .disableForwarding: disableForwarding(in: kernel)
    case .ignoreARP: enable(host.context.random.chance(1, in: 2) ? .arpIgnore : .linkARPIgnore, 8)
    case .disableIPv6: enable(.disableIPv6, 1)
    case .renameLink: apply(.renameLink("lan0"), then: .renameLink(SimulatedKernel.interface))
    case .recreateLink: apply(.deleteLink, then: .createLink)
    case .changeHardwareAddress: apply(.changeHardwareAddress)
    case .loseCarrier: apply(.carrier(false), then: .carrier(true))
    case .removeOwnAddresses: apply(.ownAddresses(false), then: .ownAddresses(true))
    case .removeManagedAddresses: apply(.removeManagedAddresses)
    case .relabelAddresses: apply(.relabelAddresses)
    case .failQueries: enable(\.failsQueries)
    case .failChanges: enable(\.failsChanges)
    case .loseEvents: enable(\.losesEvents)
    case .killGuard, .restartGuard, .hangGuard, .hangGuardUntilWatchdog: disturbGuard(fault, host)
    case .killSupervisor, .hangSupervisor, .reexecuteSystemd: disturbSupervision(fault, host)
    case .restartUnit: changeUnits(of: host) { $0.queue(.start, restarting: true) }
    case .stopUnit: changeUnits(of: host) { $0.queue(.stop) }
    case .crashUnit: changeUnits(of: host) { $0.kill(at: host.context.now) }
    case .hangUnit:
      // Only a network check can notice a hung service.
      host.definitions.contains { $0.unitCheck != nil } ? enableInUnits(\.isHung, of: host) : nil
    case .slowStops: enableInUnits(\.stopsSlowly, of: host)
    case .unkillableUnit: makeUnitUnkillable(on: host)
    case .wrongVLAN: cutOff(host)
    case .dropClients: enable(\.dropsClients)
    case .loseDefaultRoute: removeDefaultRoute(of: kernel)
    case .loseBackends: loseBackends(of: host) { kernel.unreachableBackends = $0 }
    case .loseReturnPath: loseBackends(of: host) { host.segment.backendsWithoutReturnPath = $0 }
    }
  }

  private func cutOff(_ host: SimulatedHost) -> Undo {
    host.kernel.isCutOff = true
    return {
      host.kernel.isCutOff = false
      // The client has missed announcements, and its entries have failed meanwhile.
      host.segment.forgetNeighbors()
    }
  }

  private func removeDefaultRoute(of kernel: SimulatedKernel) -> Undo {
    kernel.hasDefaultRoute = false
    return { kernel.hasDefaultRoute = true }
  }

  private func disableForwarding(in kernel: SimulatedKernel) -> Undo? {
    let settings: [SysctlTable.Setting] = [.forwardingV4, .linkForwardingV4, .forwardingV6]
    let setting = settings[Int(kernel.context.random.below(3))]
    guard kernel.sysctls[setting] != 0 else { return nil }
    kernel.set(setting, to: 0)
    return { if !kernel.guardOwnsForwarding { kernel.set(setting, to: 1) } }
  }

  private func disturbGuard(_ fault: HostFault, _ host: SimulatedHost) -> Undo? {
    let vipguard = host.vipguard
    guard let process = vipguard.process else { return nil }
    if fault == .killGuard {
      vipguard.kill()
      return vipguard.start
    }
    if fault == .restartGuard {
      vipguard.restart(gracefully: host.context.random.chance(1, in: 2))
      return {}
    }
    process.freeze()
    if fault == .hangGuardUntilWatchdog {
      host.context.schedule(at: host.context.now + Limits.guardWatchdog) {
        if process.isAlive, !process.isRunning { vipguard.restart(gracefully: false) }
      }
    }
    return process.thaw
  }

  private func disturbSupervision(_ fault: HostFault, _ host: SimulatedHost) -> Undo? {
    guard let systemd = host.systemd, let supervisor = host.supervisor else { return nil }
    if fault == .reexecuteSystemd {
      systemd.reexecute(within: .seconds(2))
      return {}
    }
    guard let process = supervisor.process, process.isRunning else { return nil }
    if fault == .killSupervisor { supervisor.kill() } else { supervisor.hang() }
    return process.thaw
  }

  private func changeUnits(of host: SimulatedHost, _ change: (inout SimulatedUnit) -> Void) -> Undo?
  {
    guard let systemd = host.systemd else { return nil }
    systemd.update(change)
    return {}
  }

  private func enableInUnits(_ flag: WritableKeyPath<SimulatedUnit, Bool>, of host: SimulatedHost)
    -> Undo?
  {
    guard let systemd = host.systemd else { return nil }
    systemd.update { $0[keyPath: flag] = true }
    return { systemd.update { $0[keyPath: flag] = false } }
  }

  private func makeUnitUnkillable(on host: SimulatedHost) -> Undo? {
    guard let systemd = host.systemd else { return nil }
    let context = host.context
    systemd.update { $0.makeUnkillable(until: .distantFuture, at: context.now) }
    return { systemd.update { $0.makeUnkillable(until: context.now, at: context.now) } }
  }

  private func loseBackends(of host: SimulatedHost, _ setLost: @escaping ([IPAddress]) -> Void)
    -> Undo?
  {
    let backends = host.definitions.flatMap { $0.options.balancers.first?.backends ?? [] }
    guard !backends.isEmpty else { return nil }
    setLost(backends.map(\.address).filter { _ in host.context.random.chance(2, in: 3) })
    return { setLost([]) }
  }
}
