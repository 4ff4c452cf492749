// Formats numbers, times and sizes.

export const number = (value) => value.toLocaleString("en-US");

export const plural = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;

export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

export function timestamp(milliseconds) {
  const time = new Date(milliseconds);
  const isToday = time.toDateString() === new Date().toDateString();
  const options = { hourCycle: "h23" };
  return isToday ? time.toLocaleTimeString([], options) : time.toLocaleString([], options);
}

export function duration(milliseconds) {
  const units = [[86_400_000, "d"], [3_600_000, "h"], [60_000, "min"], [1000, "s"], [1, "ms"]];
  const [size, unit] = units.find(([one]) => milliseconds >= 2 * one) ?? units.at(-1);
  return `${number(Math.round(milliseconds / size))} ${unit}`;
}

/** For fields with a resolution of one second, where "0 ms" would overstate the precision. */
export const seconds = (value) => (value < 2 ? `${value} s` : duration(value * 1000));

export const compact = (value) => value.toLocaleString("en-US", {
  notation: "compact", maximumFractionDigits: value < 10 || value >= 1000 ? 1 : 0,
});

export const latency = (milliseconds) =>
  milliseconds >= 1000 ? `${compact(milliseconds / 1000)} s`
    : `${Number(milliseconds.toPrecision(2))} ms`;

export function size(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  let rest = value;
  while (rest >= 1024 && unit < units.length - 1) {
    rest /= 1024;
    unit += 1;
  }
  return `${unit === 0 || rest >= 100 ? Math.round(rest) : rest.toFixed(1)} ${units[unit]}`;
}
