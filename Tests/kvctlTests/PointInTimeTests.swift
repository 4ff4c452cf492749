import Glibc
import RaftTypes
import Testing

@testable import kvctl

@Suite("Parsing a point in time")
struct PointInTimeTests {
  /// 2026-12-21 04:30:00 UTC
  private let now: time_t = 1_797_827_400

  private func seconds(_ text: String) -> UInt64? {
    (try? PointInTime(text, now: now)).map { $0.time.milliseconds / 1000 }
  }

  @Test(
    "relative times",
    arguments: [
      ("90s", 90), ("10 minutes ago", 600), ("2h", 7200), ("1 day ago", 86_400), ("now", 0),
    ])
  func ago(text: String, difference: UInt64) {
    #expect(seconds(text) == UInt64(now) - difference)
  }

  @Test("a date, a time of today, or both")
  func dates() {
    #expect(seconds("2026-12-01 14:05Z") == 1_796_133_900)
    #expect(seconds("2026-12-01T14:05:30Z") == 1_796_133_930)
    #expect(seconds("2026-12-01 UTC") == 1_796_083_200)
    #expect(seconds("04:05Z") == UInt64(now) - 25 * 60)
  }

  @Test(
    "nonsense and the future are refused",
    arguments: [
      "", "soon", "10", "-5m", "2027-01-01Z", "05:00Z", "2026-13-01Z", "99999999999999999999s",
    ])
  func refused(text: String) { #expect(seconds(text) == nil) }

  @Test("a time later today has a specific error")
  func future() {
    #expect {
      try PointInTime("05:00Z", now: now)
    } throws: {
      "\($0)".contains("as in '2026-12-20 14:05'")
    }
  }
}
