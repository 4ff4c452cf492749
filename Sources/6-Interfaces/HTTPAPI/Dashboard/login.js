// Logging in and out. The token lives in sessionStorage, so it ends with the tab.

import { authenticateWith, post } from "./api.js";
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
  const hasBrowserCredentials = !probe?.ok;
  // With `tls.ask: required` there is no connection without the browser's certificate.
  const credentials = probe ? "omit" : "same-origin";
  const requireLogin = (message) => {
    authenticateWith({ credentials }, () => {});
    showForm(message, hasBrowserCredentials);
  };
  byId("log-out").onclick = () => restart({ message: "You have logged out." });
  if (saved.message) {
    requireLogin(saved.message);
    return false;
  }
  const expire = () => restart({
    message: "Your session has expired, or your password or permissions changed. Log in again.",
  });
  if (saved.token) {
    authenticateWith({ token: saved.token, credentials }, expire);
  } else if (saved.usesBrowser || hasBrowserCredentials) {
    authenticateWith({ credentials: "same-origin" }, expire);
  } else {
    authenticateWith({ credentials }, () => restart({ message: "Authentication is required." }));
  }
  return true;
}

function showForm(message, hasBrowserCredentials) {
  const form = byId("login");
  form.hidden = false;
  setText("login-message", message);
  byId("login-cached").hidden = !hasBrowserCredentials;
  byId("login-plaintext").hidden = isSecureContext;
  byId("login-browser").onclick = () => restart({ usesBrowser: true });
  form.onsubmit = async (event) => {
    event.preventDefault();
    setText("login-error", "");
    try {
      const { token } = await post("v1/login", Object.fromEntries(new FormData(form)));
      restart({ token });
    } catch (error) {
      setText("login-error", error.code ? capitalized(error.message)
        : `Cannot reach ${location.host}. Retry, or open another node's address.`);
    }
  };
  byId("login-user").focus();
}
