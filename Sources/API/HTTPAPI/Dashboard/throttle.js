// Limits the load that an open dashboard puts on the cluster.

/**
 * Returns a function that schedules `job`. Runs never overlap, and each is followed by a pause of
 * one second, or up to ten if it was slow. The function's `now` skips the pause.
 */
export function throttled(job) {
  let [isPending, isUrgent, isRunning] = [false, false, false];
  let wake = () => {};
  const schedule = async () => {
    isPending = true;
    if (isRunning) return;
    isRunning = true;
    while (isPending) {
      [isPending, isUrgent] = [false, false];
      const start = performance.now();
      await job().catch(reportError);
      if (isUrgent) continue;
      await new Promise((resolve) => {
        wake = resolve;
        setTimeout(resolve, Math.min(10_000, Math.max(1000, 5 * (performance.now() - start))));
      });
    }
    isRunning = false;
  };
  schedule.now = () => {
    isUrgent = true;
    wake();
    schedule();
  };
  return schedule;
}
