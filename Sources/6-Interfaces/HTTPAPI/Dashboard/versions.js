// The history of a key: when each version was written, and what it changed.

import { difference } from "./difference.js";
import { action, make } from "./draw.js";
import { ask } from "./live.js";
import { escaped, moment, number, raw, readable } from "./text.js";

const mostVersions = 20;
const mostLines = 500;

/**
 * A row for each version, from `item` back as far as history is kept.
 * @param take gets an earlier value that is wanted again
 */
export async function* versions(item, take) {
  let version = item;
  for (let count = 0; version && count < mostVersions; count += 1) {
    const [{ older, gap }, time] = await Promise.all([before(version), written(version)]);
    const { value } = version;
    const name = `revision ${number(version.mod_revision)}`;
    yield make(
      "li", {},
      make("div", {}, make("strong", {}, name), make("small", {}, time)),
      count > 0 && value !== undefined && action("Use", `Use ${name}`, () => take(value)),
      changes(older, version));
    if (gap) yield make("li", {}, gap);
    version = older;
  }
  if (version) yield make("li", {}, "kvctl history shows older values.");
}

async function before(version) {
  if (version.version === 1) return {};
  const key = escaped(raw(version));
  try {
    const page = await ask(`v1/kv?start=${key}&end=${key}%00&revision=${version.mod_revision - 1}`);
    return { older: page.items[0] };
  } catch (error) {
    return { gap: error.code === "compacted" ? "Older values are not kept." : error.message };
  }
}

const written = (version) =>
  ask(`v1/moment?written=${version.mod_revision}`).then(({ time_ms }) => moment(time_ms), () => "");

function changes(older, newer) {
  const [was, is] = [older && readable(older, "value"), readable(newer, "value")];
  if (was === is) return make("pre", {}, "The same value again.");
  const lines = older ? difference(was, is) : is.split("\n").map((line) => [" ", line]);
  return make(
    "pre", {},
    lines.slice(0, mostLines).map(([sign, text]) =>
      make({ "-": "del", "+": "ins" }[sign] ?? "span", {}, `${sign} ${text}`)),
    lines.length > mostLines && `and ${number(lines.length - mostLines)} more`);
}
