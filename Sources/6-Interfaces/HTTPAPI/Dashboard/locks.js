// Locks and elections: who holds each, and who waits.

import { make } from "./draw.js";
import { withKeys } from "./leases.js";
import { ask } from "./live.js";
import { by, counted, readable } from "./text.js";

export async function readLocks(wanted) {
  const name = by("lock-name").value;
  const { names, more, caveat = "" } = name ? { names: [name] } : await search(wanted);
  const rows = (await Promise.all(names.map(row))).filter(Boolean);
  return { rows, more, remark: `${counted(rows.length, "lock")} held${caveat}` };
}

/**
 * The cluster keeps no list of locks, but each place in a queue is a key NAME/LEASE of that lease.
 * Short leases come first: those of locks last seconds, those of sessions far longer.
 */
async function search(wanted) {
  const all = await ask("v1/leases");
  const leases = await withKeys(all.leases.sort((a, b) => a.ttl_ms - b.ttl_ms).slice(0, wanted));
  const names = leases.flatMap(({ lease, keys }) => {
    const end = `/${lease.toString(16)}`;
    return keys.filter(({ key }) => key?.endsWith(end)).map(({ key }) => key.slice(0, -end.length));
  });
  const more = all.leases.length > wanted;
  return {
    names: [...new Set(names)].filter(Boolean).sort(),
    more,
    caveat: more || all.more ? ` among ${counted(leases.length, "lease")}; there may be others` : "",
  };
}

async function row(name) {
  const { holders, waiting } = await ask(`v1/locks/${encodeURIComponent(name)}`);
  const line = (standing, place) => make(
    "li", {}, `${standing} ${readable(place, "value").slice(0, 200)}`,
    make("small", {}, `token ${place.token}, lease ${place.lease}`));
  return holders.length > 0 && make("li", { "data-key": name }, make(
    "div", {},
    make("strong", {}, name),
    make(
      "ol", {},
      holders.map((place) => line("holds:", place)),
      waiting.map((place, before) => line(`waits (${before + 1}):`, place)))));
}
