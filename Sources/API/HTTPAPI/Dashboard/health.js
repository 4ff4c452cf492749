// Judges the health of the cluster and its services.

import { countBackends } from "./backends.js";
import { plural, seconds } from "./format.js";
import { isWitness } from "./state.js";

// The same threshold as the QuoinCertificateEnds alert.
const certificateWarningSeconds = 21 * 86_400;

export const certificateLevel = (secondsLeft) =>
  (secondsLeft <= 0 ? "bad" : secondsLeft < certificateWarningSeconds && "warn");

/** Renders the condition that the leader derived for a service address. */
export function serviceHealth(service, services) {
  const { address, holder, moving, condition } = service;
  // A witness reports that it cannot hold the address, which is no failure.
  const candidates = services.nodes.filter(({ node }) => !isWitness(node));
  const reports = candidates.flatMap(({ node, health }) =>
    health.filter((one) => one.address === address).map((one) => ({ node, ...one })));
  const own = reports.find(({ node }) => node === holder);
  const { total, failed } = countBackends(service.balancers);
  const verdict = (level, label) => ({ level, label, problem: condition.problem, reports });
  if (condition.state === "down") {
    if (!condition.problem) return verdict("accent", "Removing");
    if (!holder) return verdict("bad", "Unassigned");
    if (own?.state !== "failing") return verdict("bad", "Unavailable");
    return verdict("bad", /\b0 of \d+ backends/.test(own.remark) ? "No backends" : "Failing");
  }
  if (condition.state !== "serving") return verdict("warn", "Unknown");
  if (service.pin && !failed) return verdict("warn", "Pinned");
  if (failed) {
    const problem = `has ${failed} of ${plural(total, "backend")} down`;
    return { level: "warn", label: "Degraded", problem, reports };
  }
  // Below feature level 5, and for hidden registrations, only the remark names failed backends.
  if (/:\d+ (down|outside|does not answer)\b/.test(own?.remark)) {
    return { level: "warn", label: "Degraded", problem: `has ${own.remark}`, reports };
  }
  if (condition.problem) return verdict("warn", "No standby");
  return { level: moving ? "accent" : "good", label: moving ? "Moving" : "Healthy", reports };
}

const isVIPDown = ({ vip, nodes }) => Boolean(vip) && (!vip.holder
  || nodes.some((node) => node.remarks.some((text) => text.startsWith("holds the VIP, but"))));

function nodeProblems(node) {
  const warning = (text) => ({ level: "warn", text: `Node ${node.id} ${text}.` });
  if (!node.reachable) return [warning("is unreachable")];
  // Warnings about service addresses repeat what serviceProblems shows.
  const problems = node.remarks.filter((text) => !text.endsWith("kvctl address ls")).map(warning);
  const left = node.certificate_seconds_left;
  if (certificateLevel(left) && !node.remarks.some((text) => text.includes("certificate"))) {
    problems.push(warning(left > 0
      ? `has a certificate that expires in ${seconds(left)}` : "has an expired certificate"));
  }
  return problems;
}

function serviceProblems({ services, servicesError }) {
  if (servicesError) return [{ level: "warn", text: `Service status unknown: ${servicesError}.` }];
  return (services?.addresses ?? []).flatMap((service) => {
    const { level, problem } = serviceHealth(service, services);
    const text = `Service ${service.name} (${service.address}) ${problem}.`;
    return problem ? { level, text } : [];
  });
}

/** Returns the banner's `level`, `title`, `detail` and `problems`. */
export function assess(state) {
  const { status } = state;
  const verdict = (level, title, detail, problems = []) => ({ level, title, detail, problems });
  if (!state.isConnected) return verdict("bad", `Cannot reach ${location.host}`, "Reconnecting.");
  const voters = status.nodes.filter((node) => ["voter", "leaving"].includes(node.standing));
  const reachable = voters.filter((node) => node.reachable).length;
  const quorum = `${reachable} of ${plural(voters.length, "voter")} reachable.`;
  const nodes = status.nodes.flatMap(nodeProblems);
  if (!status.leader) {
    if (state.isStale && state.services?.addresses.length) {
      nodes.unshift({ level: "bad", text: "Without a leader, service addresses are released." });
    }
    return reachable * 2 > voters.length
      ? verdict("bad", "No leader", `${quorum} Writes wait for the election.`, nodes)
      : verdict("bad", "No quorum", `${quorum} Start the missing nodes to resume writes.`, nodes);
  }
  const services = serviceProblems(state);
  const problems = [...services, ...nodes];
  if (status.vip && !status.vip.holder) {
    problems.push({ level: "bad", text: `No node holds the virtual IP ${status.vip.address}.` });
  }
  const detail = status.can_lose > 0
    ? `${quorum} The cluster tolerates ${plural(status.can_lose, "node failure")}.`
    : `${quorum} Writes succeed, but the cluster cannot tolerate a node failure.`;
  const down = services.filter(({ level }) => level === "bad").length;
  if (down) {
    const title = `${down} service ${down === 1 ? "address is" : "addresses are"} down`;
    return verdict("bad", title, detail, problems);
  }
  if (isVIPDown(status)) return verdict("bad", "The virtual IP is down", detail, problems);
  if (problems.length || !status.can_lose) return verdict("warn", "Degraded", detail, problems);
  if (!state.services) return verdict("unknown", "Checking services", detail);
  const count = state.services.addresses.length;
  const served = count === 1 ? "The service address is" : `All ${count} service addresses are`;
  return verdict("good", "Healthy", count ? `${detail} ${served} up.` : detail);
}
