// Builds elements and patches them into the page.

export const byId = (id) => document.getElementById(id);

function fill(element, attributes, children) {
  for (const [key, value] of Object.entries(attributes)) {
    if (value !== false) element.setAttribute(key, value);
  }
  element.append(...children.flat().filter(Boolean));
  return element;
}

/** Omits attributes and children that are false. Strings become text, never markup. */
export const make = (name, attributes = {}, ...children) =>
  fill(document.createElement(name), attributes, children);

export const makeSVG = (name, attributes = {}, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);

export const button = (attributes, onclick, ...children) =>
  Object.assign(make("button", { type: "button", ...attributes }, ...children), { onclick });

/** A button that changes the cluster. Rows repeat the text, so `label` names the target. */
export const action = (text, label, onclick) =>
  button({ class: "action", "aria-label": label, "data-key": text }, onclick, text);

export const keyAndValue = (name, value) => [
  make("span", { class: "name" }, name), make("span", { class: "value" }, value.slice(0, 200)),
];

/** Carries its column's name, because narrow screens hide the table header. */
export const cell = (name, ...children) => make("td", { "data-name": name }, ...children);

export const actionsCell = (...buttons) => make("td", { class: "actions" }, ...buttons);

/** @param level "good", "warn", "bad", "accent", or false for neutral */
export const badge = (text, level = false) =>
  make("span", { class: "badge", "data-level": level }, text);

export const setText = (id, text) => render(byId(id), [text && new Text(text)]);

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ""}`;

/**
 * Makes `parent` show `children`. Elements with an unchanged tag and `data-key` are reused, so that
 * the focus is neither lost nor moved to another row's button.
 */
export function render(parent, children) {
  const present = new Map();
  for (const old of parent.childNodes) {
    if (!present.has(identity(old))) present.set(identity(old), []);
    present.get(identity(old)).push(old);
  }
  const shown = children.filter(Boolean).map((child) => {
    const old = present.get(identity(child))?.shift();
    return old ? patch(old, child) : child;
  });
  for (const old of [...present.values()].flat()) old.remove();
  shown.forEach((child, index) => {
    const current = parent.childNodes[index] ?? null;
    if (current !== child) parent.insertBefore(child, current);
  });
}

function patch(old, fresh) {
  if (old instanceof Text) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return old;
  }
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  old.onclick = fresh.onclick;
  render(old, [...fresh.childNodes]);
  return old;
}
