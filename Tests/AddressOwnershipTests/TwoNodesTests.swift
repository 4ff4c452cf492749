import AddressOwnership
import Determinism
import RaftTypes
import Testing

/// A model of a kernel that grants the address to one process at a time.
private struct FakeNetworkSegment: Hashable {
  var holder: Int?

  mutating func perform(_ action: VIPHostAction, _ node: Int) -> VIPOwnershipEvent? {
    switch action {
    case .claim(let term, _):
      guard holder == nil || holder == node else { return .refused(term, .busy) }
      holder = node
      return .claimed(term)
    case .release:
      if holder == node { holder = nil }
      return nil
    case .probe, .renew, .announce, .tickle, .drain, .resume, .checkPath: return nil
    }
  }
}

/// Two nodes that alternate as leader, and whose claim responses may be delayed.
private struct TwoNodeModel: Hashable {
  // One long lease: here only the orders of events matter.
  private static let lease = TimeSpan(nanoseconds: 1 << 60)
  var nodes = [
    VIPOwnershipStateMachine(lease: lease, at: Instant(nanoseconds: 0)),
    VIPOwnershipStateMachine(lease: lease, at: Instant(nanoseconds: 0)),
  ]
  var responses: [[VIPOwnershipEvent]] = [[], []]
  var segment = FakeNetworkSegment()
  var leader: Int?
  var term: UInt64 = 0

  enum Transition: CaseIterable { case elect0, elect1, depose, hold, deliver0, deliver1, time }

  mutating func apply(_ transition: Transition) {
    switch transition {
    case .elect0: elect(0)
    case .elect1: elect(1)
    case .depose: depose()
    case .hold:
      guard let leader else { return }
      handle(leader, .mayHold(Term(term), from: Instant(nanoseconds: 0)))
      handle(leader, .leased(Term(term), until: .distantFuture))
    case .deliver0: deliverResponse(0)
    case .deliver1: deliverResponse(1)
    case .time:
      for node in 0...1 {
        if let action = nodes[node].tick(at: Instant(nanoseconds: 1 << 40)) {
          perform(action, node)
        }
      }
    }
  }

  private mutating func elect(_ node: Int) {
    depose()
    leader = node
    term += 1
  }

  private mutating func depose() {
    if let old = leader { handle(old, .mustRelease) }
    leader = nil
  }

  private mutating func handle(_ node: Int, _ event: VIPOwnershipEvent) {
    if let action = nodes[node].step(event, at: Instant(nanoseconds: 0)) { perform(action, node) }
  }

  private mutating func perform(_ action: VIPHostAction, _ node: Int) {
    if let deliverResponse = segment.perform(action, node) {
      responses[node].append(deliverResponse)
    }
  }

  private mutating func deliverResponse(_ node: Int) {
    guard !responses[node].isEmpty else { return }
    handle(node, responses[node].removeFirst())
  }
}

@Suite("Two nodes and one address")
struct TwoNodesTests {
  // All orders of elections, step-downs, claims, late responses and retries are explored to this
  // depth.
  private static let depth = 7

  private func explore(_ body: (TwoNodeModel) -> Void) {
    var states: Set<TwoNodeModel> = [TwoNodeModel()]
    for _ in 0..<Self.depth {
      var next: Set<TwoNodeModel> = []
      for state in states {
        for transition in TwoNodeModel.Transition.allCases {
          var model = state
          model.apply(transition)
          next.insert(model)
          body(model)
        }
      }
      states = next
    }
  }

  @Test("pitfall 61: a node that reports holding the address is leader and holder")
  func safety() {
    var holdingCount = 0
    explore { model in
      for node in 0...1 where model.nodes[node].isHolding {
        holdingCount += 1
        #expect(model.leader == node && model.segment.holder == node, "\(model)")
      }
    }
    #expect(holdingCount > 100, "a test in which nobody ever holds it shows nothing")
  }

  @Test("once every answer has come, only the leader has the address")
  func nothingLeaks() {
    explore { model in
      var settled = model
      while settled.responses.contains(where: { !$0.isEmpty }) {
        settled.apply(.deliver0)
        settled.apply(.deliver1)
      }
      #expect(settled.segment.holder == nil || settled.segment.holder == settled.leader, "\(model)")
    }
  }

  @Test("a leader gets the address as soon as time passes and answers come")
  func liveness() {
    explore { model in
      guard let leader = model.leader else { return }
      var settled = model
      for transition in [TwoNodeModel.Transition.hold, .deliver0, .deliver1, .deliver0, .deliver1] {
        settled.apply(transition)
      }
      for _ in 0..<Self.depth {
        settled.apply(.deliver0)
        settled.apply(.deliver1)
        settled.apply(.time)
        settled.apply(.hold)
      }
      settled.apply(.deliver0)
      settled.apply(.deliver1)
      #expect(settled.nodes[leader].isHolding, "\(model)")
    }
  }
}
