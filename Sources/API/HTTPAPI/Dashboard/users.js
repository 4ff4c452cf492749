// The list of users, and the dialogs that change them.

import { get, post, remove } from "./api.js";
import { choice, confirmAction, field } from "./dialog.js";
import { action, badge, byId, make } from "./dom.js";
import { plural } from "./format.js";
import { user } from "./permissions.js";

const path = (name) => `v1/users/${encodeURIComponent(name)}`;

export async function readUsers(limit) {
  const { users } = await get("v1/users");
  const matches = users.filter(({ name }) => name.includes(byId("user-name").value));
  return {
    rows: matches.slice(0, limit).map(row),
    summary: user.isRoot ? plural(matches.length, "user") : "Only root can see other users.",
    more: matches.length > limit,
  };
}

function row({ name, password, roles }) {
  // The server prevents a lockout: while authentication is enabled, root and its role must stay.
  const isProtected = name === "root" && user.name !== null;
  const revocable = roles.filter((role) => !isProtected || role !== "root");
  return make(
    "li", { "data-key": name },
    make(
      "div", {},
      make("strong", {}, name),
      !password && make("small", {}, "client certificate only"),
      make("div", {}, roles.map((role) => badge(role, role === "root" && "accent"))),
      !roles.length && make("small", {}, "no roles")),
    user.isRoot && make(
      "div", { class: "actions" },
      !isProtected && action("Grant role", `Grant role to ${name}`, () => grant(name, roles)),
      revocable.length > 0
        && action("Revoke role", `Revoke role from ${name}`, () => revoke(name, revocable)),
      action("Set password", `Set password of ${name}`, () => setPassword(name)),
      !isProtected && action("Delete", `Delete user ${name}`, () => deleteUser(name))));
}

const passwordFields = (required) => ["Password", "Repeat the password"].map((label, index) =>
  field(label, index ? "repeated" : "password", {
    type: "password", autocomplete: "new-password", required,
  }));

function checkedPassword({ password, repeated }) {
  if (password !== repeated) throw new Error("The passwords do not match.");
  return password || undefined;
}

export const addUser = () => confirmAction({
  title: "Add a user",
  text: "Without a password, the user can authenticate only with a client certificate.",
  verb: "Add",
  fields: [field("Name", "name"), ...passwordFields(false)],
  run: async (values) => post("v1/users", { name: values.name, password: checkedPassword(values) }),
});

const setPassword = (name) => confirmAction({
  title: `Set the password of ${name}`,
  text: "The user's tokens become invalid.",
  verb: "Set password",
  fields: passwordFields(""),
  run: async (values) => post(`${path(name)}/password`, { password: checkedPassword(values) }),
});

async function grant(name, granted) {
  const roles = await get("v1/roles").then((all) => all.roles.map((one) => one.name), () => []);
  // root comes last, so that it is not preselected.
  const options = [...roles.filter((role) => role !== "root"), "root"]
    .filter((role) => !granted.includes(role));
  confirmAction({
    title: `Grant a role to ${name}`,
    verb: "Grant",
    fields: [choice("Role", "role", options.map((role) => [role]))],
    run: (body) => post(`${path(name)}/grant`, body),
  });
}

const revoke = (name, roles) => confirmAction({
  title: `Revoke a role from ${name}`,
  verb: "Revoke",
  isDestructive: true,
  fields: [choice("Role", "role", roles.map((role) => [role]))],
  run: (body) => post(`${path(name)}/revoke`, body),
});

const deleteUser = (name) => confirmAction({
  title: `Delete the user ${name}?`,
  text: "Clients that authenticate as this user lose access immediately.",
  verb: "Delete",
  isDestructive: true,
  run: () => remove(path(name)),
});
