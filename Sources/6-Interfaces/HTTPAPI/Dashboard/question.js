// Asks before something is changed, and stays open with the cluster's own words if it refuses.

import { make } from "./draw.js";
import { by } from "./text.js";

export const field = (label, name, attributes = {}) =>
  make("label", {}, label, make("input", {
    name, required: "", autocomplete: "off", autocapitalize: "off", spellcheck: "false",
    ...attributes,
  }));

/** @param act gets the values of `fields` by their names */
export function question({ title, text, verb, fields = [], act }) {
  const form = by("question-form");
  let isBusy = false;
  const submit = async (event) => {
    event.preventDefault();
    if (isBusy) return;
    isBusy = true;
    by("question-error").textContent = "";
    by("yes").textContent = `${verb} …`;
    const error = await act(Object.fromEntries(new FormData(form))).then(() => null, (why) => why);
    isBusy = false;
    // Another question may be open by now.
    if (form.onsubmit !== submit) return;
    by("yes").textContent = verb;
    if (error) by("question-error").textContent = error.message;
    else by("question").close();
  };
  form.onsubmit = submit;
  by("question-title").textContent = title;
  by("question-text").textContent = text;
  by("question-fields").replaceChildren(...fields);
  by("question-error").textContent = "";
  by("yes").textContent = verb;
  by("no").onclick = () => by("question").close();
  by("question").showModal();
  // An Enter too many must remove nothing.
  if (!fields.length) by("no").focus();
}
