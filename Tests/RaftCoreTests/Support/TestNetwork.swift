import Determinism
import RaftTypes

struct DirectedLink: Comparable, Hashable {
  let from: NodeID
  let to: NodeID
  static func < (a: DirectedLink, b: DirectedLink) -> Bool { (a.from, a.to) < (b.from, b.to) }
}

enum DeliveryDecision {
  case deliver
  case drop
  /// The message is held until the test delivers it.
  case hold
}

/// A simulated network with delay, loss, duplication and partitions.
struct TestNetwork {
  /// Links that drop all messages.
  var cutLinks: SortedMap<DirectedLink, Bool> = SortedMap()
  var minDelay = TimeSpan.microseconds(500)
  var maxDelay = TimeSpan.microseconds(500)
  var lossPercent: UInt64 = 0
  var duplicatePercent: UInt64 = 0
  /// Lets a test drop or hold individual messages.
  var filter: (Envelope) -> DeliveryDecision = { _ in .deliver }

  mutating func cut(_ from: NodeID, _ to: NodeID) {
    cutLinks[DirectedLink(from: from, to: to)] = true
  }

  /// The delay of each delivered copy of a message. Empty if the message is lost.
  func arrivals(of envelope: Envelope, _ random: inout SeededRandom) -> [TimeSpan] {
    guard cutLinks[DirectedLink(from: envelope.from, to: envelope.to)] == nil else { return [] }
    if lossPercent > 0, random.chance(lossPercent, in: 100) { return [] }
    var arrivals = [random.span(from: minDelay, to: maxDelay)]
    if duplicatePercent > 0, random.chance(duplicatePercent, in: 100) {
      arrivals.append(random.span(from: minDelay, to: maxDelay * 4))
    }
    return arrivals
  }
}
