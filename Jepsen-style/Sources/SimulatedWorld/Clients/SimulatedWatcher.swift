internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes

/// A client that watches a key range and resumes on another node when it is disconnected.
struct SimulatedWatcher {
  private static let tagBit: UInt64 = 1 << 62

  let index: Int
  let query: WatchQuery
  /// The time the client takes to process each response.
  let pause: TimeSpan
  /// Incremented for each connection. Responses for earlier connections are ignored.
  var connection: UInt64 = 0
  /// The node that the watcher is connected to.
  var nodeIndex: Int?
  /// The revision up to which all events were received. Nil starts the watch at the current
  /// revision.
  var deliveredRevision: UInt64?
  /// No matching events occurred between `deliveredRevision` and this revision.
  var quietUntil: UInt64 = 0
  /// The start revision requested on the current connection.
  var requestedRevision: UInt64?
  var hasStarted = false
  /// When one revision's events are split across several responses, this holds the events received
  /// so far.
  var partialEvents: [KeyEvent] = []

  init(_ index: Int, _ random: inout SeededRandom) {
    self.index = index
    let prefix = ["k", "x", "y", "m", "lock", ""].pick(&random)
    let progress = [nil, 50, 300].pick(&random) as UInt32?
    query = WatchQuery(
      range: prefix.isEmpty ? .all : .prefix(Array(prefix.utf8)[...]),
      wantsPuts: !random.chance(1, in: 6), wantsDeletes: !random.chance(1, in: 6),
      wantsPrevious: random.chance(1, in: 3), progress: progress)
    // Some watchers are so slow that they are always catching up from history.
    pause = [.zero, .milliseconds(5), .milliseconds(700)].pick(&random)
    if random.chance(1, in: 2) { deliveredRevision = random.below(60) }
  }

  /// Identifies the current connection.
  var tag: UInt64 { Self.tagBit | UInt64(index) << 40 | connection }
  static func index(_ tag: UInt64) -> Int { Int((tag & ~tagBit) >> 40) }
}
