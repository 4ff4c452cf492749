// The health banner above every view, and the marking of stale data.

import { byId, make, render, setText } from "./dom.js";
import { timestamp } from "./format.js";
import { assess } from "./health.js";

const marks = { good: "✓", warn: "!", bad: "✕", unknown: "…" };
const maxProblems = 5;

export function showBanner(state) {
  const { level, title, detail, problems } = assess(state);
  byId("banner").dataset.level = level;
  setText("banner-mark", marks[level]);
  setText("banner-title", title);
  setText("banner-detail", detail);
  render(byId("problems"), [
    ...problems.slice(0, maxProblems).map(({ text }) => make("li", {}, text)),
    problems.length > maxProblems && make("li", {}, `And ${problems.length - maxProblems} more.`),
  ]);
  document.title = `${marks[level]} ${title} · Quoin`;
  setText("connection", !state.isConnected ? "Offline" : state.isStale ? "Stale" : "Live");
  byId("connection").dataset.level = !state.isConnected ? "bad" : state.isStale ? "warn" : "good";
  document.body.toggleAttribute("data-stale", state.isStale);
  render(byId("stale"), state.isStale && state.status ? staleNotice(state) : []);
}

function staleNotice({ status, confirmedAt, isConnected }) {
  const text = confirmedAt
    ? `Showing the last known state, from ${timestamp(confirmedAt)}.`
    : "Showing this node's local view.";
  const links = status.nodes.filter((node) => node.client !== location.host).map((node) =>
    make("a", { href: `${location.protocol}//${node.client}/` }, `node ${node.id}`));
  return [
    make("strong", {}, "Stale"),
    make("span", {}, `${text} Changes are disabled.`),
    !isConnected && links.length > 0 && make("span", { class: "links" }, "Try", links),
  ];
}
