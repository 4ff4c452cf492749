// Keys as a tree whose folders end at slashes. Paths are strings of bytes here (see `raw`).

import { button, draw, make, pair } from "./draw.js";
import { edit } from "./editor.js";
import { ask, paced } from "./live.js";
import { by, counted, escaped, legible, raw, readable } from "./text.js";

const page = 25;
let root = "";
// The folders that are open, and how many entries each shows.
let opened = new Map();

export function showTree(prefix) {
  root = raw({ key: prefix });
  opened = new Map([[root, page]]);
  refreshTree.now();
}

export const refreshTree = paced(async () => {
  const asked = root;
  const [found, lines] = await branch(asked).then(
    ({ count, rows }) => [counted(count, "key"), rows], (error) => [error.message, []]);
  if (asked !== root) return;
  draw(by("found"), [new Text(found)]);
  draw(by("list"), lines);
});

/** The first key behind all that begin with `path`, which ends in text or in a slash. */
const behind = (path) =>
  path.slice(0, -1) + String.fromCharCode(path.charCodeAt(path.length - 1) + 1);

/** What is right below `path`. A folder is jumped over: it costs one read, however large it is. */
async function entries(path, wanted) {
  const found = new Map();
  const end = path ? `&end=${escaped(behind(path))}` : "";
  let range = `prefix=${escaped(path)}`;
  let count;
  while (found.size <= wanted) {
    const answer = await ask(`v1/kv?${range}&limit=${page + 1}&max_bytes=100000`);
    count ??= answer.count;
    for (const item of answer.items) {
      const key = raw(item);
      const folder = key.slice(0, key.indexOf("/", path.length) + 1);
      found.set(folder || key, folder ? null : item);
      range = `start=${escaped(folder ? behind(folder) : `${key}\0`)}${end}`;
    }
    if (!answer.more) break;
  }
  return { count, found: [...found] };
}

async function branch(path) {
  const wanted = opened.get(path);
  const { count, found } = await entries(path, wanted);
  const rows = await Promise.all(found.slice(0, wanted).map(([key, item]) => {
    const name = legible(key.slice(path.lastIndexOf("/") + 1) || key);
    return item ? leaf(key, name, item) : folder(key, name);
  }));
  if (found.length > wanted) {
    rows.push(make("li", {}, button({ class: "more" }, () => show(path, wanted + page), "Show more")));
  }
  return { count, rows };
}

const leaf = (key, name, item) => make(
  "li", { "data-key": key },
  button({}, () => edit(item, refreshTree.now), pair(name, readable(item, "value"))));

async function folder(path, name) {
  const inside = opened.has(path) && await branch(path);
  return make(
    "li", { "data-key": path },
    button(
      { "aria-expanded": inside ? "true" : "false" }, () => show(path, opened.has(path) ? 0 : page),
      pair(name, inside ? counted(inside.count, "key") : "")),
    inside && make("ul", {}, inside.rows));
}

function show(path, wanted) {
  if (wanted) opened.set(path, wanted);
  else opened.delete(path);
  refreshTree.now();
}
