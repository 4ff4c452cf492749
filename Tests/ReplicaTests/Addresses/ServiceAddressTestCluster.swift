import AddressOwnership
import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import PeerProtocol
import RaftTypes
import Replica
import Testing

/// Three nodes with service addresses on one network segment. Each host's kernel enforces the
/// expiry of its addresses, even if the host's processes die.
struct ServiceAddressTestCluster {
  private struct KernelLease {
    let number: UInt64
    var until: Instant
    var isForced = false
    var token: UInt64?

    var isPinned: Bool { until == .distantFuture }
  }

  private struct PendingGuardAction {
    let node: Int
    let runID: Int
    let action: ServiceAddressAction
    let due: Instant
  }

  var replicas: ReplicaTestCluster
  var random: SeededRandom
  var maxGuardDelay = TimeSpan.zero
  /// Each node's local health check result. Defaults to healthy.
  var health: [Int: ServiceHealth] = [:]
  private(set) var conflicts: [String] = []
  private(set) var moves = 0
  private var leases: [Int: [IPAddress: KernelLease]] = [1: [:], 2: [:], 3: [:]]
  private var runIDs = [1: 0, 2: 0, 3: 0]
  private var pendingActions: [PendingGuardAction] = []

  init(
    seed: UInt64, _ services: [ServiceAddress], level: FeatureLevel = .newest,
    withoutAddresses: NodeID? = nil
  ) {
    replicas = ReplicaTestCluster(level: level) { $0.servesAddresses = $0.id != withoutAddresses }
    random = SeededRandom(seed: seed)
    _ = replicas.elect()
    for service in services { change(.define(service)) }
  }

  mutating func change(_ operation: ServiceAddressOperation) {
    let node = replicas.leader ?? 1
    _ = replicas.call(node, .write(Command(.service(operation)).encoded()[...]))
  }

  static func address(_ number: UInt8) -> IPAddress {
    IPAddress(bytes: [10, 77, 0, number]) ?? .unspecified(.v4)
  }

  static func service(_ number: UInt8, _ policy: ServiceAddress.Policy = .spread) -> ServiceAddress
  {
    ServiceAddress(address(number), name: "web", policy: policy)
  }

  /// The nodes that currently hold `address`.
  func holders(_ address: IPAddress) -> [Int] {
    (1...3).filter { (leases[$0]?[address]?.until ?? replicas.now) > replicas.now }
  }

  /// The fencing token of the node's forced pin.
  func forcedToken(_ node: Int, _ address: IPAddress) -> UInt64? { leases[node]?[address]?.token }

  mutating func advance(_ span: TimeSpan) {
    let end = replicas.now + span
    while replicas.now < end {
      replicas.advance(.milliseconds(5))
      runHosts()
    }
  }

  /// Advances time until `condition` holds. Returns false if `span` elapses first.
  mutating func waitUntil(_ span: TimeSpan, _ condition: (Self) -> Bool) -> Bool {
    let end = replicas.now + span
    while !condition(self) {
      guard replicas.now < end else { return false }
      advance(.milliseconds(5))
    }
    return true
  }

  // MARK: Hosts

  /// Reports health checks and performs the guard actions that are due.
  mutating func runHosts() {
    for node in 1...3
    where replicas[node].isUp && replicas[node].replica.state.settings.servesAddresses {
      if let table = replicas[node].serviceTable {
        replicas[node].serviceTable = nil
        reportHealth(node, table.map(\.address))
      }
      let actions = replicas[node].serviceActions
      replicas[node].serviceActions = []
      for action in actions {
        let delay =
          maxGuardDelay == .zero ? maxGuardDelay : random.span(from: .zero, to: maxGuardDelay)
        pendingActions.append(
          PendingGuardAction(
            node: node, runID: runIDs[node] ?? 0, action: action, due: replicas.now + delay))
      }
    }
    // Each guard performs its actions in order.
    var busy: Set<Int> = []
    let waiting = pendingActions
    pendingActions = []
    for item in waiting {
      guard item.due <= replicas.now, !busy.contains(item.node) else {
        busy.insert(item.node)
        pendingActions.append(item)
        continue
      }
      if runIDs[item.node] == item.runID, replicas[item.node].isUp { perform(item) }
    }
    recordConflicts()
  }

