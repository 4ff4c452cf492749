import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

/// A `GuardReconciler` on a fake host, with shorthands that return the replies that they cause.
final class GuardHarness {
  let host: FakeHostNetwork
  private let settings: GuardSettings
  /// Whether the shorthands also return conditions, confirmed renewals, backends and flows.
  private let returnsReports: Bool
  private(set) lazy var reconciler = GuardReconciler(kernel: host, settings: settings) {
    [unowned self] in record($0)
  }
  private var replies: [GuardReply] = []
  private(set) var conditions: [HostCondition.Kind: HostCondition] = [:]
  private(set) var isClosed = false
  var packets = 0
  /// Called when the guard tells anybody that a lease has ended.
  var onRelease: (FakeHostNetwork) -> Void = { _ in }

  /// Completes the VIP's handshake unless `sendsHello` is false.
  init(
    tier: GuardFencingTier = .fence, hello: GuardHello? = nil, sendsHello: Bool = true,
    returnsReports: Bool = false, configure: (inout GuardSettings) throws -> Void = { _ in }
  ) throws {
    host = try FakeHostNetwork(tier: tier)
    var settings = GuardSettings(
      networks: try ["10.0.0.0/8", "fd00::/8"].map(GuardFixtures.network))
    try configure(&settings)
    (self.settings, self.returnsReports) = (settings, returnsReports)
    reconciler.connect(1, process: 7, user: 0)
    guard sendsHello else { return }
    let replies = try open(.hello(hello ?? GuardFixtures.hello()))
    #expect(replies.isReady)
  }

  /// A service address, optionally with a load balancer.
  static func service(
    _ address: String = GuardFixtures.address, backend: String? = nil,
    forwarding: [IPAddress.Family] = []
  ) throws -> GuardHarness {
    let harness = try GuardHarness(sendsHello: false, returnsReports: true) {
      $0.forwarding = forwarding
    }
    _ = try harness.open(GuardFixtures.serve([address]))
    if let backend { _ = try harness.open(.forward([GuardFixtures.balancer(to: backend)])) }
    return harness
  }

  var lease: AddressLease? { reconciler.channels.all.first?.lease }
  var isHolding: Bool { lease != nil }
  var isHealthy: Bool { conditions.values.count { $0.status == .isTrue } == 2 }

  /// The reason of a condition that is false, or else an empty string.
  func problem(_ kind: HostCondition.Kind) -> String {
    conditions[kind].flatMap { $0.status == .isFalse ? $0.reason : nil } ?? ""
  }

  func send(_ request: GuardRequest) throws -> [GuardReply] { try send(each: [request]) }

  /// Sends one packet, with a request for each channel from 0.
  func send(each requests: [GuardRequest], from socket: GuardSocketID = 1) throws -> [GuardReply] {
    try reconciler.receive(
      GuardPacket(zip(requests, 0...).map { .init($0, on: $1) }), from: socket)
    return takeReplies()
  }

  /// Sends a request whose reply needs an observation.
  func open(_ request: GuardRequest) throws -> [GuardReply] {
    try send(request) + advance(Limits.observationSpacing)
  }

  func reconnect(isDead: Bool) throws {
    try reconciler.disconnect(1, isDead: isDead)
    reconciler.connect(1, process: 8, user: 0)
  }

  /// Kills the guard and starts another.
  func restart() {
    reconciler = GuardReconciler(kernel: host, settings: settings) { [unowned self] in record($0) }
    reconciler.connect(1, process: 7, user: 0)
  }

  func handle(_ event: HostNetworkEvent) -> [GuardReply] {
    reconciler.handle(event)
    return takeReplies()
  }

  func tick() throws -> [GuardReply] {
    try reconciler.tick()
    return takeReplies()
  }

  /// Acts as another program, and returns the replies apart from periodic ones.
  func change(_ body: (FakeHostNetwork) throws -> Void) throws -> [GuardReply] {
    try body(host)
    return try (handle(.changed) + advance(Limits.observationSpacing)).filter {
      switch $0 {
      case .announced, .condition, .backends, .flows: false
      default: true
      }
    }
  }

  func claim(_ term: UInt64, for span: TimeSpan) throws -> [GuardReply] {
    try send(.claim(Term(term), until: host.clock + span))
  }

  func renew(_ term: UInt64, for span: TimeSpan) throws -> [GuardReply] {
    try send(.renew(Term(term), until: host.clock + span))
  }

  /// Advances the clock by `span`, firing each timer that is due.
  func advance(_ span: TimeSpan) throws -> [GuardReply] {
    let end = host.clock + span
    var ticks = 0
    while reconciler.nextDeadline <= end {
      host.clock = max(reconciler.nextDeadline, host.clock)
      try reconciler.tick()
      ticks += 1
      try #require(ticks < 1000, "the guard is spinning")
    }
    host.clock = max(end, host.clock)
    return takeReplies()
  }

  /// Claims, and waits until the claim is granted.
  func acquire(_ term: UInt64, for span: TimeSpan) throws {
    let replies = try claim(term, for: span) + advance(Limits.probeTimeout)
    #expect(replies.contains(.claimed(Term(term))))
    _ = host.takeActions()
  }

  func takeReplies() -> [GuardReply] {
    defer { replies = [] }
    return replies
  }

  private func record(_ output: GuardOutput) {
    switch output {
    case .send(let packet, _):
      packets += 1
      for envelope in packet.envelopes { record(envelope.message) }
    case .close(_, let rejection):
      if let rejection { record(.unusable(rejection)) }
      isClosed = true
    case .sendReleaseNotice:
      host.actions.append(.sentReleaseNotice)
      onRelease(host)
    case .log: break
    }
  }

  private func record(_ reply: GuardReply) {
    switch reply {
    case .condition, .renewed, .backends, .flows: if returnsReports { replies.append(reply) }
    default: replies.append(reply)
    }
    if case .condition(let condition) = reply { conditions[condition.kind] = condition }
    if case .lost = reply { onRelease(host) }
    if case .released = reply { onRelease(host) }
  }
}

extension [GuardReply] {
  var chunks: [[UInt8]] { compactMap { if case .flows(let bytes) = $0 { bytes } else { nil } } }
  var backends: [BackendObservation] {
    flatMap { if case .backends(let list, _) = $0 { list } else { [BackendObservation]() } }
  }
  /// The result of each update: its rejection, or else an empty string.
  var updates: [String] {
    compactMap { if case .updated(let reason) = $0 { reason ?? "" } else { nil } }
  }
  /// Each reported problem of the flow copy, and an empty string where one ends.
  var copyProblems: [String] {
    compactMap { if case .flowCopyProblem(let reason) = $0 { reason ?? "" } else { nil } }
  }
  var isReady: Bool { contains { if case .ready = $0 { true } else { false } } }
  /// The reason of a final `unusable`, or else an empty string.
  var rejection: String { if case .unusable(let reason) = last { reason } else { "" } }
}
