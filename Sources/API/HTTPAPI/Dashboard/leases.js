// Leases, with their expiry and attached keys.

import { get, remove } from "./api.js";
import { confirmAction } from "./dialog.js";
import { action, make } from "./dom.js";
import { bytesOf, displayField } from "./encoding.js";
import { duration, number, plural, timestamp } from "./format.js";
import { allKeys, canWrite } from "./permissions.js";
import { keyRange } from "./ranges.js";

const maxKeys = 3;

/** Reads each lease's keys, and drops the leases that expired since they were listed. */
export async function withKeys(leases) {
  const found = await Promise.all(leases.map(({ lease }) =>
    get(`v1/leases/${lease}`).catch((error) => {
      if (error.code !== "lease_not_found") throw error;
    })));
  return found.filter(Boolean);
}

export async function readLeases(limit) {
  const { leases, more } = await get("v1/leases");
  return {
    rows: (await withKeys(leases.slice(0, limit))).map(row),
    summary: `${more ? "More than " : ""}${plural(leases.length, "lease")}`,
    more: leases.length > limit,
  };
}

function row({ lease, ttl_ms, left_ms, keys, more }) {
  const rest = keys.length - maxKeys;
  const canRevoke =
    more ? canWrite(allKeys) : keys.every((item) => canWrite(keyRange(bytesOf(item, "key"))));
  return make(
    "li", { "data-key": lease },
    make(
      "div", {},
      make("strong", {}, `lease ${lease}`),
      make("small", {}, `TTL ${duration(ttl_ms)}, expires at ${timestamp(Date.now() + left_ms)}`),
      keys.slice(0, maxKeys).map((item) => make("code", {}, displayField(item, "key"))),
      rest > 0 && make("small", {}, `and ${more ? "over " : ""}${number(rest)} more`)),
    canRevoke && action("Revoke", `Revoke lease ${lease}`, () => revoke(lease)));
}

const revoke = (lease) => confirmAction({
  title: `Revoke lease ${lease}?`,
  text: "Its keys are deleted, and any lock that it holds passes to the next waiter.",
  verb: "Revoke",
  isDestructive: true,
  run: () => remove(`v1/leases/${lease}`),
});
