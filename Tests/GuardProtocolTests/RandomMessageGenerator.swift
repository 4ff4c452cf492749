import AddressModel
import BinaryCodec
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// Generates random guard protocol messages from a seed.
struct RandomMessageGenerator {
  var random: SeededRandom

  init(seed: UInt64) { random = SeededRandom(seed: seed) }

  mutating func bytes(_ count: Int) -> [UInt8] {
    (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
  }

  mutating func address(_ count: Int? = nil) -> IPAddress {
    let count = count ?? (random.chance(1, in: 2) ? 4 : 16)
    return IPAddress(bytes: bytes(count)) ?? .unspecified(.v4)
  }

  mutating func hardware() throws -> HardwareAddress {
    guard let address = HardwareAddress(bytes: bytes(6)) else {
      throw BinaryDecodingError.trailing(0)
    }
    return address
  }

  mutating func term() -> Term { Term(random.next() >> random.below(64)) }

  mutating func instant() -> Instant { Instant(nanoseconds: random.next()) }

  mutating func message() -> String { String(repeating: "ü", count: Int(random.below(200))) }

  mutating func hello() -> GuardHello {
    var interfaceAddresses: [GuardHello.InterfaceAddress] = []
    for number in 0...random.below(UInt64(Limits.addresses)) {
      interfaceAddresses.append(
        .init(address: address(), interface: number == 1 ? nil : "eth\(number)"))
    }
    let span = Limits.lifetimeSeconds
    return GuardHello(
      cluster: ClusterID(random.next(), epoch: random.next()), node: NodeID(random.next()),
      addresses: interfaceAddresses, lifetimeSeconds: UInt8(random.below(59)) + span.lowerBound,
      port: UInt16(random.below(65_535)) + 1)
  }

  mutating func flow() -> Flow {
    let count = random.chance(1, in: 2) ? 4 : 16
    return Flow(
      local: address(count), localPort: UInt16(truncatingIfNeeded: random.next()),
      remote: address(count), remotePort: UInt16(truncatingIfNeeded: random.next()))
  }

  private mutating func rule(port: UInt16) -> PortForwardingRule {
    var rule = PortForwardingRule(
      port: port, isUDP: random.chance(1, in: 2), seed: 7,
      targets: (0..<3).map { .init(address(), port: $0) },
      buckets: random.chance(1, in: 8) ? bytes(PortForwardingRule.bucketCount).map { $0 % 3 } : [])
    (rule.isDirect, rule.hasClientAffinity) = (random.chance(1, in: 4), random.chance(1, in: 4))
    rule.resetsConnections = random.chance(1, in: 4)
    rule.source = random.chance(1, in: 4) ? address() : nil
    rule.evicted = rule.targets.filter { _ in random.chance(1, in: 6) }
    return rule
  }

  private mutating func backend() -> BackendObservation {
    var seen = BackendObservation(ListenerPort(53, isUDP: true), .init(address(), port: 54))
    var traffic = BackendTraffic()
    (traffic.connections, traffic.bytesToBackend, traffic.bytesFromBackend) = (1, 2, random.next())
    if random.chance(1, in: 2) { seen.traffic = traffic } else { seen.problem = message() }
    (seen.isLocal, seen.isOffSourceLink) = (random.chance(1, in: 2), random.chance(1, in: 2))
    return seen
  }

  mutating func flowOverride(_ addressBytes: Int? = nil) -> FlowOverride {
    FlowOverride(
      ListenerPort(80, isUDP: random.chance(1, in: 2)), client: address(addressBytes),
      clientPort: 1, backend: .init(address(addressBytes), port: 2), sourcePort: 3)
  }

  private mutating func pin() -> GuardPin {
    GuardPin(
      term(), isForced: random.chance(1, in: 2),
      unit: random.chance(1, in: 2) ? .init("db.service", stopSeconds: 9) : nil)
  }

  private mutating func candidacy() -> Candidacy {
    var candidacy = Candidacy(interval: .milliseconds(20 + random.below(1000)))
    (candidacy.fitness, candidacy.rank, candidacy.token) = (.doubtful, 7, random.next())
    (candidacy.isLeaving, candidacy.orderedHolder) = (random.chance(1, in: 2), NodeID(2))
    return candidacy
  }

  mutating func request() -> GuardRequest {
    switch random.below(21) {
    case 16: .checkPath
    case 18: .stand(candidacy())
    case 19: .withdraw(term(), until: instant())
    case 20: .vouch(SortedMap([(address(), NodeID(random.next()))]), at: instant())
    case 0: .hello(hello())
    case 1: .probe
    case 2: .claim(term(), until: instant())
    case 3: .renew(term(), until: instant())
    case 4: .release(term())
    case 5: .announce(max(term(), Term(1)))
    case 6: .releaseNotice(Array(bytes(Int(random.below(200)))))
    case 7: .close
    case 8: .forward((0..<random.below(3)).map { rule(port: UInt16($0)) })
    case 9: .flows(bytes(20))
    case 10: .update(hello())
    case 11: .drain(term())
    case 12: .resume(term())
    case 13: .pin(pin())
    case 14: .unpin(term(), until: instant())
    case 15: .forceClaim(term(), until: instant())
    default: .tickle((0..<random.below(9)).map { _ in flow() })
    }
  }

  mutating func reply() throws -> GuardReply {
    switch random.below(20) {
    case 19: .election(random.chance(1, in: 2) ? .init() : nil, hello())
    case 18:
      .path(
        PathObservation(
          unanswered: (0..<random.below(3)).map { _ in address() },
          reachesNetwork: random.chance(1, in: 2), hasGateway: random.chance(1, in: 2)))
    case 0:
      try .ready(
        (0...random.below(UInt64(Limits.addresses) - 1)).map { _ in
          let tier: GuardFencingTier = random.chance(1, in: 2) ? .fence : .lifetimeOnly(message())
          return GuardedAddressStatus(tier: tier, hardware: try hardware())
        })
    case 1: .unusable(message())
    case 2: .claimed(term())
    case 3: .refused(term(), try rejection())
    case 4: .released(term())
    case 5: .lost(term(), [.carrier, .deleted, .expired][Int(random.below(3))])
    case 6: .announced(term(), at: instant())
    case 7: .draining(term())
    case 8: .renewed(term(), until: instant())
    case 9:
      .condition(
        HostCondition(
          HostCondition.Kind.allCases[Int(random.below(5))],
          [.isTrue, .isFalse, .unknown][Int(random.below(3))], message(), at: instant()))
    case 10: .backends((0..<random.below(3)).map { _ in backend() }, at: instant())
    case 11: .flows(bytes(20))
    case 12: .flowCopyProblem(random.chance(1, in: 2) ? message() : nil)
    case 13: .updated(rejection: random.chance(1, in: 2) ? message() : nil)
    case 14: .draining(term())
    case 15: .pinned(nil, rejection: message())
    case 16: .pinned(PinRecord(pin(), of: hello(), forwarding: [rule(port: 80)]), rejection: nil)
    default: .conflict(address(), try hardware())
    }
  }

  private mutating func rejection() throws -> AddressClaimRejection {
    switch random.below(4) {
    case 0: .staleTerm(known: term())
    case 1: .late
    case 2: .conflict(try hardware())
    default: .unavailable(message())
    }
  }
}
