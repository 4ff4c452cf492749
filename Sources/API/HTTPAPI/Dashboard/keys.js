// The Keys view: the search field, which selects what the tree and the change feed show.

import { stopWatching, watchChanges } from "./changes.js";
import { byId, setText } from "./dom.js";
import { edit } from "./editor.js";
import { display, encode } from "./encoding.js";
import { allKeys, canRead, editableRanges, user } from "./permissions.js";
import { intersect, prefixRange } from "./ranges.js";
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
  byId("new-key").onclick = () => edit({ key: suggestedKey() }, refreshTree.now);
  return {
    open: search,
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
  watchChanges(intersect(user.readable, prefixRange(prefix)), refreshTree);
}

/** Starts a new key where the user may write it. */
function suggestedKey() {
  const ranges = editableRanges();
  const [searched] = intersect(ranges, prefixRange(encode(byId("prefix").value)));
  return display((searched ?? ranges[0]).start);
}
