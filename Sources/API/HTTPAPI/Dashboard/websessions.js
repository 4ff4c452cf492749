// Web sessions. They are read as keys, because their own route would reset the idle timeout.

import { get, remove } from "./api.js";
import { confirmAction } from "./dialog.js";
import { action, make } from "./dom.js";
import { displayField } from "./encoding.js";
import { plural } from "./format.js";
import { canRead, canWrite } from "./permissions.js";
import { prefixRange } from "./ranges.js";

export const sessionKeys = prefixRange("websessions/");
const indexKeys = prefixRange("websessions-of/");
// One for the value and one for the user.
const keysPerSession = 2;

export async function readSessions(limit) {
  const { items, count, more } =
    await get(`v1/kv?prefix=websessions/&limit=${limit * keysPerSession}`);
  const users = items.filter(({ key }) => /^websessions\/[0-9a-f]{32}\/user$/.test(key));
  const summary = plural(Math.floor(count / keysPerSession), "session");
  return { rows: users.map(row), summary, more };
}

function row(item) {
  const id = item.key.split("/")[1];
  const name = `session ${id.slice(0, 8)}…`;
  const owner = displayField(item, "value") || "a guest";
  const canDelete = [sessionKeys, indexKeys].every((keys) => canRead(keys) && canWrite(keys));
  return make(
    "li", { "data-key": id },
    make("div", {}, make("strong", {}, owner), make("small", {}, `${name}, lease ${item.lease}`)),
    canDelete && action("Delete", `Delete ${name} of ${owner}`, () => confirmAction({
      title: `Delete the session of ${owner}?`,
      text: "The visitor is logged out, and the session's data is deleted.",
      verb: "Delete",
      isDestructive: true,
      run: () => remove(`v1/websessions/${id}`),
    })));
}
