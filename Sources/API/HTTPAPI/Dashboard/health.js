// Renders the cluster's own assessment of its health (docs/reference/HEALTH.md).

import { countBackends } from "./backends.js";
import { capitalized, plural } from "./format.js";
import { isWitness, state as cluster } from "./state.js";

const levelOf = (problem) => (problem.outage ? "bad" : "warn");

export function certificateLevel(id) {
  const problem = cluster.status.health.problems
    .find(({ node, code }) => node === id && code.startsWith("certificate_"));
  return Boolean(problem) && levelOf(problem);
}

/** Renders the condition that the leader derived for a service address. */
export function serviceHealth(service, services) {
  const { address, holder, moving, condition } = service;
  // A witness reports that it cannot hold the address, which is no failure.
  const candidates = services.nodes.filter(({ node }) => !isWitness(node));
  const reports = candidates.flatMap(({ node, health }) =>
    health.filter((one) => one.address === address).map((one) => ({ node, ...one })));
  const own = reports.find(({ node }) => node === holder);
  const { total, active, failed } = countBackends(service.balancers);
  const verdict = (level, label) => ({ level, label, reports });
  if (service.removing) return verdict("accent", "Removing");
  if (condition.state === "down") {
    if (!holder) return verdict("bad", "Unassigned");
    if (own?.state !== "failing") return verdict("bad", "Unavailable");
    return verdict("bad", total > 0 && active === 0 ? "No backends" : "Failing");
  }
  if (condition.state !== "serving") return verdict("warn", "Unknown");
  // The assessment also counts the backends that this user may not list.
  const isDegraded = failed > 0 || cluster.status.health.problems
    .some((problem) => problem.address === address && problem.code === "backends_down");
  if (isDegraded) return verdict("warn", "Degraded");
  if (service.without_quorum) return verdict("warn", "No quorum");
  if (service.pin) return verdict("warn", "Pinned");
  if (condition.problem) return verdict("warn", "No standby");
  return moving ? verdict("accent", "Moving") : verdict("good", "Healthy");
}

const TITLES = {
  not_member: "Not a member", superseded: "Superseded by a recovery", no_quorum: "No quorum",
  no_leader: "No leader", cannot_write: "Writes fail", clients_refused: "Clients are refused",
  writes_limited: "Writes are limited", vip_down: "The virtual IP is down",
  address_down: "A service address is down", degraded: "Degraded", healthy: "Healthy",
};

function sentence({ node, address, message }) {
  if (node) return `Node ${node} ${message}.`;
  return address ? `Service ${message}.` : `${capitalized(message)}.`;
}

function outlook({ health, addresses }) {
  if (health.outage) return `Next: ${health.problems[0].remedy}.`;
  const tolerance = health.tolerated_failures > 0
    ? `The cluster tolerates ${plural(health.tolerated_failures, "node failure")}.`
    : "Writes succeed, but the cluster cannot tolerate a node failure.";
  if (!addresses?.length) return tolerance;
  const subject = addresses.length === 1
    ? "The service address is" : `All ${addresses.length} service addresses are`;
  return `${tolerance} ${subject} up.`;
}

/** Returns the banner's `level`, `title`, `detail` and `problems`. */
export function assess({ status, isConnected }) {
  if (!isConnected) {
    const title = `Cannot reach ${location.host}`;
    return { level: "bad", title, detail: "Reconnecting.", problems: [] };
  }
  const { verdict, outage, voters, reachable_voters: reachable, problems } = status.health;
  return {
    level: outage ? "bad" : verdict === "healthy" ? "good" : "warn",
    title: TITLES[verdict] ?? capitalized(verdict),
    detail: `${reachable} of ${plural(voters, "voter")} reachable. ${outlook(status)}`,
    problems: problems.map((problem) => ({ level: levelOf(problem), text: sentence(problem) })),
  };
}
