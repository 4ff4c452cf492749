// The key editor. It writes with compare-and-swap, so it never overwrites a concurrent change.

import { post } from "./api.js";
import { confirmAction } from "./dialog.js";
import { byId, setText } from "./dom.js";
import { bytesOf, copyField, displayField, forTextArea } from "./encoding.js";
import { capitalized, number } from "./format.js";
import { changedValue, keyLink, offerHistory } from "./history.js";
import { canWrite } from "./permissions.js";
import { keyRange } from "./ranges.js";

// The value in the text area, as a result of `forTextArea`.
let shown;

/**
 * @param item from the API; for a key that does not exist, only its `key_b64`; for a new key, only
 *   the `suggestion` for its name
 * @param onWrite called after each attempt to write
 */
export function edit(item, onWrite) {
  const key = bytesOf(item, "key");
  const isNew = key === undefined;
  const isWritable = isNew || canWrite(keyRange(key));
  setText("editor-title", isNew ? "New key" : isWritable ? "Edit key" : "View key");
  byId("edit-key").value = isNew ? item.suggestion : displayField(item, "key");
  byId("edit-key").readOnly = !isNew;
  setValue(displayField(item, "value"), isWritable && item.value_b64 === undefined);
  setText("edit-note", isNew ? "" : describe(item, isWritable));
  setText("edit-error", "");
  byId("edit").onsubmit = (event) => {
    event.preventDefault();
    if (!byId("edit-value").readOnly) save(item, onWrite);
  };
  byId("delete").hidden = !item.version || !isWritable;
  byId("delete").onclick = () => confirmAction({
    title: "Delete this key?",
    text: displayField(item, "key"),
    verb: "Delete",
    isDestructive: true,
    run: () => write(item, "delete").finally(onWrite),
  });
  byId("close").onclick = () => byId("editor").close();
  byId("history").hidden = isNew;
  if (!isNew) offerHistory(byId("history"), keyRange(key), changedValue(isWritable && setValue));
  showLink(isNew ? "#keys" : keyLink(key));
  byId("editor").showModal();
  (isNew ? byId("edit-key") : byId("edit-value")).focus();
}

/** Keeps the key's link in the address bar while the editor is open. */
function showLink(link) {
  Object.assign(byId("edit-link"), { href: link, hidden: link === "#keys" });
  history.replaceState(null, "", link);
  byId("editor").onclose = () => {
    if (!byId("editor").open && location.hash === link) history.replaceState(null, "", "#keys");
  };
}

function save(item, onWrite) {
  const value = shown.toValue(byId("edit-value").value);
  // A put without the lease would detach the key from it.
  const run = () => write(item, "put", { value, lease: item.lease }).finally(onWrite);
  // Numbers and words such as `true` do not count, because they are usually plain text.
  const wasJSON = /^\s*[{[]/.test(item.value ?? "") && !jsonError(item.value);
  const problem = wasJSON && jsonError(value);
  if (!problem) return run().catch((error) => setText("edit-error", capitalized(error.message)));
  confirmAction({
    title: "Save invalid JSON?",
    text: `The current value is valid JSON, but yours is not: ${problem}`,
    verb: "Save anyway",
    isDestructive: true,
    run,
  });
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
  item.version
    ? `Version ${number(item.version)}, modified at revision ${number(item.mod_revision)}.`
    : "This key does not exist.",
  item.lease && `Attached to lease ${item.lease}.`,
  item.value_b64 && "The value is not UTF-8 and cannot be edited here.",
  !isWritable && "You have read-only access.",
].filter(Boolean).join(" ");

async function write(item, operation, fields = {}) {
  const key = "suggestion" in item ? { key: byId("edit-key").value } : copyField(item, "key");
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

/** Why `text` is not JSON, or undefined if it is. */
function jsonError(text) {
  try {
    JSON.parse(text);
  } catch (error) {
    return error.message;
  }
}
