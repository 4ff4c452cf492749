/// Tells a liveness check whether nodes are catching up fast enough to be waited for. The smallest
/// limits move one entry or one chunk of a snapshot per round trip, and none may be slower.
struct CatchUpProgress {
  private let stepsPerPeriod: Int
  private var maxEntries: Int
  private var maxChunks: Int
  private var steps = 0
  private var periodsGranted = 0

  /// - Parameter entries: A number that increases whenever a node appends or applies entries.
  init(entries: Int, chunks: Int, stepsPerPeriod: Int) {
    (maxEntries, maxChunks, self.stepsPerPeriod) = (entries, chunks, max(1, stepsPerPeriod))
  }

  /// Returns whether the progress so far has earned another period. A snapshot transfer that starts
  /// again counts only once it has come further than before.
  mutating func earnsPeriod(entries: Int, chunks: Int) -> Bool {
    steps += max(0, entries - maxEntries) + max(0, chunks - maxChunks)
    (maxEntries, maxChunks) = (max(maxEntries, entries), max(maxChunks, chunks))
    guard steps > periodsGranted * stepsPerPeriod else { return false }
    periodsGranted += 1
    return true
  }
}
