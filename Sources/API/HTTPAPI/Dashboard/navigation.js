// Shows one view at a time, chosen by the URL's fragment. Hidden views send no requests.

import { byId } from "./dom.js";

/**
 * @param views by name, each with optional `open`, `refresh` and `close`; the first is the default.
 *   `open` receives the fragment's rest, after the name and a slash
 * @returns `reopen` and `refresh`, which apply to the visible view
 */
export function navigate(views) {
  let current = {};
  const reopen = () => {
    const [requested, ...path] = location.hash.slice(1).split("/");
    const name = Object.hasOwn(views, requested) ? requested : Object.keys(views)[0];
    for (const link of byId("tabs").children) {
      const isCurrent = link.hash === `#${name}`;
      link.ariaCurrent = isCurrent ? "page" : null;
      byId(`${link.hash.slice(1)}-view`).hidden = !isCurrent;
    }
    current.close?.();
    current = views[name];
    current.open?.(path.join("/"));
  };
  addEventListener("hashchange", reopen);
  addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.target.closest("input, textarea, dialog")) return;
    event.preventDefault();
    if (current !== views.keys) {
      // Unlike assigning the hash, this lets the view open before the field is focused.
      history.pushState(null, "", "#keys");
      reopen();
    }
    byId("prefix").focus();
  });
  reopen();
  return { reopen, refresh: () => current.refresh?.() };
}
