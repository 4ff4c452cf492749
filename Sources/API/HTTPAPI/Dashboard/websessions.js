// Web sessions. They are read as keys, because their own route would reset the idle timeout.

import { get, remove } from "./api.js";
import { confirmAction } from "./dialog.js";
import { action, byId, make } from "./dom.js";
import { displayField, encode } from "./encoding.js";
import { plural } from "./format.js";
import { canRead, canWrite } from "./permissions.js";
import { prefixRange } from "./ranges.js";

const directories = (prefix) =>
  ["websessions/", "websessions-of/"].map((name) => prefixRange(encode(prefix + name)));
// One for the value and one for the user.
const keysPerSession = 2;

export async function readSessions(limit) {
  const prefix = byId("session-prefix").value;
  const start = `${prefix}websessions/`;
  if (!canRead(directories(prefix)[0])) {
    return { rows: [], summary: `Your roles cannot read ${start}. Enter an application's prefix.` };
  }
  const { items, count, more } =
    await get(`v1/kv?prefix=${encodeURIComponent(start)}&limit=${limit * keysPerSession}`);
  const users = items.filter(({ key }) => /^[0-9a-f]{32}\/user$/.test(key?.slice(start.length)));
  const summary = plural(Math.floor(count / keysPerSession), "session");
  return { rows: users.map((item) => row(item, prefix)), summary, more };
}

function row(item, prefix) {
  const id = item.key.split("/").at(-2);
  const query = prefix && `?prefix=${encodeURIComponent(prefix)}`;
  const name = `session ${id.slice(0, 8)}…`;
  const owner = displayField(item, "value") || "a guest";
  const canDelete = directories(prefix).every((keys) => canRead(keys) && canWrite(keys));
  return make(
    "li", { "data-key": id },
    make("div", {}, make("strong", {}, owner), make("small", {}, `${name}, lease ${item.lease}`)),
    canDelete && action("Delete", `Delete ${name} of ${owner}`, () => confirmAction({
      title: `Delete the session of ${owner}?`,
      text: "The visitor is logged out, and the session's data is deleted.",
      verb: "Delete",
      isDestructive: true,
      run: () => remove(`v1/websessions/${id}${query}`),
    })));
}