  mutating func reportHealth(_ node: Int, _ addresses: [IPAddress]) {
    for address in addresses {
      reportPin(node, address)
      replicas.step(node, .service(address, .health(health[node] ?? ServiceHealth(.healthy))))
    }
  }

  private mutating func reportPin(_ node: Int, _ address: IPAddress) {
    var pin = HostPin.absent
    if let lease = leases[node]?[address], lease.isPinned {
      pin = .present(.init(number: lease.number, isForced: lease.isForced, token: lease.token))
    }
    replicas.step(node, .service(address, .hostPin(pin)))
  }

  private mutating func pin(
    _ node: Int, _ address: IPAddress, _ number: UInt64, isForced: Bool, token: UInt64? = nil
  ) {
    let isHeard = holders(address).contains {
      !replicas.cutLinks.contains([UInt64($0), UInt64(node)])
    }
    let isAllowed = isForced ? !isHeard : holders(address).contains(node)
    if isAllowed {
      leases[node]?[address] = KernelLease(
        number: number, until: .distantFuture, isForced: isForced, token: token)
    }
    reportPin(node, address)
    replicas.step(node, .service(address, .pinFinished(failure: isAllowed ? nil : "in use")))
  }

  private mutating func perform(_ item: PendingGuardAction) {
    let (node, address) = (item.node, item.action.address)
    switch item.action.action {
    case .claim(let number, let until):
      guard replicas.now < until else {
        replicas.step(node, .service(address, .refused(number)))
        return
      }
      leases[node]?[address] = KernelLease(number: number, until: until)
      moves += 1
      recordConflicts()
      replicas.step(node, .service(address, .claimed(number)))
    case .pin(let number): pin(node, address, number, isForced: false)
    case .forcePin(let number, let token): pin(node, address, number, isForced: true, token: token)
    case .probe, .election: break
    case .unpin(_, let until):
      leases[node]?[address]?.until = until
      reportPin(node, address)
    case .renew(let number, let until):
      guard leases[node]?[address]?.isPinned == false else { return }
      guard leases[node]?[address]?.number == number, replicas.now < until else { return }
      leases[node]?[address]?.until = until
    case .release(let number):
      leases[node]?[address] = nil
      reportPin(node, address)
      replicas.step(node, .service(address, .released(number)))
    }
  }

  private mutating func recordConflicts() {
    for address in Set(leases.values.flatMap(\.keys)) where holders(address).count > 1 {
      conflicts.append(
        "\(replicas.now.nanoseconds / 1_000_000) ms: \(holders(address)) have \(address)")
    }
  }

  // MARK: Faults

  /// Kills a node. Its guard releases the addresses and notifies the peers. If the guard is killed
  /// too, the addresses remain until the kernel expires them.
  mutating func kill(_ node: Int, withGuard: Bool = false) {
    guard replicas[node].isUp else { return }
    replicas.kill(node)
    replicas[node].serviceActions = []
    runIDs[node, default: 0] += 1
    guard !withGuard else { return }
    let held = leases[node] ?? [:]
    leases[node] = held.filter(\.value.isPinned)
    for peer in 1...3
    where peer != node && !replicas.cutLinks.contains([UInt64(node), UInt64(peer)]) {
      for lease in held.values where !lease.isPinned {
        replicas.step(peer, .frame(.assignmentReleased(lease.number), from: NodeID(UInt64(node))))
      }
    }
  }

  mutating func powerOff(_ node: Int) {
    kill(node, withGuard: true)
    leases[node] = [:]
  }

  mutating func start(_ node: Int) {
    guard !replicas[node].isUp else { return }
    // Addresses left by the previous guard are removed before any new claim.
    leases[node] = leases[node]?.filter(\.value.isPinned)
    replicas.start(node) { $0.servesAddresses = true }
  }
}
