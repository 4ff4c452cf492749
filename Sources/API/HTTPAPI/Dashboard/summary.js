// The tiles at the top of the overview.

import { byId, make, render } from "./dom.js";
import { number, seconds } from "./format.js";
import { certificateLevel } from "./health.js";

const tile = (key, title, value, note, level = false) => make(
  "div", { "data-key": key },
  make("dt", {}, title),
  make("dd", { "data-level": level, title: value }, value),
  make("dd", { class: "note", title: note }, note));

/** The node with the smallest `field`, among those that report it. */
const smallest = (nodes, field) =>
  nodes.filter((node) => node[field] !== undefined).sort((a, b) => a[field] - b[field])[0];

export function showSummary({ status, confirmed, lastReports }) {
  const nodes = status.nodes.map((node) => lastReports.get(node.id) ?? node);
  const keys = Math.max(...((confirmed ?? status).nodes.map((node) => node.keys)));
  render(byId("summary"), [
    leaderTile(status, confirmed),
    vipTile(status.vip, nodes.some((node) => node.witness)),
    tile("keys", "Keys", number(keys), `revision ${number(status.revision)}`),
    backupTile(nodes),
    certificateTile(nodes),
  ]);
}

function leaderTile({ leader, term }, confirmed) {
  if (leader) return tile("leader", "Leader", `node ${leader}`, `term ${number(term)}`);
  const note = confirmed ? `was node ${confirmed.leader}` : `term ${number(term)}`;
  return tile("leader", "Leader", "None", note, "bad");
}

function vipTile(vip, hasWitness) {
  // A witness has no VIP setting, so the page that it serves cannot tell whether there is one.
  const absent = hasWitness ? "not configured on this node" : "not configured";
  if (!vip) return tile("vip", "Virtual IP", "None", absent);
  const note = vip.holder ? `held by node ${vip.holder}` : "not held";
  return tile("vip", "Virtual IP", vip.address, note, !vip.holder && "bad");
}

function backupTile(nodes) {
  const newest = smallest(nodes, "backup_age_seconds");
  if (newest) {
    const age = `${seconds(newest.backup_age_seconds)} ago`;
    return tile("backup", "Last backup", age, `on node ${newest.id}`);
  }
  if (nodes.some((node) => node.backups)) {
    return tile("backup", "Last backup", "–", "none reported yet");
  }
  return nodes.every((node) => node.backups === false)
    ? tile("backup", "Last backup", "None", "backup.to is not set", "warn")
    : tile("backup", "Last backup", "–", "not reported");
}

function certificateTile(nodes) {
  const first = smallest(nodes, "certificate_seconds_left");
  if (!first) {
    const note = location.protocol === "https:" ? "not reported" : "TLS is not in use";
    return tile("certificate", "Certificate expiry", "–", note);
  }
  const left = first.certificate_seconds_left;
  return tile(
    "certificate", "Certificate expiry", left > 0 ? `in ${seconds(left)}` : "Expired",
    `first on node ${first.id}`, certificateLevel(first.id));
}
