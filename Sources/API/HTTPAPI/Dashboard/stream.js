// Server-sent events with reconnection. EventSource is not used because it cannot send a bearer
// token, and gives up for good after a 503.

import { send } from "./api.js";

// A failover takes milliseconds, so the first retry comes early.
const [firstDelay, laterDelay, rejectedDelay] = [50, 250, 2000];
// Streams send an event every two seconds. A connection to a frozen host goes silent without error.
const idleTimeout = 4000;

/**
 * Delivers events until the returned function is called.
 * @param url returns the URL; called for each attempt
 * @param onError called when an attempt ends
 */
export function subscribe(url, onEvent, onError) {
  let isStopped = false;
  let controller;
  let timer;
  let delay;
  const resetTimeout = () => {
    clearTimeout(timer);
    timer = setTimeout(() => controller.abort(), idleTimeout);
  };
  const receive = async () => {
    const { body } = await send(url(), { accept: "text/event-stream", signal: controller.signal });
    for await (const event of eventsOf(body)) {
      if (isStopped) return;
      if (event.error) throw event.error;
      delay = firstDelay;
      resetTimeout();
      try {
        onEvent(event);
      } catch (error) {
        // A rendering bug must not look like a lost connection.
        reportError(error);
      }
    }
  };
  const connect = async () => {
    [controller, delay] = [new AbortController(), laterDelay];
    resetTimeout();
    const error = await receive().catch((reason) => reason) ?? {};
    clearTimeout(timer);
    controller.abort();
    if (isStopped) return;
    timer = setTimeout(connect, error.code === "permission_denied" ? rejectedDelay : delay);
    onError(error);
  };
  connect();
  return () => {
    isStopped = true;
    clearTimeout(timer);
    controller.abort();
  };
}

async function* eventsOf(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop();
    for (const line of lines) {
      if (line.startsWith("data: ")) yield JSON.parse(line.slice("data: ".length));
    }
  }
}
