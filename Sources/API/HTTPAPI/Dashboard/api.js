// Requests to the node that served the page.

// Longer than the node's own five seconds, so that its error message arrives first.
const readTimeout = 8000;

let authentication = { credentials: "omit" };
let onUnauthenticated = () => {};
let onForbidden = () => {};

/** Resolves when the node next responds with 403. Only the latest caller is notified. */
export const nextDenial = () => new Promise((resolve) => { onForbidden = resolve; });

/**
 * @param credentials fetch's option. Unless it is "omit", a 401 opens the browser's own prompt.
 * @param onRejected called when the node responds with 401
 */
export function authenticateWith({ token, credentials }, onRejected) {
  authentication = { token, credentials };
  onUnauthenticated = onRejected;
}

// etcd clients choose 63-bit lease IDs, which a Number would round to a different lease.
const reviveLease = (name, value, context) =>
  name === "lease" && value > Number.MAX_SAFE_INTEGER && context ? BigInt(context.source) : value;
const writeBigInt = (_, value) => (typeof value === "bigint" ? JSON.rawJSON(`${value}`) : value);

/** Returns a successful Response. Errors from the server carry its `code` and message. */
export async function send(path, { accept = "application/json", ...options } = {}) {
  const { token, credentials } = authentication;
  const headers = { Accept: accept, ...(token && { Authorization: `Bearer ${token}` }) };
  const signal = options.method ? undefined : AbortSignal.timeout(readTimeout);
  const response = await fetch(path, { headers, credentials, signal, ...options }).catch(() => {
    throw new Error(options.method
      ? "The connection was lost. The change may have been applied; check before you retry."
      : `cannot reach ${location.host}`);
  });
  if (response.ok) return response;
  const { error } = await response.json().catch(() => ({}));
  if (response.status === 401) onUnauthenticated();
  if (response.status === 403) onForbidden();
  const message = error?.message ?? `the node responded with HTTP ${response.status}`;
  throw Object.assign(new Error(message), { code: error?.code });
}

const parse = async (response) => JSON.parse(await response.text(), reviveLease);

export const get = (path) => send(path).then(parse);

export const post = (path, body) =>
  send(path, { method: "POST", body: JSON.stringify(body, writeBigInt) }).then(parse);

export const remove = (path) => send(path, { method: "DELETE" }).then(parse);
