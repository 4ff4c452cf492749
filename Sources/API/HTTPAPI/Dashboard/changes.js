// The live feed of writes.

import { byId, keyAndValue, make, setText } from "./dom.js";
import { displayField } from "./encoding.js";
import { rangeQuery } from "./ranges.js";
import { subscribe } from "./stream.js";

// Each watch occupies one of the six connections that a browser opens to a host.
const maxWatches = 3;
const maxRows = 100;

let subscriptions = [];

export function stopWatching() {
  for (const stop of subscriptions) stop();
  subscriptions = [];
}

export function watchChanges(ranges, onChange) {
  stopWatching();
  byId("changes").replaceChildren();
  setText("watching", ranges.length > maxWatches
    ? `Watching ${maxWatches} of your ${ranges.length} key ranges. Search by prefix to choose.`
    : ranges.length ? "Writes to these keys appear here as they happen." : "Nothing to watch.");
  subscriptions = ranges.slice(0, maxWatches).map((range) => watch(range, onChange));
}

function watch(range, onChange) {
  const url = `v1/watch?${rangeQuery(range)}&progress_ms=2000`;
  // After a reconnection, the watch resumes after this revision.
  let revision = 0;
  return subscribe(() => (revision ? `${url}&from_revision=${revision + 1}` : url), (message) => {
    if (!message.more) revision = message.revision ?? revision;
    if (!message.events) return;
    show(message.events);
    onChange();
  }, ({ code }) => {
    if (code === "compacted") revision = 0;
  });
}

function show(events) {
  const list = byId("changes");
  for (const event of events.slice(-maxRows)) {
    const value = event.type === "put" ? displayField(event, "value") : "deleted";
    const row = make("div", { class: "row" }, keyAndValue(displayField(event, "key"), value));
    list.prepend(make("li", { class: "fresh" }, row));
  }
  while (list.children.length > maxRows) list.lastElementChild.remove();
}
