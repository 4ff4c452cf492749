// Limits the load that an open dashboard puts on the cluster and on the browser.

/**
 * Returns a function that schedules `draw`. Each run is followed by a pause of four times its
 * duration, layout included, so that a slow browser stays responsive.
 */
export function paced(draw) {
  let [isPending, isPausing] = [false, false];
  return function schedule() {
    isPending = isPausing;
    if (isPausing) return;
    isPausing = true;
    const start = performance.now();
    try {
      draw();
      document.body.getBoundingClientRect();
    } finally {
      setTimeout(() => {
        isPausing = false;
        if (isPending) schedule();
      }, Math.min(5000, 4 * (performance.now() - start)));
    }
  };
}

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
