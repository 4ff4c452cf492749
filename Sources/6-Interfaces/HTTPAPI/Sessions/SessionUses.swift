internal import ClientProtocol
internal import NIOCore

/// Which web sessions this node has kept alive lately: a page view is a write only now and then.
///
/// The lease of a session is an eighth longer than its time, and is renewed by the first use after
/// such an eighth. So it lives its whole time at least after each use.
struct SessionUses {
  private var fresh: [LeaseID: NIODeadline] = [:]

  /// How long the lease of a session lives that ends after `wish.timeToLive` without a use.
  static func lease(_ wish: LeaseWish) -> UInt64 {
    let longest = UInt64(Int64.max / 1_000_000)
    let time = min(wish.timeToLive, longest - longest / 8)
    return time + time / 8
  }

  func isDue(_ lease: LeaseID) -> Bool { fresh[lease].map { $0 <= .now() } ?? true }

  /// - Parameter time: of the lease that was renewed, in milliseconds.
  mutating func note(_ lease: LeaseID, _ time: UInt64) {
    if fresh.count >= Limits.sessionUses {
      let now = NIODeadline.now()
      fresh = fresh.filter { $0.value > now }
      // A session that is forgotten here is renewed once more than needed.
      if fresh.count > Limits.sessionUses / 2 { fresh = [:] }
    }
    fresh[lease] = .now() + .milliseconds(Int64(clamping: min(time, Limits.waitMilliseconds) / 9))
  }
}
