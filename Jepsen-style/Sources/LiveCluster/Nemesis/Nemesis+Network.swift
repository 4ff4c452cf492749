internal import Determinism
internal import Faults
internal import RaftTypes

extension Nemesis {
  /// Creates a symmetric network partition of a random shape.
  func partition(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    let shapes: [PartitionShape] = [.one, .minority, .leaderAlone, .leaderAlone, .bridge]
    let rings: [PartitionShape] = nodes.ids.count > 3 ? [.majoritiesRing] : []
    let shape = (shapes + rings).pick(&random)
    let leader = await leader()
    return try cut(shape, leader, 800 + random.below(4000), &random)
  }

  /// Drops traffic in one direction, either between two nodes or from all nodes to one.
  func oneWay(_ random: inout SeededRandom) throws(HarnessError) -> ActiveFault? {
    let shape: PartitionShape = random.chance(1, in: 2) ? .deaf : .oneWay
    return try cut(shape, nil, 800 + random.below(4000), &random)
  }

  private func cut(
    _ shape: PartitionShape, _ leader: NodeID?, _ milliseconds: UInt64, _ random: inout SeededRandom
  ) throws(HarnessError) -> ActiveFault? {
    let paths = shape.paths(among: nodes.ids, leader: leader, &random)
    guard !paths.isEmpty else { return nil }
    var impairment = LinkImpairment()
    impairment.isCut = true
    return try degradeNetwork(.cut, impairment, "\(shape): \(paths.formatted)", paths, milliseconds)
  }

  /// Injects delay, loss, a bandwidth limit, duplication or reordering. The fault affects all peer
  /// traffic, all traffic to and from one node, or only one node's outgoing traffic.
  func degradeNetwork(_ kind: NemesisKind, _ random: inout SeededRandom) throws(HarnessError)
    -> ActiveFault?
  {
    guard let effect = kind.impairment else { return nil }
    let all = nodes.ids.flatMap { a in
      nodes.ids.filter { $0 != a }.map { NetworkPath(from: a, to: $0) }
    }
    let center = nodes.ids.pick(&random)
    let paths =
      switch random.below(3) {
      case 0: all
      case 1: all.filter { $0.from == center || $0.to == center }
      default: all.filter { $0.from == center }
      }
    var impairment = LinkImpairment()
    var size = ""
    switch effect {
    case .delay:
      impairment.delay = 5 + random.below(60)
      impairment.jitter = random.below(60)
      size = "\(impairment.delay)+\(impairment.jitter) ms"
    case .loss:
      impairment.loss = 10 + random.below(90)
      size = "\(impairment.loss) ‰"
    case .bandwidth:
      impairment.bytesPerSecond = 30_000 + random.below(150_000)
      size = "\((impairment.bytesPerSecond ?? 0) / 1000) kB/s"
    case .duplication:
      impairment.duplication = 50 + random.below(450)
      size = "\(impairment.duplication) ‰"
    case .reordering:
      impairment.reordering = 20 + random.below(200)
      size = "\(impairment.reordering) ‰"
    case .cut: impairment.isCut = true
    }
    let scope = paths.count == all.count ? "everywhere" : paths.formatted
    return try degradeNetwork(
      effect, impairment, "\(kind) \(size) \(scope)", paths, 1500 + random.below(4000))
  }

  private func degradeNetwork(
    _ effect: LinkImpairmentKind, _ impairment: LinkImpairment, _ summary: String,
    _ paths: [NetworkPath],
    _ milliseconds: UInt64
  ) throws(HarnessError) -> ActiveFault {
    let before = try effects(on: paths)
    let id = try self.addImpairment(impairment, paths)
    return ActiveFault(summary: summary, duration: .milliseconds(milliseconds)) {
      () async throws(HarnessError) in
      let count = (try self.effects(on: paths) - before)[effect]
      try self.removeImpairment(id)
      return count > 0
        ? .injected("\(count) frames or packets met it")
        : .notInjected("nothing was under way on these paths")
    }
  }
}

extension [NetworkPath] {
  /// The paths formatted like `n1→n2 n2→n1`.
  var formatted: String { map { "\($0.from)→\($0.to)" }.joined(separator: " ") }
}
