public import Determinism
package import RaftTypes

/// The topology of a network partition. Each can also be made one-way.
package enum PartitionShape: CaseIterable, Sendable {
  /// One node is isolated.
  case one
  /// A minority is separated from the other nodes.
  case minority
  /// The leader is isolated, if one is known.
  case leaderAlone
  /// The leader and some followers, together a minority, are cut off from the other nodes.
  case leaderAndFew
  /// Each node reaches only its neighbors on a ring, so each sees a different majority.
  case majoritiesRing
  /// The cluster is split in two, and one node reaches both sides.
  case bridge
  /// One direction between one pair of nodes is blocked.
  case oneWay
  /// One node can send but not receive.
  case deaf

  /// Returns the network paths that this partition blocks.
  package func paths(
    among nodes: [NodeID], leader: NodeID?, _ random: inout SeededRandom
  ) -> [NetworkPath] {
    let shuffled = nodes.shuffled(&random)
    guard let first = shuffled.first, nodes.count > 1 else { return [] }
    switch self {
    case .one: return Self.isolate([first], shuffled)
    case .leaderAlone: return Self.isolate([leader ?? first], shuffled)
    case .minority:
      let count = 1 + Int(random.below(UInt64(max(1, (nodes.count - 1) / 2))))
      return Self.isolate(Array(shuffled.prefix(count)), shuffled)
    case .leaderAndFew:
      let center = leader ?? first
      let others = shuffled.filter { $0 != center }
      let followerCount = random.below(UInt64(max(1, (nodes.count - 1) / 2)))
      return Self.isolate([center] + others.prefix(Int(followerCount)), shuffled)
    case .majoritiesRing:
      // Each node reaches this many neighbors on either side of the ring, which together with the
      // node itself form a majority.
      let reach = (nodes.count / 2 + 1) / 2
      return Self.pairs(shuffled).filter { path in
        guard let a = shuffled.firstIndex(of: path.from), let b = shuffled.firstIndex(of: path.to)
        else { return false }
        let distance = min((a - b + nodes.count) % nodes.count, (b - a + nodes.count) % nodes.count)
        return distance > reach
      }
    case .bridge:
      let rest = shuffled.dropFirst()
      let half = Array(rest.prefix(rest.count / 2))
      return Self.isolate(half, Array(rest))
    case .oneWay: return [NetworkPath(from: first, to: shuffled[1])]
    case .deaf: return shuffled.dropFirst().map { NetworkPath(from: $0, to: first) }
    }
  }

  /// Turns a two-way partition into a one-way partition, by keeping only one blocked direction for
  /// each pair of nodes. It randomly picks one of three variants: block traffic from the first node
  /// in `cut`, block traffic to that node, or choose a direction separately for each pair.
  package static func halved(_ cut: [NetworkPath], _ random: inout SeededRandom) -> [NetworkPath] {
    guard let first = cut.first?.from else { return [] }
    let mode = random.below(3)
    var kept: [NetworkPath] = []
    for path in cut {
      let reverse = NetworkPath(from: path.to, to: path.from)
      guard !kept.contains(path), !kept.contains(reverse) else { continue }
      let isKept =
        switch mode {
        case 0: path.from == first
        case 1: path.to == first
        case _: random.chance(1, in: 2)
        }
      kept.append(isKept || !cut.contains(reverse) ? path : reverse)
    }
    return kept
  }

  private static func pairs(_ nodes: [NodeID]) -> [NetworkPath] {
    nodes.flatMap { a in nodes.filter { $0 != a }.map { NetworkPath(from: a, to: $0) } }
  }

  private static func isolate(_ group: [NodeID], _ nodes: [NodeID]) -> [NetworkPath] {
    pairs(nodes).filter { group.contains($0.from) != group.contains($0.to) }
  }
}

extension Array {
  /// Returns the elements in random order (Fisher-Yates shuffle).
  public func shuffled(_ random: inout SeededRandom) -> [Element] {
    var result = self
    for i in result.indices.dropFirst().reversed() {
      result.swapAt(i, Int(random.below(UInt64(i + 1))))
    }
    return result
  }

  /// Returns a random element.
  /// - Precondition: The array is not empty.
  public func pick(_ random: inout SeededRandom) -> Element {
    self[Int(random.below(UInt64(count)))]
  }
}
