internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes

/// A client that follows the changes of a range, at one node after the other.
struct Watcher {
  private static let mark: UInt64 = 1 << 62

  let index: Int
  let query: WatchQuery
  /// How long it takes with each answer.
  let pause: TimeSpan
  /// Grows with each connection; what was meant for an earlier one is not heard.
  var connection: UInt64 = 0
  /// Whom it follows.
  var place: Int?
  /// Everything up to here it knows; nil: it wants whatever comes.
  var told: UInt64?
  /// Nothing that concerns it happened between `told` and this revision.
  var quietUntil: UInt64 = 0
  /// From where it asked this time.
  var asked: UInt64?
  var hasBegun = false
  /// The first events of the revision behind `told`, when the rest is still to come.
  var part: [KeyEvent] = []

  init(_ index: Int, _ dice: inout Dice) {
    self.index = index
    let prefix = ["k", "x", "y", "m", "lock", ""].pick(&dice)
    let progress = [nil, 50, 300].pick(&dice) as UInt32?
    query = WatchQuery(
      range: prefix.isEmpty ? .all : .prefix(Array(prefix.utf8)[...]),
      wantsPuts: !dice.chance(1, in: 6), wantsDeletes: !dice.chance(1, in: 6),
      wantsPrevious: dice.chance(1, in: 3), progress: progress)
    // Some are so slow that they read the past all the time.
    pause = [.zero, .milliseconds(5), .milliseconds(700)].pick(&dice)
    if dice.chance(1, in: 2) { told = dice.below(60) }
  }

  /// Names this connection.
  var tag: UInt64 { Self.mark | UInt64(index) << 40 | connection }
  static func index(_ tag: UInt64) -> Int { Int((tag & ~mark) >> 40) }
}
