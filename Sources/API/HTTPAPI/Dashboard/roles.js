// The list of roles with their permissions, and the dialogs that change them.

import { get, post, remove } from "./api.js";
import { choice, confirmAction, field } from "./dialog.js";
import { action, badge, make } from "./dom.js";
import { bytesOf, display } from "./encoding.js";
import { plural } from "./format.js";
import { user } from "./permissions.js";

const path = (name) => `v1/roles/${encodeURIComponent(name)}`;

export async function readRoles(limit) {
  const { roles } = await get("v1/roles");
  const builtIn = user.isRoot ? ", besides the built-in root role, which permits everything" : "";
  return {
    rows: roles.slice(0, limit).map(row),
    summary: plural(roles.length, "role") + builtIn,
    more: roles.length > limit,
  };
}

function describe(permission) {
  const [key, prefix, start, end] =
    ["key", "prefix", "start", "end"].map((name) => bytesOf(permission, name));
  if (key !== undefined) return `key ${display(key)}`;
  if (prefix !== undefined) return prefix ? `prefix ${display(prefix)}` : "all keys";
  return `from ${display(start)}${end === undefined ? "" : ` up to ${display(end)}`}`;
}

const row = ({ name, permissions }) => make(
  "li", { "data-key": name },
  make(
    "div", {},
    make("strong", {}, name),
    make("ol", {}, permissions.map((permission) =>
      make("li", {}, badge(permission.access), make("code", {}, describe(permission))))),
    !permissions.length && make("small", {}, "no permissions")),
  user.isRoot && make(
    "div", { class: "actions" },
    action("Permit", `Permit keys to ${name}`, () => permit(name)),
    permissions.length > 0
      && action("Revoke", `Revoke permission from ${name}`, () => revoke(name, permissions)),
    action("Delete", `Delete role ${name}`, () => deleteRole(name))));

export const addRole = () => confirmAction({
  title: "Add a role",
  text: "A new role has no permissions.",
  verb: "Add",
  fields: [field("Name", "name")],
  run: (body) => post("v1/roles", body),
});

const permit = (name) => confirmAction({
  title: `Add a permission to ${name}`,
  verb: "Permit",
  fields: [
    field("Prefix or key", "keys", { placeholder: "shop/" }),
    choice("Applies to", "kind", [["prefix", "keys with this prefix"], ["key", "this key only"]]),
    choice("Access", "access", [["read"], ["readwrite"], ["write"]]),
  ],
  run: ({ keys, kind, access }) => post(`${path(name)}/permit`, { [kind]: keys, access }),
});

const revoke = (name, permissions) => confirmAction({
  title: `Revoke a permission from ${name}`,
  verb: "Revoke",
  isDestructive: true,
  fields: [choice("Permission", "index", permissions.map((permission, index) =>
    [index, `${permission.access}: ${describe(permission)}`]))],
  run: ({ index }) => post(`${path(name)}/forbid`, { ...permissions[index], access: undefined }),
});

const deleteRole = (name) => confirmAction({
  title: `Delete the role ${name}?`,
  text: "It is revoked from all users.",
  verb: "Delete",
  isDestructive: true,
  run: () => remove(path(name)),
});
