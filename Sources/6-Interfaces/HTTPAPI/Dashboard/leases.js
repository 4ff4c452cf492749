// Leases: when each ends, and which keys go with it.

import { action, make } from "./draw.js";
import { ask, erase } from "./live.js";
import { question } from "./question.js";
import { counted, duration, moment, number, readable } from "./text.js";

/** Leases with their keys, but for those that ended since they were listed. */
export async function withKeys(leases) {
  const found = await Promise.all(leases.map(({ lease }) =>
    ask(`v1/leases/${lease}`).catch((error) => {
      if (error.code !== "lease_not_found") throw error;
    })));
  return found.filter(Boolean);
}

export async function readLeases(wanted) {
  const { leases, more } = await ask("v1/leases");
  return {
    rows: (await withKeys(leases.slice(0, wanted))).map(row),
    remark: `${more ? "More than " : ""}${counted(leases.length, "lease")}`,
    more: leases.length > wanted,
  };
}

function row({ lease, ttl_ms, left_ms, keys, more }) {
  const named = keys.slice(0, 3).map((key) => make("code", {}, readable(key, "key")));
  const rest = keys.length - named.length;
  return make(
    "li", { "data-key": lease },
    make(
      "div", {},
      make("strong", {}, `lease ${lease}`),
      make("small", {}, `${duration(ttl_ms)}, until ${moment(Date.now() + left_ms)}`),
      named,
      rest > 0 && make("small", {}, `and ${more ? "over " : ""}${number(rest)} more`)),
    action("End", `End lease ${lease}`, () => end(lease)));
}

const end = (lease) => question({
  title: `End lease ${lease}?`,
  text: "Its keys are deleted, and a lock that is held with it goes to the next in line.",
  verb: "End",
  act: () => erase(`v1/leases/${lease}`),
});
