import Determinism
import Testing

@Suite("Durations as text")
struct DurationTextTests {
  @Test("each unit has its length, and the caller chooses the default")
  func units() {
    let found = ["2ms", "2s", "2m", "2h", "2d", "2"].map {
      DurationText($0).milliseconds(defaultUnit: .milliseconds)
    }
    #expect(found == [2, 2000, 120_000, 7_200_000, 172_800_000, 2])
    #expect(DurationText("2").milliseconds(defaultUnit: .seconds) == 2000)
  }

  @Test(
    "an integer duration is digits only, and must not overflow",
    arguments: [
      "", "s", "ms", "1.5", "+1s", "-1", "1 s", "1w", "1sm", "18446744073709551616",
      "18446744073709551615s",
    ])
  func invalid(text: String) {
    #expect(DurationText(text).milliseconds(defaultUnit: .milliseconds) == nil)
  }

  @Test("the number may be a fraction, or the largest integer")
  func numbers() {
    #expect(DurationText("1.5h").real == 1.5 && DurationText("1.5h").unit == .hours)
    #expect(DurationText("18446744073709551615").integer == .max)
  }
}
