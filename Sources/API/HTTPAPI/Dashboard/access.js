// The Access view: users and roles. The server lists only their own to users without the root role.

import { byId } from "./dom.js";
import { pagedList } from "./list.js";
import { user } from "./permissions.js";
import { addRole, readRoles } from "./roles.js";
import { addUser, readUsers } from "./users.js";

export function accessView() {
  const lists = [pagedList(byId("users"), readUsers), pagedList(byId("roles"), readRoles)];
  byId("add-user").onclick = addUser;
  byId("add-role").onclick = addRole;
  return {
    open() {
      byId("auth-disabled").hidden = !user.isKnown || user.name !== null;
      for (const control of [byId("add-user"), byId("add-role"), byId("user-name")]) {
        control.hidden = !user.isRoot;
      }
      for (const refresh of lists) refresh.now();
    },
    refresh: () => lists.forEach((refresh) => refresh()),
  };
}
