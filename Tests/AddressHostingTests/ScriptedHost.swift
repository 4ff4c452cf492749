import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressHosting

/// A `ServiceAddressHost` with one address. The test plays the replica, vipguard and the programs.
final class ScriptedHost {
  static let unit = GuardEndpoint.unit("db.service")

  private let settings: ServiceAddressHost.Settings
  var entry: ServiceAddressEntry
  /// The conditions that are repeated while time passes. Removing one makes its sender silent.
  var conditions: [HostCondition.Kind: HostCondition.Status] = [
    .addressUsable: .isTrue, .trafficPasses: .isTrue,
  ]
  /// The result of each check. If nil, checks hang.
  var checkResult: String??
  /// Whether the backend with that last byte answers a check from the source. If not, it hangs.
  var answers: (UInt8, _ source: IPAddress?) -> Bool = { _, _ in true }
  var registered: [(key: String, value: String)] = []
  /// Whether a connection through a load balancer to the backend with that last byte is accepted.
  var isServed: (UInt8) -> Bool = { _ in true }
  /// The last byte of this host's own address, on which no backend may be registered.
  var forbiddenBackend: UInt8?
  private(set) var path: PathReport?
  private(set) var rules: [PortForwardingRule] = []
  private(set) var statuses: [BalancerStatus] = []
  private(set) var host: ServiceAddressHost
  private(set) var now = Instant(nanoseconds: 1_000_000_000)
  private(set) var health: ServiceHealth?
  private(set) var events: [ServiceAddressEvent] = []
  private(set) var requests: [GuardRequest] = []
  private(set) var pin = HostPin.unknown
  var marker: PinMarker?
  private(set) var notices = 0
  private(set) var checks = 0
  private(set) var hooks: [(id: UInt32, action: AddressHookScheduler.Action, token: UInt64)] = []
  private(set) var channels: [GuardEndpoint: UInt32] = [:]
  private(set) var hellos: [GuardEndpoint: GuardHello] = [:]

