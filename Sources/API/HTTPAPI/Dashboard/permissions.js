// What the current user may do. This only decides what the page offers; the server enforces it.

import { get } from "./api.js";
import { bytesOf } from "./encoding.js";
import { covers, intersect, keyRange, prefixRange, unbounded, union } from "./ranges.js";

export const allKeys = prefixRange("");

/** Until `isKnown`, which needs a quorum, nothing is offered. Without authentication, `isRoot`. */
export const user = { isKnown: false, name: null, isRoot: false, readable: [], writable: [] };

/** Returns whether anything changed. */
export async function loadPermissions() {
  const { enabled, user: name } = await get("v1/auth");
  const before = JSON.stringify(user);
  // The user root cannot lose its role, and for root the lists hold every user and role.
  const permissions = !enabled || name === "root" ? null : await permissionsOf(name);
  const ranges = (kind) => (permissions
    ? union(permissions.filter(({ access }) => access.includes(kind)).map(rangeOf))
    : [allKeys]);
  Object.assign(user, {
    isKnown: true,
    name: enabled ? name : null,
    isRoot: !permissions,
    readable: ranges("read"),
    writable: ranges("write"),
  });
  return JSON.stringify(user) !== before;
}

/** Null for the root role. */
async function permissionsOf(name) {
  const { users } = await get("v1/users");
  const granted = users.find((one) => one.name === name)?.roles ?? [];
  if (granted.includes("root")) return null;
  const { roles } = await get("v1/roles");
  return roles.filter((role) => granted.includes(role.name)).flatMap((role) => role.permissions);
}

function rangeOf(permission) {
  const [key, prefix, start, end] =
    ["key", "prefix", "start", "end"].map((name) => bytesOf(permission, name));
  if (key !== undefined) return keyRange(key);
  return prefix !== undefined ? prefixRange(prefix) : { start, end: end ?? unbounded };
}

export const canRead = (range) => covers(user.readable, range);

export const canWrite = (range) => covers(user.writable, range);

/** The editor writes with compare-and-swap, which also needs read permission. */
export const editableRanges = () => user.readable.flatMap((one) => intersect(user.writable, one));
