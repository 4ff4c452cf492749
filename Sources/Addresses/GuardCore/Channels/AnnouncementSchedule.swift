import Determinism

/// When a holder announces its addresses: all together in an initial burst, then one at a time.
struct AnnouncementSchedule {
  private let start: Instant
  private var sent = 0
  private var nextIndex = 0
  private(set) var burstAt: Instant
  private(set) var refreshAt = Instant.distantFuture

  init(from start: Instant) { (self.start, burstAt) = (start, start) }

  mutating func advanceBurst(at now: Instant) {
    sent += 1
    // Times count from the start, so that one late announcement does not delay the rest.
    if sent < Limits.announcements.count {
      burstAt = start + Limits.announcements[sent]
    } else {
      (burstAt, refreshAt) = (.distantFuture, now + Limits.announcementPeriod)
    }
  }

  mutating func refresh(by deadline: Instant) { refreshAt = min(refreshAt, deadline) }

  /// Returns which of the `count` addresses to announce now.
  mutating func advanceRefresh(of count: Int, at now: Instant) -> Int {
    let index = nextIndex
    nextIndex = (index + 1) % count
    if nextIndex == 0 { refreshAt = now + Limits.announcementPeriod }
    return index
  }
}
