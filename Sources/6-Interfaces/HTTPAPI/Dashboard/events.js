// What happened lately, the newest first.

import { make } from "./draw.js";
import { ask } from "./live.js";
import { by, moment } from "./text.js";

let leaderLost = 0;

export function note(text, time = Date.now()) {
  const list = by("events");
  const datetime = new Date(time).toISOString();
  list.insertBefore(
    make("li", {}, make("time", { datetime }, moment(time)), make("span", {}, text)),
    [...list.children].find((entry) => entry.firstChild.dateTime <= datetime) ?? null);
  while (list.children.length > 50) list.lastElementChild.remove();
}

/** Tells of service addresses that have changed hands. */
export function noteHolders(before, after) {
  for (const { address, name, holder, since_ms } of after) {
    const old = before.find((one) => one.address === address);
    if (holder === (old?.holder ?? null)) continue;
    if (holder) note(`Node ${holder} took ${address} (${name})`, since_ms);
    else note(`Nobody holds ${address} (${name})`);
  }
}

/** Tells in what two statuses of the cluster differ. */
export function noteChanges(before, after, now) {
  if (before.leader && !after.leader) {
    leaderLost = now;
    note(`Node ${before.leader} leads no more`);
  } else if (after.leader && after.leader !== before.leader) {
    const gap = before.leader ? "" : `, after ${((now - leaderLost) / 1000).toFixed(1)} s without a leader`;
    note(`Node ${after.leader} leads${leaderLost || before.leader ? gap : ""}`);
  } else if (after.term > before.term && after.leader) {
    note(`Node ${after.leader} was elected again`);
  }
  for (const node of after.nodes) {
    const old = before.nodes.find((one) => one.id === node.id);
    if (!old) note(`Node ${node.id} came`);
    else if (old.reachable !== node.reachable) {
      note(node.reachable ? `Node ${node.id} answers again` : `Node ${node.id} does not answer`);
    } else if (old.standing !== node.standing) note(`Node ${node.id} is ${node.standing} now`);
  }
  for (const node of before.nodes) {
    if (!after.nodes.some((one) => one.id === node.id)) note(`Node ${node.id} left`);
  }
}

/** Who held the address before this page was opened. */
export async function notePast() {
  try {
    const { claims } = await ask("v1/vip/history");
    for (const claim of claims.slice(-5)) {
      note(`Node ${claim.node} took the address`, claim.held_ms ?? claim.claimed_ms);
    }
  } catch {
    // A cluster without an address has no such past.
  }
}
