// One key in an editor that never overwrites what somebody else wrote meanwhile.

import { post } from "./live.js";
import { question } from "./question.js";
import { by, named, number, readable } from "./text.js";
import { versions } from "./versions.js";

/**
 * @param item as the API gave it; for a new key, only the `key` to begin with
 * @param changed is called after each attempt to write
 */
export function edit(item, changed) {
  const isNew = !item.version;
  by("editor-title").textContent = isNew ? "New key" : "Edit key";
  by("edit-key").value = readable(item, "key");
  by("edit-key").readOnly = !isNew;
  setValue(readable(item, "value"), item.value_b64 === undefined);
  by("edit-note").textContent = isNew ? "" : facts(item);
  by("edit-error").textContent = "";
  by("edit").onsubmit = (event) => {
    event.preventDefault();
    if (by("edit-value").readOnly) return;
    // A put without the lease would make the key stay for ever.
    change(item, "put", { value: by("edit-value").value, lease: item.lease })
      .catch((error) => { by("edit-error").textContent = error.message; })
      .finally(changed);
  };
  by("delete").hidden = isNew;
  by("delete").onclick = () => question({
    title: "Delete this key?",
    text: readable(item, "key"),
    verb: "Delete",
    act: () => change(item, "delete").finally(changed),
  });
  by("cancel").onclick = () => by("editor").close();
  offerHistory(item);
  by("editor").showModal();
  (isNew ? by("edit-key") : by("edit-value")).focus();
}

function setValue(text, isText = true) {
  by("edit-value").value = text;
  by("edit-value").readOnly = !isText;
  by("save").hidden = !isText;
  by("edit-value").focus();
}

const facts = (item) => [
  `Written ${item.version === 1 ? "once" : `${number(item.version)} times`},`,
  `last at revision ${number(item.mod_revision)}.`,
  item.lease && `It ends with lease ${item.lease}.`,
  item.value_b64 && "Its bytes are no text, so it is only shown.",
].filter(Boolean).join(" ");

/** Does a step of a transaction if the key still is as it was when the editor opened. */
async function change(item, step, members = {}) {
  const key = item.version ? named(item, "key") : { key: by("edit-key").value };
  const condition = item.version ? { mod_revision: item.mod_revision } : { version: 0 };
  const answer = await post("v1/txn", {
    compare: [{ ...key, relation: "equal", ...condition }],
    success: [{ [step]: { ...key, ...members } }],
  });
  if (!answer.succeeded) {
    throw new Error(item.version
      ? "Somebody changed this key since you opened it. Copy what you need, close, and open it again."
      : "There is such a key already.");
  }
  by("editor").close();
}

function offerHistory(item) {
  // A list of its own: rows that come late for the key before go nowhere.
  const list = by("versions").cloneNode();
  by("versions").replaceWith(list);
  const fold = by("past");
  fold.hidden = !item.version;
  fold.open = false;
  fold.ontoggle = async () => {
    if (!fold.open) return;
    fold.ontoggle = null;
    for await (const row of versions(item, setValue)) list.append(row);
  };
}
