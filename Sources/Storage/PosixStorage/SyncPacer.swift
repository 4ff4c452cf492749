/// Spaces the syncs that keep a large background write from filling the disk's queue.
///
/// Normally every step of the write is synced. If syncs are slow however little they flush, that
/// only delays the job and the log's own syncs. So the steps per sync double as long as the sync
/// time stays about the same. If it grows, bandwidth is the limit, and the steps per sync halve.
struct SyncPacer {
  private var stepsPerSync = 1
  private var unsyncedSteps = 0
  /// The duration of the latest sync of a single step.
  private var baseline = Duration.zero

  /// Counts a step, and returns whether to sync now.
  mutating func isDueAfterStep() -> Bool {
    unsyncedSteps += 1
    return unsyncedSteps >= stepsPerSync
  }

  mutating func recordSync(taking time: Duration) {
    unsyncedSteps = 0
    if stepsPerSync == 1 { baseline = time }
    let isLatencyBound = time > Limits.slowSync && time < baseline * 3 / 2
    stepsPerSync =
      isLatencyBound ? min(2 * stepsPerSync, Limits.stepsPerSync) : max(1, stepsPerSync / 2)
  }
}
