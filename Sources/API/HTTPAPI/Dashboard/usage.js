// Who uses the cluster: the largest prefixes, the quotas, and this node's busiest clients.

import { get } from "./api.js";
import { byId, make } from "./dom.js";
import { displayField } from "./encoding.js";
import { number, plural, size } from "./format.js";
import { pagedList } from "./list.js";

const maxRows = 1000;

const card = (title, ...lines) => make(
  "li", { "data-key": title },
  make("div", {}, make("strong", {}, title), lines.map((line) => make("small", {}, line))));

async function readPrefixes(limit) {
  const prefix = byId("usage-prefix").value;
  const { prefixes, total, approximate } =
    await get(`v1/usage?prefix=${encodeURIComponent(prefix)}&limit=${Math.min(limit, maxRows)}`);
  const describe = (row) =>
    `${plural(row.keys, "key")}, ${size(row.bytes)}, and ${size(row.history_bytes)} of history`;
  return {
    rows: prefixes.map((row) =>
      card(row.prefix === prefix ? `${prefix}(no further /)` : displayField(row, "prefix"), describe(row))),
    summary: describe(total) + (approximate ? ". The figures below may be too low." : ""),
    more: prefixes.length === limit,
  };
}

async function readQuotas(limit) {
  const { quotas } = await get("v1/quotas");
  const row = (quota) => card(
    displayField(quota, "prefix") || "(all keys)",
    size(quota.used_size) + (quota.size === undefined ? "" : ` of ${size(quota.size)}`),
    plural(quota.used_keys, "key") + (quota.keys === undefined ? "" : ` of ${number(quota.keys)}`),
    quota.warn_only ? "Only warns" : "Rejects writes beyond that");
  return {
    rows: quotas.slice(0, limit).map(row),
    summary: plural(quotas.length, "quota"),
    more: quotas.length > limit,
  };
}

async function readClients(limit) {
  const { clients } = await get(`v1/usage/clients?limit=${Math.min(limit, maxRows)}`);
  const row = (client) => card(
    client.user === undefined ? `address ${client.address}` : `user ${client.user}`,
    `${plural(client.recent_requests, "request")}, ${number(client.recent_rejections)} rejected`,
    `${plural(client.connections, "connection")}, ${number(client.watches)} watching, ` +
      `${size(client.buffered_bytes)} buffered`);
  return {
    rows: clients.map(row),
    summary: "Requests are those of the last 30 to 60 seconds",
    more: clients.length === limit,
  };
}

export function usageView() {
  const storage = pagedList(byId("usage-prefixes"), readPrefixes);
  const live = [
    pagedList(byId("usage-quotas"), readQuotas), pagedList(byId("usage-clients"), readClients),
  ];
  // Prefixes take a scan of all keys, so they are not refreshed with every change.
  return {
    open: () => [storage, ...live].forEach((list) => list.now()),
    refresh: () => live.forEach((list) => list()),
  };
}
