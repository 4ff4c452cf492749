// The keys that the user can read, as a tree split at slashes. Paths are byte strings.

import { get } from "./api.js";
import { button, byId, keyAndValue, make, render, setText } from "./dom.js";
import { edit } from "./editor.js";
import { bytesOf, display, displayField } from "./encoding.js";
import { plural } from "./format.js";
import { user } from "./permissions.js";
import { intersect, keyRange, prefixRange, rangeQuery } from "./ranges.js";
import { throttled } from "./throttle.js";

const pageSize = 25;
let root = null;
let renderedRoot = null;
// The expanded folders, and how many entries each shows.
let expanded = new Map();

export function showTree(prefix) {
  if (prefix !== root) expanded = new Map([[prefix, pageSize]]);
  root = prefix;
  refreshTree.now();
}

export const refreshTree = throttled(async () => {
  if (byId("keys-view").hidden) return;
  const requested = root;
  const { count, rows, error } = await branch(requested).catch((why) => ({ error: why.message }));
  if (requested !== root) return;
  const keepsRows = error && requested === renderedRoot;
  setText("keys-error", error && `${keepsRows ? "Stale" : "Cannot list keys"}: ${error}`);
  // On an idle cluster, nothing else would trigger a retry.
  if (error) refreshTree();
  if (keepsRows) return;
  renderedRoot = error ? null : requested;
  setText("found", error ? "" : user.isKnown ? plural(count, "key") : "Waiting for a quorum.");
  render(byId("tree"), rows ?? []);
});

/** The children of `path`. A folder is skipped over, so it costs one read however large it is. */
async function children(path, limit) {
  const found = new Map();
  let count = 0;
  for (const range of intersect(user.readable, prefixRange(path))) {
    let { start } = range;
    for (let isFirst = true; isFirst || found.size <= limit; isFirst = false) {
      const query = rangeQuery({ start, end: range.end });
      const page = await get(`v1/kv?${query}&limit=${pageSize + 1}&max_bytes=100000`);
      if (isFirst) count += page.count;
      for (const item of page.items) {
        const key = bytesOf(item, "key");
        const folder = key.slice(0, key.indexOf("/", path.length) + 1);
        found.set(folder || key, folder ? null : item);
        start = (folder ? prefixRange(folder) : keyRange(key)).end;
      }
      if (!page.more || start >= range.end) break;
    }
  }
  return { count, found: [...found] };
}

async function branch(path) {
  const limit = expanded.get(path);
  const { count, found } = await children(path, limit);
  const rows = await Promise.all(found.slice(0, limit).map(([key, item]) => {
    const name = display(key.slice(path.lastIndexOf("/") + 1) || key);
    return item ? leaf(key, name, item) : folder(key, name);
  }));
  if (found.length > limit) {
    const showMore = () => expand(path, limit + pageSize);
    rows.push(make("li", {}, button({ class: "more" }, showMore, "Show more")));
  }
  return { count, rows };
}

const leaf = (key, name, item) => make(
  "li", { "data-key": key },
  button({}, () => edit(item, refreshTree.now), keyAndValue(name, displayField(item, "value"))));

async function folder(path, name) {
  const content = expanded.has(path) && await branch(path);
  return make(
    "li", { "data-key": path },
    button(
      { "aria-expanded": content ? "true" : "false" },
      () => expand(path, expanded.has(path) ? 0 : pageSize),
      keyAndValue(name, content ? plural(content.count, "key") : "")),
    content && make("ul", {}, content.rows));
}

function expand(path, limit) {
  if (limit) expanded.set(path, limit);
  else expanded.delete(path);
  refreshTree.now();
}
