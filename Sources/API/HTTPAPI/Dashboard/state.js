// The cluster's state as last reported, kept current from the status stream.

import { get } from "./api.js";
import { subscribe } from "./stream.js";
import { throttled } from "./throttle.js";

// A normal failover is over sooner, and should not make the whole page flicker.
const staleDelay = 1000;

export const state = {
  /** The latest GET /v1/cluster. */
  status: null,
  /** The latest status that had a leader, and when it arrived. */
  confirmed: null,
  confirmedAt: null,
  /** By node ID, the node's last report while it was reachable. */
  lastReports: new Map(),
  /** The latest GET /v1/addresses, and why it could not be refreshed. */
  services: null,
  servicesError: null,
  /** The claims of GET /v1/vip/history. */
  claims: [],
  isConnected: false,
  isStale: false,
};

export const commitIndex = (status) => Math.max(...status.nodes.map((node) => node.commit_index));

/** An unreachable node does not say so, but its last report does. */
export const isWitness = (id) => state.lastReports.get(id)?.witness === true;

export function trackCluster(onChange) {
  let staleTimer = null;
  const publish = () => {
    if (state.isConnected && state.status.leader) {
      clearTimeout(staleTimer);
      [staleTimer, state.isStale] = [null, false];
    } else {
      staleTimer ??= setTimeout(() => {
        state.isStale = true;
        onChange();
      }, staleDelay);
    }
    onChange();
  };
  // Addresses have no stream, and their health changes without a log entry: poll with each status.
  const refreshServices = throttled(async () => {
    await get("v1/addresses").then(
      (services) => Object.assign(state, { services, servicesError: null }),
      async (error) => {
        // Without a leader, this node still knows who holds the addresses that need no quorum.
        const local = await get("v1/status/addresses").catch(() => null);
        const held = local?.addresses.filter((one) => one.without_quorum) ?? [];
        const others = (state.services ?? local)?.addresses
          .filter(({ address }) => !held.some((one) => one.address === address))
          .map((one) => ({ ...one, without_quorum: false }));
        if (state.services || held.length) {
          state.services = { nodes: [], ...state.services, addresses: [...held, ...others] };
        }
        state.servicesError = error.message;
      });
    publish();
  });
  const refreshClaims = throttled(async () => {
    state.claims = (await get("v1/vip/history").catch(() => state)).claims;
    publish();
  });
  subscribe(() => "v1/cluster", (status) => {
    // During an upgrade the VIP can move to an older node, whose status needs its own dashboard.
    if (!status.health) return location.reload();
    const isNewTerm = status.term !== state.status?.term || status.leader !== state.status.leader;
    record(status);
    publish();
    (isNewTerm && status.leader ? refreshServices.now : refreshServices)();
    const claim = state.claims.at(-1);
    if (status.vip && (claim?.term !== status.term || !claim.held_ms)) refreshClaims();
  }, () => {
    state.isConnected = false;
    publish();
  });
}

function record(status) {
  Object.assign(state, { status, isConnected: true });
  if (status.leader) Object.assign(state, { confirmed: status, confirmedAt: Date.now() });
  for (const node of status.nodes) {
    if (node.reachable) state.lastReports.set(node.id, node);
  }
}
