// The table of nodes, and what an operator does to them: lead, drain, remove, add.

import { action, cell, draw, make } from "./draw.js";
import { note } from "./events.js";
import { erase, post } from "./live.js";
import { field, question } from "./question.js";
import { by, bytes, number } from "./text.js";

/** @param services the answer of /v1/addresses, which says who is drained */
export function showMembers(status, services) {
  const drained = new Map(services.nodes.map((one) => [one.node, one.drained]));
  draw(by("nodes").tBodies[0], status.nodes.map((node) => row(node, drained.get(node.id), status)));
  draw(by("remarks"), status.nodes.flatMap((node) =>
    node.remarks.map((text) => make("li", {}, `Node ${node.id} ${text}`))));
  by("add-node").onclick = () => add(Math.max(...status.nodes.map((node) => node.id)) + 1);
}

/** @param isDrained undefined where the cluster does not say: both ways are offered then */
function row(node, isDrained, status) {
  const { id, reachable } = node;
  const end = Math.max(...status.nodes.map((one) => one.commit_index));
  const role = node.standing === "voter" ? node.role.replace("_", "-") : node.standing;
  const figure = (name, text) => cell(name, reachable ? text : "–", "number");
  const canLead = reachable && node.standing === "voter" && id !== status.leader && !isDrained;
  return make(
    "tr", { "data-key": id, "data-role": node.role, "data-reachable": reachable ? "yes" : "no" },
    make("td", {}, `node ${id}`),
    make("td", {}, reachable ? role : "does not answer", isDrained && ", drained"),
    cell("clients", node.client),
    figure("behind", number(end - node.applied_index)),
    figure("keys", number(node.keys)),
    figure("disk", bytes(node.disk_bytes)),
    make(
      "td", {},
      canLead && action("Make leader", `Make leader: node ${id}`, () => lead(id)),
      isDrained !== true && action("Drain", `Drain node ${id}`, () => drain(id)),
      isDrained !== false && action("Undrain", `Undrain node ${id}`, () => undrain(id)),
      action("Remove", `Remove node ${id}`, () => remove(id))));
}

const lead = (id) => post("v1/cluster/leader/transfer", { to: id }).catch((error) => {
  // The address moves along, and takes the connection down. The new leader shows by itself.
  if (error.code) note(`Node ${id} did not become leader: ${error.message}`);
});

/** A drained leader's address may leave before its answer does. Asking twice does no harm. */
async function order(id, verb) {
  const send = () => post(`v1/cluster/members/${id}/${verb}`);
  await send().catch((error) => {
    if (error.code) throw error;
    return new Promise((resolve) => setTimeout(resolve, 500)).then(send);
  });
  note(`Node ${id} was ${verb}ed`);
}

const drain = (id) => question({
  title: `Drain node ${id}?`,
  text: "Leadership and addresses leave it, and none comes until it is undrained.",
  verb: "Drain",
  act: () => order(id, "drain"),
});

const undrain = (id) => question({
  title: `Undrain node ${id}?`,
  text: "It may lead and hold addresses again.",
  verb: "Undrain",
  act: () => order(id, "undrain"),
});

const remove = (id) => question({
  title: `Remove node ${id}?`,
  text: "It is no member afterwards, and fewer nodes may be left to fail. "
    + "For maintenance, drain it instead.",
  verb: "Remove",
  act: () => erase(`v1/cluster/members/${id}`),
});

const add = (next) => question({
  title: "Add a node",
  text: "Start it on an empty directory first. It copies the log, and votes once it has caught up.",
  verb: "Add",
  fields: [
    field("Its number", "id", { type: "number", min: 1, value: next }),
    field("Address for members", "peer", { placeholder: "10.0.0.4:7380" }),
    field("Address for clients", "client", { placeholder: "10.0.0.4:7379" }),
    // A page may ask no other server, so it cannot look this up as kvctl does.
    field("Its disk, as /v1/status at that address calls it", "disk", { placeholder: "d1f2e" }),
    field("A learner, which does not vote", "learner", { type: "checkbox", required: false }),
  ],
  act: (node) =>
    post("v1/cluster/members", { ...node, id: Number(node.id), learner: "learner" in node }),
});
