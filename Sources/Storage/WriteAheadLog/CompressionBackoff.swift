/// Exponential backoff for compression attempts. An attempt takes longer than writing the bytes, so
/// incompressible data should not be tried chunk after chunk.
///
/// After a failed attempt one chunk is skipped, then two, four and so on up to
/// `Limits.maxCompressionSkips`, until an attempt saves enough. From the second failure on, the
/// interval is odd, so that two alternating kinds of chunk are both tried.
struct CompressionBackoff {
  private var nextSkipCount = 1
  private var remainingSkips = 0

  /// The largest compressed size worth keeping for a chunk of `length` bytes.
  static func maxCompressedSize(for length: Int) -> Int {
    length - length / Limits.minSavingDivisor
  }

  /// Whether to try compressing the next chunk. Call once per chunk, and report each result with
  /// `recordAttempt`.
  mutating func shouldAttempt() -> Bool {
    guard remainingSkips > 0 else { return true }
    remainingSkips -= 1
    return false
  }

  mutating func recordAttempt(shrank: Bool) {
    if shrank {
      nextSkipCount = 1
    } else {
      remainingSkips = nextSkipCount
      nextSkipCount = min(nextSkipCount * 2, Limits.maxCompressionSkips)
    }
  }
}
