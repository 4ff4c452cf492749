// Locks and elections, with their holders and waiters.

import { get } from "./api.js";
import { badge, byId, make } from "./dom.js";
import { displayField, encode } from "./encoding.js";
import { plural } from "./format.js";
import { withKeys } from "./leases.js";
import { allKeys, canRead } from "./permissions.js";
import { prefixRange } from "./ranges.js";

export async function readLocks(limit) {
  const name = byId("lock-name").value;
  if (!canRead(name ? prefixRange(encode(`${name}/`)) : allKeys)) {
    const summary = name ? `Your roles cannot read the lock ${name}.`
      : "Enter a lock's name. Listing all locks requires read permission on all keys.";
    return { rows: [], summary };
  }
  const { names, more, caveat = "" } = name ? { names: [name] } : await discover(limit);
  const rows = (await Promise.all(names.map(row))).filter(Boolean);
  return { rows, more, summary: `${plural(rows.length, "lock")} held${caveat}` };
}

/**
 * The cluster keeps no list of locks, but each holder or waiter has a key NAME/LEASE on its lease.
 * Short leases come first, because locks have far shorter TTLs than web sessions.
 */
async function discover(limit) {
  const all = await get("v1/leases");
  const leases = await withKeys(all.leases.sort((a, b) => a.ttl_ms - b.ttl_ms).slice(0, limit));
  const names = leases.flatMap(({ lease, keys }) => {
    const end = `/${lease.toString(16)}`;
    return keys.filter(({ key }) => key?.endsWith(end)).map(({ key }) => key.slice(0, -end.length));
  });
  const more = all.leases.length > limit;
  return {
    names: [...new Set(names)].filter(Boolean).sort(),
    more,
    caveat: more || all.more ? ` among ${plural(leases.length, "lease")}; there may be others` : "",
  };
}

async function row(name) {
  const { holders, waiting } = await get(`v1/locks/${encodeURIComponent(name)}`);
  const line = (label, entry) => make(
    "li", {}, label, displayField(entry, "value").slice(0, 200),
    make("small", {}, `fencing token ${entry.token}, lease ${entry.lease}`));
  return holders.length > 0 && make("li", { "data-key": name }, make(
    "div", {},
    make("strong", {}, name),
    make(
      "ol", {},
      holders.map((entry) => line(badge("Holder", "good"), entry)),
      waiting.map((entry, index) => line(badge(`Waiter ${index + 1}`), entry)))));
}
