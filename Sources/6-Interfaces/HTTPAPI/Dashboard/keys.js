// The search for keys that begin so, and their changes as they happen.

import { make, pair } from "./draw.js";
import { edit } from "./editor.js";
import { follow } from "./live.js";
import { by, readable } from "./text.js";
import { refreshTree, showTree } from "./tree.js";

let watch = null;
// The revision that was heard last: a watch that breaks goes on after it.
let seen = 0;

export function showKeys() {
  let pause;
  by("prefix").addEventListener("input", () => {
    clearTimeout(pause);
    pause = setTimeout(() => look(by("prefix").value), 150);
  });
  by("search").addEventListener("submit", (event) => {
    event.preventDefault();
    look(by("prefix").value);
  });
  by("new-key").addEventListener("click", () => edit({ key: by("prefix").value }, refreshTree.now));
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.target.closest("input, textarea, dialog")) return;
    event.preventDefault();
    by("prefix").focus();
  });
  look("");
}

/** Shows other keys, and follows them. */
function look(prefix) {
  watch?.stop();
  by("changes").replaceChildren();
  by("watching").textContent = prefix
    ? `Writes to keys that begin with ${prefix}, as they happen.`
    : "Writes to any key, as they happen.";
  const query = `v1/watch?prefix=${encodeURIComponent(prefix)}&progress_ms=2000`;
  let isHeard = false;
  seen = 0;
  watch = follow(
    () => (seen ? `${query}&from_revision=${seen + 1}` : query), changed,
    (isLive) => {
      // Refused twice: the history after it may be gone.
      if (!isLive && !isHeard) seen = 0;
      isHeard = isLive;
      if (isLive) refreshTree();
    });
  showTree(prefix);
}

function changed(news) {
  if (!news.more) seen = news.revision ?? seen;
  if (!news.events) return;
  for (const event of news.events) {
    const value = event.type === "put" ? readable(event, "value") : "deleted";
    const line = make("div", { class: "row" }, pair(readable(event, "key"), value));
    by("changes").prepend(make("li", { class: "fresh" }, line));
  }
  while (by("changes").children.length > 100) by("changes").lastElementChild.remove();
  refreshTree();
}
