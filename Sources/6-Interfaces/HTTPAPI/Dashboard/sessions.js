// Web sessions. They are read as keys: asking for one by its route would keep it alive.

import { action, make } from "./draw.js";
import { ask, erase } from "./live.js";
import { question } from "./question.js";
import { counted, readable } from "./text.js";

// Each has a key for its value, and one for its user.
const keysEach = 2;

export async function readSessions(wanted) {
  const { items, count, more } = await ask(`v1/kv?prefix=websessions/&limit=${wanted * keysEach}`);
  const users = items.filter(({ key }) => /^websessions\/[0-9a-f]{32}\/user$/.test(key));
  return { rows: users.map(row), remark: counted(Math.floor(count / keysEach), "session"), more };
}

function row(item) {
  const id = item.key.split("/")[1];
  const name = `session ${id.slice(0, 8)}…`;
  const user = readable(item, "value") || "a guest";
  return make(
    "li", { "data-key": id },
    make("div", {}, make("strong", {}, user), make("small", {}, `${name}, lease ${item.lease}`)),
    action("End", `End ${name} of ${user}`, () => question({
      title: `End the session of ${user}?`,
      text: "The visitor is logged out, and what the session holds is deleted.",
      verb: "End",
      act: () => erase(`v1/websessions/${id}`),
    })));
}
