// Throughput and latency since the page was opened. Nodes keep no history of their metrics.

import { send } from "./api.js";
import { drawChart } from "./chart.js";
import { byId } from "./dom.js";
import { compact, latency } from "./format.js";
import { measure, parseMetrics } from "./metrics.js";

const interval = 2000;
// The charts start narrow, so that the first samples are visible.
const spans = [60_000, 120_000, 300_000];

let samples = [];
let previous = null;
let node = null;

export async function showGraphs() {
  for (;;) {
    draw();
    const current = await scrape().catch(() => null);
    // Counters of another process, after a restart or a move of the VIP, are not comparable.
    const values = current && current.process === previous?.process
      && measure(previous.metrics, current.metrics, (current.time - previous.time) / 1000);
    if (current) {
      samples = samples.filter(({ time }) => current.time - time <= spans.at(-1));
      samples.push({ time: current.time, ...values });
      node = current.node;
    }
    previous = current;
    draw();
    await new Promise((resolve) => setTimeout(resolve, interval));
  }
}

async function scrape() {
  const response = await send("metrics", { accept: "text/plain" });
  const time = performance.now();
  const metrics = parseMetrics(await response.text());
  const id = response.headers.get("X-Node");
  return { time, metrics, node: id, process: `${id} ${metrics.get("quoin_start_time_seconds")}` };
}

function draw() {
  const covered = samples.length ? samples.at(-1).time - samples[0].time : 0;
  const common = {
    samples,
    span: spans.find((span) => span >= covered) ?? spans.at(-1),
    scope: node ? `node ${node}` : "",
    format: compact,
  };
  drawChart(byId("commit-chart"), {
    ...common, title: "Writes per second", scope: "cluster", series: [["revisions", "Committed"]],
  });
  drawChart(byId("request-chart"), {
    ...common, title: "Requests per second", series: [["writes", "Write"], ["reads", "Read"]],
  });
  drawChart(byId("latency-chart"), {
    ...common,
    title: "Latency, 99th percentile",
    series: [["writeLatency", "Write"], ["readLatency", "Read"], ["syncLatency", "Disk sync"]],
    format: latency,
  });
}
