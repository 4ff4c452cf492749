/// Exponential backoff for compression attempts. Compressing a chunk takes longer than writing it,
/// so attempts should be rare while the data is incompressible.
///
/// After an attempt that saves too little, one chunk is skipped, then two, four and so on up to
/// `Limits.maxCompressionSkips`. A successful attempt ends the backoff. From the second failure on,
/// an even number of chunks is skipped. If compressible and incompressible chunks alternate, the
/// attempts therefore reach both kinds.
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
