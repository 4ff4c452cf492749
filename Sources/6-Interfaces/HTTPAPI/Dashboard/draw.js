// Parts of the page are made anew from each answer, and laid over what stands there.

/** An element. Attributes and children that are false are left out; text is never markup. */
export function make(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (value !== false) made.setAttribute(key, value);
  }
  made.append(...children.flat().filter(Boolean));
  return made;
}

export const button = (attributes, onclick, ...children) =>
  Object.assign(make("button", { type: "button", ...attributes }, ...children), { onclick });

/** A button among many of the same word: its label says to what it applies. */
export const action = (word, label, onclick) =>
  button({ "aria-label": label, "data-key": word }, onclick, word);

/** The two ends of a line in a list. */
export const pair = (name, value) => [
  make("span", { class: "name" }, name), make("span", { class: "value" }, value.slice(0, 200)),
];

/** A cell that can name itself where a narrow screen has no room for the table's head. */
export const cell = (name, text, kind = false) =>
  make("td", { "data-name": name, class: kind }, text);

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ""}`;

/**
 * Makes `parent` show `children`. What has the same name and `data-key` as before stays the same
 * element, so that the focus neither gets lost nor comes to lie on another row's button.
 */
export function draw(parent, children) {
  const present = new Map();
  for (const old of parent.childNodes) {
    if (!present.has(identity(old))) present.set(identity(old), []);
    present.get(identity(old)).push(old);
  }
  const shown = children.filter(Boolean).map((child) => {
    const old = present.get(identity(child))?.shift();
    return old ? renew(old, child) : child;
  });
  for (const old of [...present.values()].flat()) old.remove();
  shown.forEach((child, place) => {
    const there = parent.childNodes[place] ?? null;
    if (there !== child) parent.insertBefore(child, there);
  });
}

function renew(old, fresh) {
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
  draw(old, [...fresh.childNodes]);
  return old;
}
