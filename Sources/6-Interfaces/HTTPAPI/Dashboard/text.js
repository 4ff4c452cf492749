// Small helpers for what stands on the page.

export const by = (id) => document.getElementById(id);

export const number = (value) => value.toLocaleString("en-US");

export const counted = (count, thing) =>
  `${count ? number(count) : "No"} ${thing}${count === 1 ? "" : "s"}`;

export function moment(milliseconds) {
  const time = new Date(milliseconds);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? time.toLocaleTimeString() : time.toLocaleString();
}

export function duration(milliseconds) {
  const units = [[86_400_000, "d"], [3_600_000, "h"], [60_000, "min"], [1000, "s"], [1, "ms"]];
  const [size, unit] = units.find(([one]) => milliseconds >= 2 * one) ?? units.at(-1);
  return `${number(Math.round(milliseconds / size))} ${unit}`;
}

export function bytes(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  let rest = value;
  while (rest >= 1024 && unit < units.length - 1) {
    rest /= 1024;
    unit += 1;
  }
  return `${unit === 0 || rest >= 100 ? Math.round(rest) : rest.toFixed(1)} ${units[unit]}`;
}

/** An item's key as a string of bytes, a letter for each: keys need not be text. */
export const raw = ({ key, key_b64 }) =>
  key === undefined ? atob(key_b64) : String.fromCharCode(...new TextEncoder().encode(key));

const hex = (letter) => letter.charCodeAt(0).toString(16).padStart(2, "0");

/** A string of bytes for a query. */
export const escaped = (string) => string.replace(/[^\w/.-]/g, (letter) => `%${hex(letter)}`);

/** A string of bytes as a person reads it; bytes that are no text are escaped. */
export function legible(string) {
  try {
    return decodeURIComponent(escaped(string));
  } catch {
    return string.replace(/[^ -~]/g, (letter) => `\\x${hex(letter)}`);
  }
}

/** The same for a key or a value of the API. */
export const readable = (item, name) => item[name] ?? legible(atob(item[`${name}_b64`] ?? ""));

/** The same member of another document: as text or as base64, as it came. */
export const named = (item, name) =>
  item[name] !== undefined ? { [name]: item[name] } : { [`${name}_b64`]: item[`${name}_b64`] };
