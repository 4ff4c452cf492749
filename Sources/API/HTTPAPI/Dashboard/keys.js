// The Keys view: the search field, which selects what the tree and the change feed show.

import { get } from "./api.js";
import { stopWatching, watchChanges } from "./changes.js";
import { byId, setText } from "./dom.js";
import { edit } from "./editor.js";
import { display, encode, percentDecode } from "./encoding.js";
import { changedKey, keyLink, offerHistory } from "./history.js";
import { allKeys, canRead, editableRanges, user } from "./permissions.js";
import { intersect, keyRange, prefixRange, rangeQuery } from "./ranges.js";
import { refreshTree, showTree } from "./tree.js";

const typingDelay = 150;

export function keysView() {
  let timer;
  byId("prefix").oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(search, typingDelay);
  };
  byId("search").onsubmit = (event) => {
    event.preventDefault();
    search();
  };
  byId("new-key").onclick = () => edit({ suggestion: suggestedKey() }, refreshTree.now);
  return {
    open(path) {
      search();
      openLink(percentDecode(path));
    },
    refresh: refreshTree,
    close() {
      clearTimeout(timer);
      stopWatching();
    },
  };
}

function search() {
  const prefix = encode(byId("prefix").value);
  byId("new-key").hidden = !editableRanges().length;
  setText("key-scope", !user.isKnown || canRead(allKeys) ? "" : user.readable.length
    ? "Only keys that your roles can read are shown." : "Your roles cannot read any keys.");
  showTree(prefix);
  const readable = intersect(user.readable, prefixRange(prefix));
  watchChanges(readable, refreshTree);
  byId("earlier").hidden = !readable.length;
  offerHistory(byId("earlier"), prefixRange(prefix), changedKey);
}

/** Opens the editor for the key in the URL. A deleted key opens too, for its history. */
async function openLink(key) {
  setText("link-error", "");
  // The view is also reopened when permissions change, which must not discard an edit.
  const isOpen = () => byId("editor").open && byId("edit-link").hash === keyLink(key);
  if (!key || !user.isKnown || isOpen()) return;
  const { hash } = location;
  try {
    if (!canRead(keyRange(key))) throw new Error("your roles cannot read it");
    const { items } = await get(`v1/kv?${rangeQuery(keyRange(key))}`);
    if (location.hash !== hash || isOpen()) return;
    edit(items[0] ?? { key_b64: btoa(key) }, refreshTree.now);
  } catch (error) {
    setText("link-error", `Cannot open ${display(key)}: ${error.message}`);
  }
}

/** Starts a new key where the user may write it. */
function suggestedKey() {
  const ranges = editableRanges();
  const [searched] = intersect(ranges, prefixRange(encode(byId("prefix").value)));
  return display((searched ?? ranges[0]).start);
}
