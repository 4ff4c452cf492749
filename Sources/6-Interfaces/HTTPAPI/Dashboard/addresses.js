// Addresses for services: who holds each, who cannot and why, and moving one.

import { action, cell, draw, make } from "./draw.js";
import { post } from "./live.js";
import { question } from "./question.js";
import { by, moment, number } from "./text.js";

export function showAddresses(status, services) {
  by("services").hidden = !services.addresses.length;
  draw(by("addresses").tBodies[0], services.addresses.map((line) => row(line, status, services)));
  draw(by("obstacles"), services.nodes.flatMap(({ node, health }) => health
    .filter(({ state }) => state !== "healthy")
    .map(({ address, state, remark }) => {
      const verb = state === "failing" ? "fails the check of" : "cannot hold";
      return make("li", {}, `Node ${node} ${verb} ${address}: ${remark}`);
    })));
}

function row(line, status, services) {
  const others = status.nodes.map((node) => node.id)
    .filter((id) => id !== line.holder && (!line.nodes.length || line.nodes.includes(id)));
  return make(
    "tr", { "data-key": line.address, "data-reachable": line.holder ? "yes" : "no" },
    make("td", {}, line.address),
    make("td", {}, `${line.name} (${line.policy})`),
    cell("holder", [line.holder ? `node ${line.holder}` : "nobody", line.moving && ", moving"]),
    cell("since", line.holder ? moment(line.since_ms) : "–"),
    cell("may fail", number(line.may_fail), "number"),
    make("td", {}, others.length > 0
      && action("Move", `Move ${line.address}`, () => move(line.address, others, services))));
}

function move(address, others, services) {
  const options = others.map((id) => {
    const node = services.nodes.find((one) => one.node === id);
    const health = node?.health.find((one) => one.address === address);
    const state = node?.drained ? "drained" : health?.state ?? "has not offered itself";
    return make("option", { value: id }, `node ${id}: ${state}`);
  });
  question({
    title: `Move ${address}`,
    text: "The node gets it as soon as it can hold it. Connections to the address break then.",
    verb: "Move",
    fields: [make("label", {}, "To", make("select", { name: "to" }, options))],
    act: ({ to }) => post(`v1/addresses/${address}/move`, { to: Number(to) }),
  });
}
