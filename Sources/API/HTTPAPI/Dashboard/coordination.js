// The Coordination view: locks, leases and web sessions, as far as the user may read them.

import { byId } from "./dom.js";
import { readLeases } from "./leases.js";
import { pagedList } from "./list.js";
import { readLocks } from "./locks.js";
import { allKeys, canRead } from "./permissions.js";
import { readSessions } from "./websessions.js";

export function coordinationView() {
  const lists = [
    pagedList(byId("locks"), readLocks),
    pagedList(byId("leases"), readLeases),
    pagedList(byId("sessions"), readSessions),
  ];
  return {
    open() {
      byId("leases").hidden = !canRead(allKeys);
      for (const refresh of lists) refresh.now();
    },
    refresh: () => lists.forEach((refresh) => refresh()),
  };
}
