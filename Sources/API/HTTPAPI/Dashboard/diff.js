// A line-based diff.

const context = 2;
// The comparison is quadratic. Above this, everything from the first change to the last counts as
// replaced.
const maxPairs = 4_000_000;

/** Lines as `[sign, text]`: "-" removed, "+" added, " " unchanged, "⋮" omitted. */
export function diff(before, after) {
  const lines = aligned(before.split("\n"), after.split("\n"));
  const isNear = lines.map((_, at) =>
    lines.slice(Math.max(0, at - context), at + context + 1).some(([sign]) => sign !== " "));
  return lines.flatMap((line, at) => {
    if (isNear[at]) return [line];
    return at === 0 || isNear[at - 1] ? [["⋮", ""]] : [];
  });
}

const signed = (sign, lines) => lines.map((line) => [sign, line]);

function aligned(a, b) {
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head += 1;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail += 1;
  return [
    ...signed(" ", a.slice(0, head)),
    ...edits(a.slice(head, a.length - tail), b.slice(head, b.length - tail)),
    ...signed(" ", a.slice(a.length - tail)),
  ];
}

/** By the longest common subsequence. */
function edits(a, b) {
  if (a.length * b.length > maxPairs) return [...signed("-", a), ...signed("+", b)];
  const common = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      common[i][j] =
        a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = [];
  let [i, j] = [0, 0];
  while (i < a.length && j < b.length) {
    const sign = a[i] === b[j] ? " " : common[i + 1][j] >= common[i][j + 1] ? "-" : "+";
    lines.push([sign, sign === "+" ? b[j] : a[i]]);
    if (sign !== "+") i += 1;
    if (sign !== "-") j += 1;
  }
  return [...lines, ...signed("-", a.slice(i)), ...signed("+", b.slice(j))];
}