  /// Defines the address, and completes the handshake and conflict detection.
  init(unreleased: [AssignmentHook] = [], _ define: (inout ServiceAddress) -> Void = { _ in })
    throws
  {
    var service = ServiceAddress(try #require(IPAddress("10.0.0.80")), name: "db", policy: .spread)
    define(&service)
    entry = ServiceAddressEntry(service)
    settings = ServiceAddressHost.Settings(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1),
      networks: [try #require(IPNetwork("10.0.0.0/24"))], port: 7379,
      times: .init(maxElectionTimeout: .milliseconds(600), heartbeat: .milliseconds(50)))
    host = ServiceAddressHost(settings, seed: 1)
    host.start(unreleased: unreleased, at: now)
    update()
    reply(.ready([]))
    reply(.detected(nil))
    wait(.milliseconds(100))
  }

  /// A standby whose supervisor has confirmed that the unit is stopped.
  static func withUnit(_ define: (inout ServiceAddress) -> Void = { _ in }) throws -> ScriptedHost {
    let host = try ScriptedHost {
      $0.options.unit = ManagedSystemdUnit("db.service", stopSeconds: 3)
      define(&$0)
    }
    for kind in [HostCondition.Kind.unitManageable, .unitContained] {
      host.conditions[kind] = .isTrue
    }
    host.reply(.ready([]), from: unit)
    host.wait(.milliseconds(100))
    return host
  }

  /// Starts another kvnode, which has not read its address table yet.
  func restart(unreleased: [AssignmentHook] = []) {
    host = ServiceAddressHost(settings, seed: 2)
    (channels, events, requests, hooks, pin) = ([:], [], [], [], .unknown)
    var pinned = SortedMap<IPAddress, PinMarker>()
    pinned[entry.service.address] = marker
    step { $0.start(unreleased: unreleased, pinned: pinned, at: now) }
  }

  func update() { step { $0.update([entry], at: now) } }
  func stop() { step { $0.stop(at: now) } }
  func handle(_ event: HostingEvent) { step { $0.handle(event, at: now) } }

  func receive(_ content: BalancerUpdate.Content) {
    step { $0.receive(BalancerUpdate(entry.service.address, assignment: 7, content), at: now) }
  }

  func perform(_ action: AddressLeaseAction) {
    step { $0.perform(action, on: entry.service.address, at: now) }
  }

  func reply(_ reply: GuardReply, from endpoint: GuardEndpoint = .vipguard) {
    if let channel = channels[endpoint] { handle(.reply(channel, reply)) }
  }

  func hold(_ number: UInt64 = 7, for span: TimeSpan = .seconds(600)) {
    perform(.claim(number, until: now + span))
    conditions[.unitActive] = .isTrue
    for endpoint in [.vipguard, Self.unit] { reply(.claimed(Term(number)), from: endpoint) }
    events = []
  }

  /// Recalls the address, and waits until it has drained.
  func beginRelease(_ number: UInt64 = 7) {
    perform(.release(number))
    wait(.milliseconds(100))
  }

  func release(_ number: UInt64 = 7) {
    beginRelease(number)
    for endpoint in [.vipguard, Self.unit] { reply(.released(Term(number)), from: endpoint) }
  }

  func finishHook(failure: String? = nil) {
    handle(.finished(hooks.last?.id ?? 0, failure: failure))
  }

  func wait(_ span: TimeSpan) {
    for _ in 0..<span.milliseconds / 100 {
      now = now + .milliseconds(100)
      for kind in HostCondition.Kind.allCases {
        guard let status = conditions[kind] else { continue }
        let isGuard = [.addressUsable, .trafficPasses].contains(kind)
        let condition = HostCondition(kind, status, status == .isTrue ? "" : "\(kind)", at: now)
        reply(.condition(condition), from: isGuard ? .vipguard : Self.unit)
      }
      if host.nextDeadline <= now { step { $0.tick(at: now) } }
      #expect(host.nextDeadline > now)
    }
  }

  private func observe(_ rule: PortForwardingRule) -> GuardReply {
    let backends = rule.targets.map { target in
      var seen = BackendObservation(rule.listener, target)
      if target.address.bytes[3] == forbiddenBackend {
        (seen.isLocal, seen.problem) = (true, "local")
      }
      return seen
    }
    return .backends(backends, at: now)
  }

  private func step(_ change: (inout ServiceAddressHost) -> Void) {
    change(&host)
    var results: [HostingEvent] = []
    for action in host.takeActions() {
      switch action {
      case .open(let id, let endpoint, let handshake):
        (channels[endpoint], hellos[endpoint]) = (id, handshake.hello)
      case .close(let id): channels = channels.filter { $0.value != id }
      case .send(let id, let request):
        requests.append(request)
        guard case .forward(let new) = request else { break }
        rules = new
        for rule in new where !registered.isEmpty { results.append(.reply(id, observe(rule))) }
      case .start(let id, .probeBalancer(_, let rule, let target)):
        if isServed((target ?? rule.activeTargets[0]).address.bytes[3]) {
          results.append(.finished(id, failure: nil))
        }
      case .report(.path(let report)): path = report
      case .registerNotice: notices += 1
      case .start(let id, .hook(let action, let hook)):
        hooks.append((id, action, hook.fencingToken))
      case .start(let id, .check(.program("failing", _))):
        results.append(.programFailed(id, failure: "exit status 2", output: "last line"))
      case .start(let id, .check):
        checks += 1
        if let checkResult { results.append(.finished(id, failure: checkResult)) }
      case .start(let id, .checkBackend(.tcp(let backend, _), _, let source)):
        if answers(backend.bytes[3], source) { results.append(.finished(id, failure: nil)) }
      case .start(let id, .readRegistrations):
        let found = registered.map {
          BackendRegistration(key: Array($0.utf8)[...], value: Array($1.utf8)[...])
        }
        results.append(.registrations(id, found))
      case .report(.balancer(let update)):
        if case .status(let new) = update.content { statuses = new }
      case .start(let id, .markPinned(_, let written)):
        marker = written
        results.append(.finished(id, failure: nil))
      case .report(.service(_, .hostPin(let new))): pin = new
      case .start(let id, _): results.append(.finished(id, failure: nil))
      case .report(.service(_, .health(let new))): health = new
      case .report(.service(_, let event)): events.append(event)
      case .cancel, .report, .log: break
      }
    }
    for result in results { handle(result) }
  }
}
