// Confirms a change, and stays open with the server's error if it is rejected.

import { byId, make, setText } from "./dom.js";
import { capitalized } from "./format.js";

export const field = (label, name, attributes = {}) =>
  make("label", {}, label, make("input", {
    name, required: "", autocomplete: "off", autocapitalize: "off", spellcheck: "false",
    ...attributes,
  }));

/** @param options pairs of value and text */
export const choice = (label, name, options) => make("label", {}, label, make(
  "select", { name }, options.map(([value, text = value]) => make("option", { value }, text))));

/** @param run receives the values of `fields` by name */
export function confirmAction({ title, text = "", verb, fields = [], isDestructive = false, run }) {
  const form = byId("dialog-form");
  let isRunning = false;
  const submit = async (event) => {
    event.preventDefault();
    if (isRunning) return;
    isRunning = true;
    setText("dialog-error", "");
    setText("confirm", `${verb}…`);
    const error = await run(Object.fromEntries(new FormData(form))).then(() => null, (why) => why);
    isRunning = false;
    // The dialog may have been reopened for another action.
    if (form.onsubmit !== submit) return;
    setText("confirm", verb);
    if (error) return setText("dialog-error", capitalized(error.message));
    byId("dialog").close();
    // A password must not linger in the page.
    form.reset();
  };
  form.onsubmit = submit;
  setText("dialog-title", title);
  setText("dialog-text", text);
  byId("dialog-fields").replaceChildren(...fields);
  setText("dialog-error", "");
  setText("confirm", verb);
  byId("confirm").className = isDestructive ? "danger" : "primary";
  byId("dismiss").onclick = () => byId("dialog").close();
  byId("dialog").showModal();
  // A stray Enter must not confirm.
  if (!fields.length) byId("dismiss").focus();
}
