import Determinism
import GuardCore
import NetworkTypes
import SimulatedHosts

@testable import AddressGuard
@testable import LinuxNetwork

/// Performs operations on one address, and describes what a guard and a client see afterwards.
final class HostScriptRunner {
  enum Step: Sendable {
    case install(
      full: Bool = true, balancer: Bool = false, replacing: Bool = false, pinned: Bool = false)
    case uninstall
    /// Like `removeLeftovers`, where the model does not count the tables as Linux does.
    case clean
    case open(milliseconds: UInt64 = 50_000)
    case close
    case add(seconds: UInt32 = 60)
    case addPinned, remove, removeLeftovers, restartGuard
    case elapse(milliseconds: UInt64)
    case other(KernelChange)
  }

  private let host: any ScriptedHost
  private let address: IPAddress
  private let backend: IPAddress
  private var network: any HostNetwork
  private var link: HostObservation.Link?

  init(_ host: any ScriptedHost, _ family: IPAddress.Family) throws {
    (self.host, network) = (host, try host.startGuard())
    address = SimulatedSegment.network(host: 100, family).address
    backend = SimulatedSegment.network(host: 3, family).address
  }

  func perform(_ step: Step) throws -> String {
    link = try network.observe().links.first(where: Self.isTested) ?? link
    let link = try NamespaceLab.require(link)
    do {
      switch step {
      case .install(let full, let balancer, let replacing, let pinned):
        let rule = balancer ? [VIPHolder.forwarding(to: backend, ports: [8080])] : []
        var rules = AddressRules(address, isFullFence: full, forwarding: rule)
        rules.isPinned = pinned
        try network.install([rules], replacing: replacing)
      case .uninstall: try network.install([], replacing: false)
      case .open(let milliseconds):
        let until = network.now() + .milliseconds(milliseconds)
        return "late: \(try network.openFences([(address, until)]))"
      case .close: try network.closeFences([address])
      case .add(let seconds): try network.add(address, to: link, lifetimeSeconds: seconds)
      case .addPinned: try network.addPinned(address, to: link)
      case .remove: try network.remove(address, from: link.index)
      case .removeLeftovers: return "found some: \(try !network.removeLeftovers().isEmpty)"
      case .clean: _ = try network.removeLeftovers()
      case .restartGuard: network = try host.startGuard()
      case .elapse(let milliseconds): host.elapse(milliseconds: milliseconds)
      case .other(let change): try host.apply(change)
      }
      return "done"
    } catch is HostNetworkError {
      return "failed"
    }
  }

  func describe() throws -> String {
    let observation = try network.observe()
    let link = observation.links.first(where: Self.isTested)
    let addresses = observation.addresses.filter {
      $0.link == link?.index && !$0.network.address.isLinkLocal
    }
    let traffic = ServiceTraffic(
      to: address, port: 80, isUDP: false, on: link?.name ?? "eth0",
      backends: [.init(backend, port: 8080)])
    let facts = [
      ("carrier", link?.hasCarrier == true), ("intact", try network.areRulesIntact()),
      ("pinned", addresses.contains(where: \.isPinned)),
      ("route", try network.route(to: backend) != nil),
      ("firewall", try link != nil && isBlocked(traffic)),
      ("resolves", try host.resolves(address)), ("accepts", try host.accepts(address)),
      ("forwards", try host.forwards(address)),
    ]
    let listed = addresses.map { "\($0.network)\($0.isManaged ? " managed" : "")" }.sorted()
    return ([link?.name ?? "no link"] + listed + facts.filter(\.1).map(\.0)).joined(separator: ", ")
  }

  /// Linux's check gets a few milliseconds of processor time per call, so its first result can take
  /// several calls. Until then a guard reports the traffic as unknown, and asks again.
  private func isBlocked(_ traffic: ServiceTraffic) throws -> Bool {
    var problem: String?
    let waited = try NamespaceLab.wait(upTo: 5000) {
      do throws(HostNetworkError) { problem = try network.firewallProblem(for: traffic) } catch {
        guard error == HostNetworkError(FirewallInspector.inProgress) else { throw error }
        return false
      }
      return true
    }
    _ = try NamespaceLab.require(waited)
    return problem != nil
  }

  private static func isTested(_ link: HostObservation.Link) -> Bool {
    link.name == "eth0" || link.name == "lan0"
  }
}
