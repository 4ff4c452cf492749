// The history of a key: when each version was written, and what it changed.

import { get } from "./api.js";
import { diff } from "./diff.js";
import { action, make } from "./dom.js";
import { bytesOf, displayField } from "./encoding.js";
import { number, timestamp } from "./format.js";
import { keyRange, rangeQuery } from "./ranges.js";

const maxVersions = 20;
const maxLines = 500;

/**
 * Yields a row for each version, from `item` back to the last compaction.
 * @param restore receives the earlier value that the user picks; false if the key is read-only
 */
export async function* historyRows(item, restore) {
  let version = item;
  for (let count = 0; version && count < maxVersions; count += 1) {
    const [{ older, gap }, time] = await Promise.all([predecessor(version), writeTime(version)]);
    const { value } = version;
    const name = `revision ${number(version.mod_revision)}`;
    yield make(
      "li", {},
      make("div", {}, make("strong", {}, name), make("small", {}, time)),
      restore && count > 0 && value !== undefined
        && action("Restore", `Restore ${name}`, () => restore(value)),
      changes(older, version));
    if (gap) yield make("li", {}, gap);
    version = older;
  }
  if (version) yield make("li", {}, "For older versions, run kvctl history.");
}

async function predecessor(version) {
  if (version.version === 1) return {};
  const query = rangeQuery(keyRange(bytesOf(version, "key")));
  try {
    return { older: (await get(`v1/kv?${query}&revision=${version.mod_revision - 1}`)).items[0] };
  } catch (error) {
    return { gap: error.code === "compacted" ? "Older versions were compacted." : error.message };
  }
}

const writeTime = ({ mod_revision }) =>
  get(`v1/moment?written=${mod_revision}`).then(({ time_ms }) => timestamp(time_ms), () => "");

function changes(older, newer) {
  const [before, after] = [older && displayField(older, "value"), displayField(newer, "value")];
  if (before === after) return make("pre", {}, "Value unchanged.");
  const lines = older ? diff(before, after) : after.split("\n").map((line) => [" ", line]);
  return make(
    "pre", {},
    lines.slice(0, maxLines).map(([sign, text]) =>
      make({ "-": "del", "+": "ins" }[sign] ?? "span", {}, `${sign} ${text}`)),
    lines.length > maxLines && `and ${number(lines.length - maxLines)} more`);
}
