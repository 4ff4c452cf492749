// Half-open key ranges `{ start, end }` of byte strings.

import { percentEncode } from "./encoding.js";

// Not a byte, so it sorts after every key.
export const unbounded = "\u0100";

export const keyRange = (key) => ({ start: key, end: `${key}\0` });

export function prefixRange(prefix) {
  const stem = prefix.replace(/\xff+$/, "");
  if (!stem) return { start: prefix, end: unbounded };
  const last = stem.charCodeAt(stem.length - 1);
  return { start: prefix, end: stem.slice(0, -1) + String.fromCharCode(last + 1) };
}

/** Sorts the ranges, and merges those that overlap or touch. */
export function union(ranges) {
  const merged = [];
  for (const { start, end } of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (!last || last.end < start) merged.push({ start, end });
    else if (last.end < end) last.end = end;
  }
  return merged;
}

/** The parts of `ranges` that lie within the second argument. */
export const intersect = (ranges, { start, end }) => ranges
  .map((one) => ({
    start: one.start > start ? one.start : start, end: one.end < end ? one.end : end,
  }))
  .filter((one) => one.start < one.end);

/** @param ranges a result of `union` */
export const covers = (ranges, { start, end }) =>
  ranges.some((one) => one.start <= start && end <= one.end);

export function rangeQuery({ start, end }) {
  if (end === prefixRange(start).end) return `prefix=${percentEncode(start)}`;
  return `start=${percentEncode(start)}${end === unbounded ? "" : `&end=${percentEncode(end)}`}`;
}
