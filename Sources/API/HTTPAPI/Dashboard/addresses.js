// The table of service addresses.

import { post } from "./api.js";
import { isBalancer } from "./backends.js";
import { choice, confirmAction } from "./dialog.js";
import { action, actionsCell, badge, byId, cell, make, render } from "./dom.js";
import { plural, timestamp } from "./format.js";
import { serviceHealth } from "./health.js";
import { user } from "./permissions.js";
import { isWitness } from "./state.js";

const PIN_LABELS = { unconfirmed: "pin not confirmed", unpinning: "being unpinned" };

export function showAddresses(state) {
  const addresses = state.services?.addresses ?? [];
  byId("services").hidden = !addresses.length;
  render(byId("addresses").tBodies[0], addresses.map((service) => row(service, state)));
}

function row(service, { status, services, servicesError, isStale }) {
  const { address, holder, nodes, definition = {}, condition: { standbys } } = service;
  const { level, label, reports } = serviceHealth(service, services);
  const isOutdated = isStale || Boolean(servicesError) && !service.without_quorum;
  const targets = status.nodes.map((node) => node.id)
    .filter((id) => id !== holder && !isWitness(id) && (!nodes.length || nodes.includes(id)));
  return make(
    "tr", { "data-key": address, "data-stale": isOutdated && "" },
    make(
      "td", { class: "title" }, make("strong", {}, service.name),
      make("small", {}, [address, ...definition.group ?? []].join(", ")),
      definition.unit && make("small", {}, definition.unit)),
    cell("Status", isOutdated ? badge(`Was ${label.toLowerCase()}`) : badge(label, level)),
    cell(
      "Holder", holder ? `node ${holder}` : "none",
      service.pin && make("small", {}, `${PIN_LABELS[service.pin] ?? "pinned"}: no failover`),
      service.without_quorum && make("small", {}, "without a quorum"),
      holder && make("small", {}, `since ${timestamp(service.since_ms)}`)),
    cell("Policy", service.policy),
    cell(
      "Tolerates", plural(service.may_fail, "failure"),
      standbys.length > 0 && make("small", {}, `standby: ${standbys.join(", ")}`)),
    make(
      "td", { "data-name": "Health check", class: "wide" },
      service.check ?? (isBalancer(service) ? "any active backend" : "none"),
      ...(definition.extra_checks ?? []).map((check) => make("div", {}, check)), failures(reports)),
    actionsCell(user.isRoot && !service.pin && targets.length > 0
      && action("Move", `Move ${address}`, () => move(service, targets, services))));
}

/** Nodes usually fail for the same reason, which is shown once. */
function failures(reports) {
  const failing = reports.filter(({ state }) => state !== "healthy");
  const reason = ({ remark, output }) => (output ? `${remark}: ${output}` : remark);
  return [...new Set(failing.map(reason))].map((remark) => {
    const ids = failing.filter((one) => reason(one) === remark).map(({ node }) => node);
    return make("small", {}, `${ids.length > 1 ? "nodes" : "node"} ${ids.join(", ")}: ${remark}`);
  });
}

function move(service, targets, services) {
  const { address } = service;
  const options = targets.map((id) => {
    const node = services.nodes.find((one) => one.node === id);
    const health = node?.health.find((one) => one.address === address);
    return [id, `node ${id} (${node?.drained ? "drained" : health?.state ?? "not eligible"})`];
  });
  confirmAction({
    title: `Move ${address}`,
    text: "The address moves as soon as the node can hold it. Open connections to it "
      + `${isBalancer(service) ? "usually continue" : "will break"}.`,
    verb: "Move",
    fields: [choice("Target node", "to", options)],
    run: ({ to }) => post(`v1/addresses/${address}/move`, { to: Number(to) }),
  });
}
