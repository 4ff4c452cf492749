internal import Determinism
internal import NetworkTypes

/// What the parts of a reconciler share during a step: the time, the actions, and the IDs.
struct HostingContext: Sendable {
  var now = Instant(nanoseconds: 0)
  var generator: SeededRandom
  /// The address that new IDs belong to.
  var owner = IPAddress.unspecified(.v4)
  private(set) var owners = SortedMap<UInt32, IPAddress>()
  private var actions: [HostingAction] = []
  private var lastID: UInt32 = 0

  init(seed: UInt64) { generator = SeededRandom(seed: seed) }

  mutating func makeID() -> UInt32 {
    repeat { lastID &+= 1 } while owners[lastID] != nil
    owners[lastID] = owner
    return lastID
  }

  mutating func forget(_ id: UInt32) { owners[id] = nil }

  mutating func start(_ task: HostTask) -> UInt32 {
    let id = makeID()
    perform(.start(id, task))
    return id
  }

  mutating func perform(_ action: HostingAction) { actions.append(action) }
  mutating func report(_ report: HostingReport) { perform(.report(report)) }
  mutating func log(_ level: HostingAction.LogLevel, _ text: String) { perform(.log(level, text)) }

  mutating func takeActions() -> [HostingAction] {
    defer { actions = [] }
    return actions
  }
}

extension Instant {
  /// This instant if it is after `now`, otherwise `distantFuture`, so that it sets no timer.
  func ifAfter(_ now: Instant) -> Instant { self > now ? self : .distantFuture }
}
