// Failovers and membership events: those that the cluster recorded, and those seen by this page.

import { duration } from "./format.js";

const maxEvents = 100;
const reasons = {
  lost: "the holder was lost",
  unhealthy: "the holder was unhealthy",
  asked: "requested by an operator",
  policy: "placement policy",
};

let observed = [];
/** The leaderships that this page has seen, as `{ node, term, from, until }`. */
let terms = [];
let previous = null;

function record(level, text) {
  observed = [...observed.slice(-maxEvents), { time: Date.now(), level, text }];
}

export function observe(status) {
  if (status === previous) return;
  observeLeader(status);
  if (previous) observeNodes(previous.nodes, status.nodes);
  previous = status;
}

function observeLeader({ leader, term }) {
  const last = terms.at(-1);
  const isOngoing = last && !last.until;
  if (isOngoing ? last.node === leader && last.term === term : !leader) return;
  const now = Date.now();
  if (isOngoing) last.until = now;
  if (!leader) return record("bad", `Lost the leader, node ${last.node}`);
  terms = [...terms.slice(-maxEvents), { node: leader, term, from: now }];
  if (!previous) return;
  const gap = last && !isOngoing ? `, after about ${duration(now - last.until)} without one` : "";
  record("accent", `Node ${leader} became the leader in term ${term}${gap}`);
}

function observeNodes(before, after) {
  for (const { id, reachable, standing } of after) {
    const old = before.find((node) => node.id === id);
    if (!old) record("accent", `Node ${id} was added`);
    else if (old.reachable && !reachable) record("bad", `Node ${id} became unreachable`);
    else if (!old.reachable && reachable) record("good", `Node ${id} is reachable again`);
    else if (old.standing !== standing) {
      record("accent", `Node ${id} changed from ${old.standing} to ${standing}`);
    }
  }
  for (const { id } of before) {
    if (!after.some((node) => node.id === id)) record("accent", `Node ${id} was removed`);
  }
}

/** Who held what and when: a lane for the leader, the VIP and each service address. */
export function lanes({ claims, services, status }) {
  const vip = claims.filter((claim) => claim.held_ms).map((claim) => ({
    node: claim.node,
    term: claim.term,
    from: claim.held_ms,
    // A holder that crashed has recorded no release.
    until: claim.released_ms ?? claims.find(({ term }) => term > claim.term)?.claimed_ms
      ?? (status.leader ? undefined : terms.at(-1)?.until),
  }));
  return [
    { name: "Leader", periods: leaderships(claims) },
    { name: "Virtual IP", subject: "The virtual IP", periods: vip },
    ...(services?.addresses ?? []).map((service) => ({
      name: service.name,
      subject: `${service.name} (${service.address})`,
      periods: [
        ...service.history.map(({ node, reason, from_ms, until_ms }) =>
          ({ node, reason, from: from_ms, until: until_ms })),
        service.holder && { node: service.holder, reason: service.reason, from: service.since_ms },
      ].filter(Boolean),
    })),
  ].filter(({ periods }) => periods.length);
}

/** Every new leader claims the VIP, so the claims show terms from before the page was opened. */
function leaderships(claims) {
  const byTerm = new Map(claims.map(({ node, term, claimed_ms }) =>
    [term, { node, term, from: claimed_ms }]));
  for (const seen of terms) {
    const from = byTerm.get(seen.term)?.from ?? seen.from;
    byTerm.set(seen.term, { ...seen, from });
  }
  return [...byTerm.values()].sort((a, b) => a.term - b.term).map((period, index, all) => {
    const until = Math.min(period.until ?? Infinity, all[index + 1]?.from ?? Infinity);
    return { ...period, until: Number.isFinite(until) ? until : undefined };
  });
}

/** Newest first. */
export function events(allLanes) {
  const moves = allLanes.filter(({ subject }) => subject).flatMap(({ subject, periods }) =>
    periods.map(({ node, from, reason, term }, index) => {
      const old = periods[index - 1]?.node;
      const move = old && old !== node ? `moved from node ${old} to` : "was assigned to";
      const cause = term ? ` in term ${term}` : reasons[reason] ? `: ${reasons[reason]}` : "";
      const level = ["lost", "unhealthy"].includes(reason) ? "warn" : "accent";
      return { time: from, level, text: `${subject} ${move} node ${node}${cause}` };
    }));
  const releases = allLanes.filter(({ subject, periods }) => subject && periods.at(-1).until)
    .map(({ subject, periods }) => {
      const { node, until } = periods.at(-1);
      return { time: until, level: "bad", text: `${subject} is no longer held by node ${node}` };
    });
  return [...observed, ...moves, ...releases]
    .sort((a, b) => a.time - b.time).reverse().slice(0, maxEvents);
}
