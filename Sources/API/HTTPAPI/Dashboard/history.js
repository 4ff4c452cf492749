// The history of a key or a prefix: who changed what, and when.

import { get } from "./api.js";
import { diff } from "./diff.js";
import { action, button, make } from "./dom.js";
import { bytesOf, displayField, percentEncode } from "./encoding.js";
import { capitalized, number, timestamp } from "./format.js";
import { rangeQuery } from "./ranges.js";

const pageSize = 20;
const maxLines = 500;

export const keyLink = (key) => `#keys/${percentEncode(key)}`;

/**
 * Collapses `details`, and lists the changes to `range` in it each time it is opened.
 * @param describe receives a change, the next older one and the row number; returns the row's rest
 */
export function offerHistory(details, range, describe) {
  const reset = () => {
    // A new list, so that a late response goes to a detached element.
    const list = details.lastElementChild.cloneNode();
    details.lastElementChild.replaceWith(list);
    return list;
  };
  reset();
  details.open = false;
  details.ontoggle = () => details.open && appendPage(reset(), range, describe);
}

async function appendPage(list, range, describe, cursor = "", heldBack = []) {
  const url = `v1/history?${rangeQuery(range)}&limit=${pageSize + 1}${cursor}`;
  const page = await get(url).catch((error) => ({ error }));
  const note = (content) => list.appendChild(make("li", {}, content));
  if (page.error) return note(capitalized(page.error.message));
  // A page's last change waits for the next page, which has the version to compare it with.
  const changes = [...heldBack, ...page.changes];
  for (const [at, change] of (page.more ? changes.slice(0, -1) : changes).entries()) {
    const when = change.time_ms ? `${timestamp(change.time_ms)}, ` : "";
    const title = make("strong", {}, `revision ${number(change.mod_revision)}`);
    list.append(make(
      "li", {}, make("div", {}, title, make("small", {}, when + author(change))),
      describe(change, changes[at + 1], list.children.length)));
  }
  if (page.more) {
    const row = note(button({ class: "more" }, () => {
      row.remove();
      appendPage(list, range, describe, `&cursor=${page.cursor}`, changes.slice(-1));
    }, "Show older"));
  } else if (page.compacted && changes.at(-1)?.version !== 1) {
    note(`The history up to revision ${number(page.compacted)} is compacted.`);
  } else if (!changes.length) {
    note("No changes.");
  }
}

function author({ user, user_removed, lease_expired }) {
  if (user === null) return lease_expired ? "lease expired" : "user unknown";
  return `by ${user}${user_removed ? " (removed)" : ""}`;
}

/** Describes a row of a prefix's history. */
export const changedKey = (change) => make(
  "pre", {}, make("a", { href: keyLink(bytesOf(change, "key")) }, displayField(change, "key")),
  change.type === "put" ? displayField(change, "value").slice(0, 200) : "Deleted.");

/**
 * Describes the rows of one key's history.
 * @param restore receives the earlier value that the user picks; false if the key is read-only
 */
export const changedValue = (restore) => (change, older, row) => {
  if (change.type === "delete") return make("pre", {}, "Deleted.");
  const label = `Restore revision ${number(change.mod_revision)}`;
  return [
    restore && row > 0 && change.value !== undefined
      && action("Restore", label, () => restore(change.value)),
    changedLines(older?.type === "put" && older, change),
  ];
};

function changedLines(older, newer) {
  const [before, after] = [older && displayField(older, "value"), displayField(newer, "value")];
  if (before === after) return make("pre", {}, "Value unchanged.");
  const lines = older ? diff(before, after) : after.split("\n").map((line) => [" ", line]);
  return make(
    "pre", {},
    lines.slice(0, maxLines).map(([sign, text]) =>
      make({ "-": "del", "+": "ins" }[sign] ?? "span", {}, `${sign} ${text}`)),
    lines.length > maxLines && `and ${number(lines.length - maxLines)} more`);
}
