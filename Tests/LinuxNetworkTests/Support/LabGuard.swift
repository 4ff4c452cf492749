import AddressGuard
import Determinism
import GuardCore
import GuardProtocol
import LinuxNetwork
import NetworkTypes
import ProcessSupport
import RaftTypes

/// vipguard's reconciler on a lab host, with one service address. The test plays kvnode.
final class LabGuard {
  private let host: LabHost
  private let network: LinuxHostNetwork
  private lazy var reconciler = GuardReconciler(
    kernel: network,
    settings: GuardSettings(networks: ["10.77.0.0/24", "fd77::/64"].compactMap { IPNetwork($0) })
  ) { [unowned self] in
    if case .send(let packet, _) = $0 { replies += packet.envelopes.map(\.message) }
  }
  private var replies: [GuardReply] = []

  init(of address: IPAddress, on host: LabHost) throws {
    self.host = host
    network = try host.withNamespace { try LinuxHostNetwork() }
    reconciler.connect(1, process: 1, user: 0)
    let hello = GuardHello(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1),
      addresses: [.init(address: address, interface: nil)], lifetimeSeconds: 30, port: 80)
    try send(.serve(hello))
    try run(until: "it is ready") {
      replies.contains { if case .ready = $0 { true } else { false } }
    }
  }

  func send(_ request: GuardRequest) throws {
    try host.withNamespace {
      try reconciler.receive(GuardPacket([.init(request, on: 1)]), from: 1)
    }
  }

  func claim(_ term: Term) throws {
    for event in network.events() { reconciler.handle(event) }
    try send(.claim(term, until: BootClock.now() + .seconds(20)))
    try run(until: "it holds the address") { replies.contains(.claimed(term)) }
  }

  func run(until expectation: String, _ condition: () throws -> Bool) throws {
    let elapsed = try NamespaceLab.wait(upTo: 10_000) {
      try host.withNamespace {
        for event in network.events() { reconciler.handle(event) }
        try reconciler.tick()
      }
      return try condition()
    }
    guard elapsed == nil else { return }
    throw NamespaceLab.SetupError(description: "expected that \(expectation): \(replies.suffix(3))")
  }
}
