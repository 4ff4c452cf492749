// The cluster on one screen: can it be written, how many may fail, who leads, who lags.

import { draw, make } from "./draw.js";
import { noteChanges, notePast } from "./events.js";
import { follow } from "./live.js";
import { by, number } from "./text.js";

let last = null;
const rates = [];

/** Shows the cluster as long as the page is open, and hands each status on to `also`. */
export function showCluster(also) {
  follow(() => "v1/cluster", (status) => {
    hear(status);
    also(status);
  }, tell);
  notePast();
}

function tell(isLive) {
  const line = by("line");
  line.textContent = isLive ? "live" : "no answer, trying again";
  line.toggleAttribute("data-live", isLive);
  if (isLive || !last) {
    by("elsewhere").hidden = true;
    return;
  }
  showElsewhere();
}

/** This node is gone; the others answer at their own addresses. */
function showElsewhere() {
  const others = last.nodes.filter((node) => node.client !== location.host);
  const links = others.flatMap((node) => [
    make("a", { href: `${location.protocol}//${node.client}/` }, `node ${node.id}`), new Text(" "),
  ]);
  const text = `${location.host} does not answer. What follows is what it said last. Ask `;
  draw(by("elsewhere"), [new Text(text), ...links]);
  by("elsewhere").hidden = false;
}

function hear(status) {
  const now = performance.now();
  tell(true);
  if (last) noteChanges(last, status, now);
  if (last && status.revision >= last.revision) count(status, now);
  last = status;
  show(status);
}

// MARK: Figures

const minute = 60_000;

function count(status, now) {
  rates.push({ at: now, revision: status.revision });
  while (rates.length > 2 && now - rates[0].at > minute) rates.shift();
}

/** Writes a second during the last two seconds, and each second's of the last minute. */
function measured() {
  const newest = rates.at(-1);
  if (!newest || rates.length < 2) return { now: null, line: [] };
  const line = [];
  for (let age = minute / 1000; age > 0; age -= 1) {
    const from = rates.findLast((one) => newest.at - one.at >= age * 1000);
    const to = rates.findLast((one) => newest.at - one.at >= (age - 1) * 1000);
    line.push(from && to ? to.revision - from.revision : 0);
  }
  const start = rates.findLast((one) => newest.at - one.at >= 2000) ?? rates[0];
  const seconds = (newest.at - start.at) / 1000;
  return { now: seconds > 0 ? (newest.revision - start.revision) / seconds : null, line };
}

function show(status) {
  const leader = status.nodes.find((node) => node.id === status.leader);
  showVerdict(status);
  by("cluster").textContent = status.cluster;
  by("leader").textContent = leader ? `node ${leader.id}` : "none";
  by("leader-more").textContent = `term ${number(status.term)}`;
  by("address").textContent = status.vip ? status.vip.address : "none";
  by("address").title = by("address").textContent;
  by("address-more").textContent = !status.vip
    ? "not configured"
    : status.vip.holder ? `held by node ${status.vip.holder}` : "held by nobody";
  const rate = measured();
  by("rate").textContent = rate.now === null ? "–" : number(Math.round(rate.now));
  const most = Math.max(10, ...rate.line);
  by("rate-line").firstElementChild.setAttribute(
    "points", rate.line.map((y, x) => `${x * 2},${27 - (y / most) * 26}`).join(" "));
  const end = Math.max(...status.nodes.map((node) => node.commit_index));
  const alive = status.nodes.filter((node) => node.reachable);
  const slowest = alive.reduce((a, b) => (b.applied_index < a.applied_index ? b : a), alive[0]);
  by("lag").textContent = slowest ? number(end - slowest.applied_index) : "–";
  by("lag-more").textContent = slowest && end > slowest.applied_index
    ? `entries, node ${slowest.id}` : "entries";
  by("keys").textContent = number(Math.max(...status.nodes.map((node) => node.keys)));
  by("revision").textContent = `revision ${number(status.revision)}`;
}

function showVerdict(status) {
  const voters = status.nodes.filter((node) => ["voter", "leaving"].includes(node.standing));
  const reached = voters.filter((node) => node.reachable).length;
  const quorum = `${reached} of ${voters.length} voters answer`;
  let words;
  if (!status.leader) {
    words = ["bad", "✕", "Writes wait: there is no leader", quorum];
  } else if (status.can_lose > 0) {
    const nodes = status.can_lose === 1 ? "One more node" : `${status.can_lose} more nodes`;
    words = ["good", "✓", "Writes are served", `${nodes} may fail. ${quorum}.`];
  } else {
    words = ["warn", "!", "Writes are served, but no other node may fail", `${quorum}.`];
  }
  const [mood, mark, text, more] = words;
  const verdict = by("verdict");
  if (by("verdict-text").textContent !== text) by("verdict-text").textContent = text;
  verdict.dataset.mood = mood;
  verdict.querySelector(".mark").textContent = mark;
  by("verdict-more").textContent = more;
  document.title = `${mark} Quoin`;
}
