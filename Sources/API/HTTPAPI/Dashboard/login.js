// Logging in and out. The token lives in sessionStorage, so it ends with the tab.

import { authenticateWith, get, post } from "./api.js";
import { byId, setText } from "./dom.js";
import { capitalized } from "./format.js";

const storageKey = "quoin.login";
const saved = JSON.parse(sessionStorage.getItem(storageKey)) ?? {};

/** Reloading is the one sure way to drop everything that the previous user could see. */
function restart(state) {
  sessionStorage.setItem(storageKey, JSON.stringify(state));
  location.reload();
}

/** Chooses the credentials for all requests. Returns false if it shows the login form instead. */
export async function authenticate() {
  // If the page's own files need credentials, the browser already has some: HTTP Basic, a client
  // certificate, or a proxy's cookie.
  const probe = await fetch("dashboard/page.css", { method: "HEAD", credentials: "omit" })
    .catch(() => null);
  const usesBrowser = saved.usesBrowser || !probe?.ok;
  // With `tls.ask: required` there is no connection without the browser's certificate.
  const credentials = probe ? "omit" : "same-origin";
  const endSession = (message) => restart({ message, usesBrowser: saved.usesBrowser });
  byId("log-out").onclick = () => endSession("You have logged out.");
  authenticateWith({ credentials }, () => {});
  if (saved.message || (!saved.token && !usesBrowser && await isLoginRequired())) {
    showForm(saved.message, usesBrowser);
    return false;
  }
  authenticateWith(
    { token: saved.token, credentials: usesBrowser && !saved.token ? "same-origin" : credentials },
    () => endSession("Your session has expired or was revoked. Log in again."));
  return true;
}

// Unlike /v1/auth, this route responds without a quorum.
const isLoginRequired = () =>
  get("v1/status").then(() => false, ({ code }) => code === "unauthenticated");

function showForm(message, usesBrowser) {
  const form = byId("login");
  form.hidden = false;
  setText("login-message", message);
  byId("login-cached").hidden = !usesBrowser;
  byId("login-plaintext").hidden = isSecureContext;
  byId("login-browser").onclick = () => restart({ usesBrowser: true });
  form.onsubmit = async (event) => {
    event.preventDefault();
    setText("login-error", "");
    try {
      const { token } = await post("v1/login", Object.fromEntries(new FormData(form)));
      restart({ token, usesBrowser: saved.usesBrowser });
    } catch (error) {
      setText("login-error", error.code ? capitalized(error.message)
        : `Cannot reach ${location.host}. Retry, or open another node's address.`);
    }
  };
  byId("login-user").focus();
}
