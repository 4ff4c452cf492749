import Determinism
import Testing

@Suite("Sizes and durations as tools write them")
struct QuantityTextTests {
  @Test(
    "a size is decimal only with a unit such as GB",
    arguments: [
      ("2Gi", 2_147_483_648), ("2G", 2_147_483_648), ("2 GiB", 2_147_483_648),
      ("2GB", 2_000_000_000), ("1.5Ki", 1536), ("3kB", 3000), ("7B", 7), ("7", 7), ("1.5", nil),
      ("2gb", nil), ("2m", nil), ("Gi", nil), ("1.Gi", nil), ("-1G", nil), ("1025T", nil),
      ("7 ", nil),
    ] as [(String, UInt64?)])
  func size(text: String, bytes: UInt64?) { #expect(SizeText.bytes(text) == bytes) }

  @Test(
    "a duration has terms of descending units, and whole milliseconds",
    arguments: [
      ("1m30s", 90_000), ("1.5s", 1500), ("1h0m0s", 3_600_000), ("1s500ms", 1500),
      ("0.25d", 21_600_000), ("30s1m", nil), ("1m1m", nil), ("1m30", nil), ("1.5", nil),
      ("0.5ms", nil), ("m30s", nil), ("1m-3s", nil), ("1..5s", nil),
      ("18446744073709551s616ms", nil),
    ] as [(String, UInt64?)])
  func duration(text: String, milliseconds: UInt64?) {
    #expect(DurationText(text).milliseconds(defaultUnit: .seconds) == milliseconds)
  }
}
