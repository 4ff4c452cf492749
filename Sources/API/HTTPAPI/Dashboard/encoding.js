// Keys and values need not be UTF-8, so they are handled as byte strings: one character per byte.

export const encode = (text) => String.fromCharCode(...new TextEncoder().encode(text));

/** The field `name` or `name_b64` of an API object; undefined if it has neither. */
export function bytesOf(item, name) {
  if (item[name] !== undefined) return encode(item[name]);
  return item[`${name}_b64`] === undefined ? undefined : atob(item[`${name}_b64`]);
}

const hex = (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0");

export const percentEncode = (bytes) => bytes.replace(/[^\w/.-]/g, (byte) => `%${hex(byte)}`);

export const percentDecode = (text) =>
  encode(text).replace(/%([\da-f]{2})/gi, (_, digits) => String.fromCharCode(parseInt(digits, 16)));

/** Decodes UTF-8, and falls back to \x escapes. */
export function display(bytes) {
  try {
    return decodeURIComponent(percentEncode(bytes));
  } catch {
    return bytes.replace(/[^ -~]/g, (byte) => `\\x${hex(byte)}`);
  }
}

export const displayField = (item, name) => item[name] ?? display(atob(item[`${name}_b64`] ?? ""));

/** Copies a field into a request in the encoding that the response used. */
export const copyField = (item, name) =>
  item[name] !== undefined ? { [name]: item[name] } : { [`${name}_b64`]: item[`${name}_b64`] };

const returnSymbol = "\u240d";

/**
 * A text area turns every CR and CRLF into LF, so it cannot hold such a value as it is. Returns the
 * `text` to show instead, a `note` for the user, and `toValue`, which converts edited text back.
 * `toValue` is missing if that would be ambiguous.
 */
export function forTextArea(value) {
  if (!value.includes("\r")) return { text: value, note: "", toValue: (text) => text };
  if (!/[\r\n]/.test(value.replaceAll("\r\n", ""))) {
    return {
      text: value.replaceAll("\r\n", "\n"),
      note: "Lines end with CRLF, and are saved that way.",
      toValue: (text) => text.replaceAll("\n", "\r\n"),
    };
  }
  const text = value.replaceAll("\r", returnSymbol);
  if (value.includes(returnSymbol)) {
    const both = `both carriage returns and the symbol ${returnSymbol}`;
    return { text, note: `The value contains ${both}, and cannot be edited here.` };
  }
  return {
    text,
    note: `${returnSymbol} stands for a carriage return.`,
    toValue: (edited) => edited.replaceAll(returnSymbol, "\r"),
  };
}
