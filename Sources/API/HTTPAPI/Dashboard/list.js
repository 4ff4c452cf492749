// A paged list that keeps its last rows, marked as stale, while the cluster cannot be read.

import { button, make, render } from "./dom.js";
import { throttled } from "./throttle.js";

const pageSize = 25;

/**
 * Fills the last child of `section`, and returns the function that refreshes it.
 * @param read receives the number of rows wanted, and returns `rows`, a `summary` and `more`
 */
export function pagedList(section, read) {
  let limit = pageSize;
  let last = null;
  const showMore = () => {
    limit += pageSize;
    refresh.now();
  };
  const refresh = throttled(async () => {
    if (section.closest("[hidden]")) return;
    const container = section.lastElementChild;
    try {
      last = await read(limit);
    } catch (error) {
      const text = `${last ? "Stale" : "Cannot load"}: ${error.message}`;
      container.querySelector(".notice")?.remove();
      container.prepend(make("p", { class: "notice" }, text));
      // On an idle cluster, nothing else would trigger a retry.
      refresh();
      return;
    }
    render(container, [
      make("p", { class: "note", "data-key": "summary" }, last.summary),
      make("ul", { class: "cards" }, last.rows),
      last.more && button({}, showMore, "Show more"),
    ]);
  });
  section.addEventListener("input", refresh.now);
  return refresh;
}
