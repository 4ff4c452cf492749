// The table of nodes.

import { action, actionsCell, badge, byId, cell, make, render } from "./dom.js";
import { capitalized, latency, number, seconds, size } from "./format.js";
import { certificateLevel } from "./health.js";
import { addNode, drain, removeNode, transferLeadership, undrain } from "./membership.js";
import { user } from "./permissions.js";
import { commitIndex, isWitness } from "./state.js";

export function showNodes(state) {
  const { nodes } = state.status;
  render(byId("nodes").tBodies[0], nodes.map((node) => row(node, state)));
  byId("add-node").hidden = !user.isRoot;
  byId("add-node").onclick = () => addNode(Math.max(...nodes.map((node) => node.id)) + 1);
}

const optional = (value, format) => (value === undefined ? "–" : format(value));

function row(node, { status, services, lastReports }) {
  const { id, reachable } = node;
  const report = lastReports.get(id) ?? {};
  const isDrained = services?.nodes.some((one) => one.node === id && one.drained);
  return make(
    "tr", { "data-key": id, "data-stale": !reachable && "" },
    make(
      "td", { class: "title" },
      make("strong", {}, `node ${id}`),
      report.host && make("span", { class: "host" }, report.host),
      make("small", {}, node.client)),
    cell(
      "Role", roleBadge(node, status), isWitness(id) && badge("Witness"),
      isDrained && badge("Drained", "warn"),
      !reachable && lastReports.has(id) && make("small", {}, "last known values")),
    cell("Version", report.version ?? "–"),
    cell("Uptime", reachable ? optional(node.uptime_seconds, seconds) : "–"),
    cell("Lag", reachable ? lag(node, status) : "–"),
    cell("Disk", optional(report.disk_bytes, size)),
    cell("Backup", optional(report.backup_age_seconds, (age) => `${seconds(age)} ago`)),
    cell("Certificate", optional(report.certificate_seconds_left, (left) => certificate(id, left))),
    actionsCell(user.isRoot && actions(node, status, isDrained)));
}

function roleBadge({ reachable, standing, role, id }, status) {
  if (!reachable) return badge("Unreachable", "bad");
  if (id === status.leader) return badge("Leader", "accent");
  if (standing === "stranger") return badge("Non-member", "warn");
  // The witness badge says it all.
  if (isWitness(id) && standing === "voter" && role === "follower") return false;
  return badge(capitalized(standing === "voter" ? role.replace("_", "-") : standing));
}

function lag(node, status) {
  const entries = Math.max(0, commitIndex(status) - node.applied_index);
  return [
    `${number(entries)} ${entries === 1 ? "entry" : "entries"}`,
    node.lag_seconds !== undefined && make("small", {}, latency(node.lag_seconds * 1000)),
  ];
}

const certificate = (id, left) => make(
  "span", { "data-level": certificateLevel(id) }, left > 0 ? `${seconds(left)} left` : "expired");

function actions({ id, reachable, standing }, status, isDrained) {
  // A witness neither keeps leadership nor holds addresses, so there is nothing to give or drain.
  const canServe = !isDrained && !isWitness(id);
  const canLead = canServe && reachable && standing === "voter" && id !== status.leader;
  return [
    canLead && action("Make leader", `Make leader: node ${id}`, () => transferLeadership(id)),
    isDrained && action("Undrain", `Undrain node ${id}`, () => undrain(id)),
    canServe && action("Drain", `Drain node ${id}`, () => drain(id, status.health)),
    action("Remove", `Remove node ${id}`, () => removeNode(id)),
  ];
}
