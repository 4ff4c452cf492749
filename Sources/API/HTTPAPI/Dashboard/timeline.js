// The failover timeline: a bar per lane, colored by node, and the list of events.

import { byId, make, makeSVG, render } from "./dom.js";
import { events, lanes } from "./events.js";
import { timestamp } from "./format.js";

const maxLanes = 8;
const colors = 5;
// Going back further would squeeze recent failovers into a few pixels.
const maxChanges = 20;
const minSpan = 10_000;

export function showTimeline(state) {
  const all = lanes(state);
  const changes = all.flatMap(({ periods }) => periods.map(({ from }) => from))
    .sort((a, b) => a - b);
  // The cluster's clock may be ahead of the browser's.
  const end = Math.max(Date.now(), changes.at(-1) ?? 0);
  const start = Math.min(changes.at(-maxChanges) ?? changes[0] ?? end, end - minSpan);
  const scale = (time) => (100 * (Math.max(time, start) - start)) / (end - start);
  // Nothing is known about the time after the last confirmed status.
  const knownUntil = state.isStale ? state.confirmedAt ?? changes.at(-1) : end;
  const shown = all.slice(0, maxLanes);
  const nodes = new Set(shown.flatMap(({ periods }) => periods.map(({ node }) => node)));
  render(byId("lanes"), [
    make("ul", { class: "legend" }, [...nodes].sort((a, b) => a - b).map((node) =>
      make("li", { class: color(node) }, `node ${node}`))),
    ...shown.flatMap(({ name, subject, periods }) => [
      make("span", { class: "lane", title: subject ?? name }, name),
      makeSVG(
        "svg", { role: "img", "aria-label": `${name}: last on node ${periods.at(-1).node}` },
        periods.map((period) => bar(period, scale, knownUntil))),
    ]),
    make("div", { class: "x-axis" }, make("span", {}, timestamp(start)), "now"),
  ]);
  render(byId("events"), events(all).map(({ time, level, text }) => make(
    "li", { "data-level": level }, make("time", {}, timestamp(time)), make("span", {}, text))));
}

const color = (node) => `color-${(node - 1) % colors}`;

function bar({ node, from, until }, scale, knownUntil) {
  const width = scale(until ?? knownUntil) - scale(from);
  const period = `${timestamp(from)} to ${until ? timestamp(until) : "now"}`;
  return width > 0 && makeSVG(
    "svg", { class: color(node), x: `${scale(from).toFixed(2)}%`, width: `${width.toFixed(2)}%` },
    makeSVG("title", {}, `node ${node}, ${period}`),
    makeSVG("rect", { width: "100%", height: "100%" }),
    width > 6 && makeSVG("text", { x: "50%", y: "50%" }, `${node}`));
}
