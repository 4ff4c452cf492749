// The lists of leases, locks and sessions. Each is read only while it is unfolded.

import { button, draw, make } from "./draw.js";
import { readLeases } from "./leases.js";
import { paced } from "./live.js";
import { readLocks } from "./locks.js";
import { readSessions } from "./sessions.js";
import { by } from "./text.js";

const page = 25;

/** Returns what reads the lists again. */
export function showCoordination() {
  const lists = [
    list(by("locks"), readLocks), list(by("leases"), readLeases), list(by("sessions"), readSessions),
  ];
  return () => lists.forEach((refresh) => refresh());
}

/** @param read gets how many rows are wanted, and gives `rows`, a `remark`, and if there are `more` */
function list(fold, read) {
  let wanted = page;
  const showMore = () => {
    wanted += page;
    refresh.now();
  };
  const refresh = paced(async () => {
    if (!fold.open) return;
    const { rows = [], remark, more } =
      await read(wanted).catch((error) => ({ remark: error.message }));
    draw(fold.lastElementChild, [
      make("p", { class: "quiet" }, remark),
      make("ul", { class: "cards" }, rows),
      more && button({}, showMore, "Show more"),
    ]);
  });
  fold.addEventListener("toggle", refresh.now);
  fold.addEventListener("input", refresh.now);
  return refresh;
}
