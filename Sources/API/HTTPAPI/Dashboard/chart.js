// A line chart in SVG.

import { make, makeSVG, render } from "./dom.js";
import { duration } from "./format.js";

/** The next 1, 2 or 5 times a power of ten, so that the axis labels are round. */
function axisMaximum(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].find((step) => step * power >= value) * power;
}

/**
 * @param samples objects with a `time`, oldest first. A missing value leaves a gap in its line.
 * @param series pairs of a sample's field and its label
 * @param span the milliseconds that the chart covers, up to the last sample
 */
export function drawChart(figure, { title, scope, samples, series, span, format }) {
  const values = samples.flatMap((sample) => series.map(([field]) => sample[field] ?? 0));
  const top = axisMaximum(Math.max(1, ...values));
  const last = samples.at(-1) ?? {};
  const point = (sample, field) => [
    100 - (100 * (last.time - sample.time)) / span, 100 - (100 * sample[field]) / top,
  ].map((value) => value.toFixed(2));
  const lines = series.flatMap(([field], index) => {
    const runs = [[]];
    for (const sample of samples) {
      if (Number.isFinite(sample[field])) runs.at(-1).push(point(sample, field));
      else runs.push([]);
    }
    const drawn = runs.filter((run) => run.length);
    // Repeating the first point makes an isolated sample visible as a dot.
    const line = drawn.map((run) => `M${run[0]}L${run.join("L")}`).join("");
    const area = drawn.map((run) => `M${run[0][0]},100L${run.join("L")}V100Z`).join("");
    return [
      makeSVG("path", { class: `area color-${index}`, d: area }),
      makeSVG("path", { class: `line color-${index}`, d: line }),
    ];
  });
  render(figure, [
    make("figcaption", {}, make("strong", {}, title), make("span", {}, scope)),
    make("ul", { class: "legend" }, series.map(([field, label], index) => make(
      "li", { class: `color-${index}`, "data-key": field },
      label, make("b", {}, Number.isFinite(last[field]) ? format(last[field]) : "–")))),
    make("div", { class: "y-axis" }, [top, top / 2, 0].map((y) => make("span", {}, format(y)))),
    makeSVG(
      "svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" },
      makeSVG("path", { class: "grid", d: "M0,0H100M0,50H100M0,100H100" }), lines),
    make("div", { class: "x-axis" }, make("span", {}, `${duration(span)} ago`), "now"),
  ]);
}
