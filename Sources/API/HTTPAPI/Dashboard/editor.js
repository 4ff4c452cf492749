// The key editor. It writes with compare-and-swap, so it never overwrites a concurrent change.

import { post } from "./api.js";
import { confirmAction } from "./dialog.js";
import { byId, setText } from "./dom.js";
import { bytesOf, copyField, displayField, forTextArea } from "./encoding.js";
import { capitalized, number } from "./format.js";
import { historyRows } from "./history.js";
import { canWrite } from "./permissions.js";
import { keyRange } from "./ranges.js";

// The value in the text area, as a result of `forTextArea`.
let shown;

/**
 * @param item from the API; for a new key, only the suggested `key`
 * @param onWrite called after each attempt to write
 */
export function edit(item, onWrite) {
  const isNew = !item.version;
  const isWritable = isNew || canWrite(keyRange(bytesOf(item, "key")));
  setText("editor-title", isNew ? "New key" : isWritable ? "Edit key" : "View key");
  byId("edit-key").value = displayField(item, "key");
  byId("edit-key").readOnly = !isNew;
  setValue(displayField(item, "value"), isWritable && item.value_b64 === undefined);
  setText("edit-note", isNew ? "" : describe(item, isWritable));
  setText("edit-error", "");
  byId("edit").onsubmit = (event) => {
    event.preventDefault();
    if (byId("edit-value").readOnly) return;
    // A put without the lease would detach the key from it.
    write(item, "put", { value: shown.toValue(byId("edit-value").value), lease: item.lease })
      .catch((error) => setText("edit-error", capitalized(error.message)))
      .finally(onWrite);
  };
  byId("delete").hidden = isNew || !isWritable;
  byId("delete").onclick = () => confirmAction({
    title: "Delete this key?",
    text: displayField(item, "key"),
    verb: "Delete",
    isDestructive: true,
    run: () => write(item, "delete").finally(onWrite),
  });
  byId("close").onclick = () => byId("editor").close();
  offerHistory(item, isWritable);
  byId("editor").showModal();
  (isNew ? byId("edit-key") : byId("edit-value")).focus();
}

function setValue(value, mayEdit = true) {
  shown = forTextArea(value);
  const isEditable = mayEdit && shown.toValue !== undefined;
  setText("edit-line-endings", shown.note);
  byId("edit-value").value = shown.text;
  byId("edit-value").readOnly = !isEditable;
  byId("save").hidden = !isEditable;
  byId("edit-value").focus();
}

const describe = (item, isWritable) => [
  `Version ${number(item.version)}, modified at revision ${number(item.mod_revision)}.`,
  item.lease && `Attached to lease ${item.lease}.`,
  item.value_b64 && "The value is not UTF-8 and cannot be edited here.",
  !isWritable && "You have read-only access.",
].filter(Boolean).join(" ");

async function write(item, operation, fields = {}) {
  const key = item.version ? copyField(item, "key") : { key: byId("edit-key").value };
  const condition = item.version ? { mod_revision: item.mod_revision } : { version: 0 };
  const { succeeded } = await post("v1/txn", {
    compare: [{ ...key, relation: "equal", ...condition }],
    success: [{ [operation]: { ...key, ...fields } }],
  });
  if (!succeeded) {
    throw new Error(item.version
      ? "The key was modified after you opened it. Copy your changes, then close and reopen it."
      : "The key already exists.");
  }
  byId("editor").close();
}

function offerHistory(item, isWritable) {
  // A new list, so that late rows of the previous key go to a detached element.
  const list = byId("versions").cloneNode();
  byId("versions").replaceWith(list);
  const details = byId("history");
  details.hidden = !item.version;
  details.open = false;
  details.ontoggle = async () => {
    if (!details.open) return;
    details.ontoggle = null;
    for await (const row of historyRows(item, isWritable && setValue)) list.append(row);
  };
}
