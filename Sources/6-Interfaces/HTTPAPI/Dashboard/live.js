// Server-sent events that survive everything: a node that stops, an address that moves.
// EventSource alone gives up for good when a node answers 503, and waits seconds otherwise.

// The next leader is there within milliseconds, so the first attempt comes soon.
const [firstPause, laterPause] = [50, 250];
// Every line says something each two seconds. One to a frozen host falls silent, and never breaks.
const silence = 4000;
// A node answers within five seconds, if only with an error.
const patience = 8000;

/**
 * Follows `url` until `stop` is called.
 * @param url what is asked now; called again for each attempt
 * @param hear gets each event's document
 * @param tell gets true while events come, false while none can
 */
export function follow(url, hear, tell = () => {}) {
  let source;
  let timer;
  let pause = laterPause;
  const after = (time, step) => {
    clearTimeout(timer);
    timer = setTimeout(step, time);
  };
  const retry = () => {
    source.close();
    tell(false);
    after(pause, connect);
    pause = laterPause;
  };
  const connect = () => {
    source = new EventSource(url());
    after(silence, retry);
    source.onopen = () => tell(true);
    source.onerror = retry;
    source.onmessage = (event) => {
      pause = firstPause;
      after(silence, retry);
      hear(JSON.parse(event.data));
    };
  };
  connect();
  return {
    stop() {
      clearTimeout(timer);
      source.close();
    },
  };
}

// etcd's clients choose leases of 63 bits. Rounded to a Number, that is another lease.
const readExactly = (name, value, context) =>
  name === "lease" && value > Number.MAX_SAFE_INTEGER && context ? BigInt(context.source) : value;
const writeExactly = (_, value) => (typeof value === "bigint" ? JSON.rawJSON(`${value}`) : value);

/** Asks once. Throws an Error whose message is the server's own sentence. */
export async function ask(path, options = { signal: AbortSignal.timeout(patience) }) {
  const answer = await fetch(path, { headers: { Accept: "application/json" }, ...options })
    .catch(() => {
      if (!options.method) throw new Error("The node does not answer.");
      throw new Error(
        "The connection broke before the answer came. What was asked for may have happened: look "
        + "before you repeat it.");
    });
  const document = await answer.text().then((text) => JSON.parse(text, readExactly)).catch(() => ({}));
  if (answer.ok) return document;
  const error = new Error(document.error?.message ?? `the node answered ${answer.status}`);
  error.code = document.error?.code;
  throw error;
}

export const post = (path, document) =>
  ask(path, { method: "POST", body: JSON.stringify(document, writeExactly) });

export const erase = (path) => ask(path, { method: "DELETE" });

/**
 * Returns what asks for `job` to be done. However often that is called, the job runs once at a time,
 * and rests for a second afterwards, or up to ten if it was slow. Its `now` skips the rest.
 */
export function paced(job) {
  let [isWanted, isUrgent, isBusy] = [false, false, false];
  let wake = () => {};
  const want = async () => {
    isWanted = true;
    if (isBusy) return;
    isBusy = true;
    while (isWanted) {
      [isWanted, isUrgent] = [false, false];
      const start = performance.now();
      await job().catch(reportError);
      if (isUrgent) continue;
      await new Promise((resolve) => {
        wake = resolve;
        setTimeout(resolve, Math.min(10_000, Math.max(1000, 5 * (performance.now() - start))));
      });
    }
    isBusy = false;
  };
  want.now = () => {
    isUrgent = true;
    wake();
    want();
  };
  return want;
}
