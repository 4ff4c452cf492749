// The dashboard: one page over the same API that everybody uses (docs/guides/DASHBOARD.md).

import { showAddresses } from "./addresses.js";
import { showCluster } from "./cluster.js";
import { showCoordination } from "./coordination.js";
import { noteHolders } from "./events.js";
import { showKeys } from "./keys.js";
import { ask, paced } from "./live.js";
import { showMembers } from "./members.js";
import { by } from "./text.js";

let status = null;
let services = { addresses: [], nodes: [] };

// Addresses have no events of their own: they are read when the cluster speaks.
const readServices = paced(async () => {
  try {
    const fresh = await ask("v1/addresses");
    noteHolders(services.addresses, fresh.addresses);
    services = fresh;
    by("addresses-error").textContent = "";
    showMembers(status, services);
    showAddresses(status, services);
  } catch (error) {
    by("addresses-error").textContent = `This may be out of date: ${error.message}`;
  }
});

const readCoordination = showCoordination();
const logEnd = ({ nodes }) => Math.max(...nodes.map((node) => node.commit_index));

showCluster((fresh) => {
  if (status && logEnd(fresh) !== logEnd(status)) readCoordination();
  status = fresh;
  showMembers(status, services);
  readServices();
});
showKeys();
