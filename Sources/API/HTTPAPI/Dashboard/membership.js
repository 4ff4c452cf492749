// The dialogs that change a node's part in the cluster.

import { get, post, remove } from "./api.js";
import { confirmAction, field } from "./dialog.js";

const pollInterval = 500;
const maxPolls = 10;
const pause = () => new Promise((resolve) => setTimeout(resolve, pollInterval));

/** For idempotent requests that move the VIP, which can cut the connection before the response. */
const postAcrossFailover = (path, body) => post(path, body).catch(async (error) => {
  if (error.code) throw error;
  await pause();
  return post(path, body);
});

/** At the VIP, the response precedes the election and has only the old term. */
async function transferTo(id) {
  const response = await postAcrossFailover("v1/cluster/leader/transfer", { to: id });
  if (response.leader) return;
  for (let poll = 0; poll < maxPolls; poll++) {
    await pause();
    const { leader, term } = await get("v1/cluster/leader").catch(() => ({}));
    if (leader === id && term > response.term) return;
  }
  throw new Error(`node ${id} has not become the leader`);
}

export const transferLeadership = (id) => confirmAction({
  title: `Make node ${id} the leader?`,
  text: "Writes pause briefly. The virtual IP moves with the leader, which closes its connections.",
  verb: "Transfer",
  run: () => transferTo(id),
});

export function drain(id, health) {
  const obstacle = health.must_not_stop.find(({ node }) => node === id);
  return confirmAction({
    title: `Drain node ${id}?`,
    text: "Leadership and addresses move to other nodes until you undrain it."
      + (obstacle ? ` Do not stop it yet: ${obstacle.reason}.` : ""),
    verb: "Drain",
    run: () => postAcrossFailover(`v1/cluster/members/${id}/drain`),
  });
}

export const undrain = (id) => confirmAction({
  title: `Undrain node ${id}?`,
  text: "It can become the leader and hold addresses again.",
  verb: "Undrain",
  run: () => postAcrossFailover(`v1/cluster/members/${id}/undrain`),
});

export const removeNode = (id) => confirmAction({
  title: `Remove node ${id}?`,
  text: "The cluster may tolerate fewer failures afterwards. For maintenance, drain it instead.",
  verb: "Remove",
  isDestructive: true,
  run: () => remove(`v1/cluster/members/${id}`),
});

export const addNode = (nextId) => confirmAction({
  title: "Add a node",
  text: "First start the node with an empty data directory. If it has no certificate from this "
    + "cluster and TLS is in use, join it with a token from kvctl member token instead.",
  verb: "Add",
  fields: [
    field("Node ID", "id", { type: "number", min: 1, value: nextId }),
    field("Peer address", "peer", { placeholder: "10.0.0.4:7380" }),
    field("Client address", "client", { placeholder: "10.0.0.4:7379" }),
    // The Content-Security-Policy forbids looking this up on the new node, as kvctl does.
    field("Disk ID, from the node's /v1/status", "disk", { placeholder: "d1f2e" }),
    field("Add as a learner (non-voting)", "learner", { type: "checkbox", required: false }),
  ],
  run: (node) =>
    post("v1/cluster/members", { ...node, id: Number(node.id), learner: "learner" in node }),
});
