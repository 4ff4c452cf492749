// Derives the backends of a balancer from its definition, its registration keys and a node's report.

import { get } from "./api.js";
import { encode } from "./encoding.js";
import { canRead } from "./permissions.js";
import { prefixRange, rangeQuery } from "./ranges.js";

// The server's limits.
const maxBackends = 64;
export const maxWeight = 32;

export const isBalancer = (service) => service.definition?.port !== undefined;

/** Parses IP:PORT[=WEIGHT], and spells the endpoint as reports do. Null if it is malformed. */
export function parseBackend(text) {
  const [, host, port, weight = 1] =
    text.replace(/\s/g, "").match(/^(\d+(?:\.\d+){3}|\[[\da-f:.]+\]):(\d+)(?:=(\d+))?$/i) ?? [];
  if (!host || weight > maxWeight || !URL.canParse(`http://${host}:${port}`)) return null;
  const endpoint = `${new URL(`http://${host}`).hostname}:${Number(port)}`;
  return { endpoint, weight: Number(weight) };
}

/** By prefix, the `backends` registered under it at `revision`. */
let registrations = new Map();

/** Reads the prefixes that the user may read. One that fails keeps its last backends. */
export async function loadRegistrations(services, revision) {
  const prefixes = new Set(services.addresses.map((one) => one.definition?.backend_prefix));
  const readable = [...prefixes].filter((prefix) => prefix && canRead(prefixRange(encode(prefix))));
  registrations = new Map(await Promise.all(readable.map(async (prefix) => {
    const last = registrations.get(prefix);
    if (last?.revision === revision) return [prefix, last];
    const query = `${rangeQuery(prefixRange(encode(prefix)))}&limit=${2 * maxBackends}`;
    return [prefix, await get(`v1/kv?${query}&max_bytes=100000`).then(({ items }) => ({
      revision, backends: items.map(({ value }) => parseBackend(value ?? "")).filter(Boolean),
    }), () => last)];
  })));
}

/** Parses "1 of 3 backends active, 10.0.0.4:80 down, …", which names up to four inactive ones. */
function parseReport({ node, remark }) {
  const [summary, ...inactive] = remark.split(", ");
  const [, active, total] = summary.match(/^(\d+) of (\d+) backends active$/) ?? [];
  return total && {
    node,
    active: Number(active),
    total: Number(total),
    named: new Map(inactive.map((text) => text.split(" ", 2))),
  };
}

/** In the server's order: configured, then registered. */
function knownBackends({ backends = [], backend_prefix: prefix }, report) {
  const known = new Map();
  const add = (source) => (backend) => {
    if (known.size >= maxBackends || known.has(backend.endpoint)) return;
    known.set(backend.endpoint, { ...backend, source });
  };
  backends.map(parseBackend).filter(Boolean).forEach(add("configured"));
  const registered = registrations.get(prefix)?.backends
    ?? (prefix && report ? [...report.named.keys()].map((endpoint) => ({ endpoint })) : []);
  registered.forEach(add("registered"));
  return [...known.values()];
}

/**
 * Returns the `backends`, each with a `state`: active, draining, down, outside (of the allowed
 * networks) or unknown. Also the `report` that they come from, and how many have `failed`.
 * @param reports the nodes' health reports for the address
 */
export function assessBackends({ definition, holder }, reports) {
  const parsed = reports.map(parseReport).filter(Boolean);
  // Standbys check the backends too, so their view serves while there is no holder.
  const report = parsed.find(({ node }) => node === holder) ?? parsed[0];
  const known = knownBackends(definition, report);
  const named = report?.named ?? new Map();
  const unnamed = known.filter(({ endpoint }) => !named.has(endpoint));
  const drained = unnamed.filter(({ weight }) => weight === 0).length;
  const unexplained = report ? Math.max(0, report.total - report.active - named.size - drained) : 0;
  // The report names the first inactive backends, so those that it skipped are active.
  const lastNamed = known.findLastIndex(({ endpoint }) => named.has(endpoint));
  const undecided = known.slice(lastNamed + 1).filter(({ weight }) => weight !== 0).length;
  const unlisted = (report?.total ?? 0) - known.length;
  const stateOf = ({ endpoint, weight }, index) => {
    if (named.has(endpoint)) return named.get(endpoint);
    if (weight === 0) return "draining";
    if (!report || unlisted < 0) return "unknown";
    if (!unexplained || index < lastNamed) return "active";
    return unexplained >= undecided + unlisted ? "down" : "unknown";
  };
  return {
    report,
    backends: known.map((backend, index) => ({ ...backend, state: stateOf(backend, index) })),
    failed: unexplained + [...named.values()].filter((state) => state !== "draining").length,
  };
}
