// The dashboard's entry point. It uses only the public API (docs/guides/DASHBOARD.md).

import { accessView } from "./access.js";
import { showAddresses } from "./addresses.js";
import { nextDenial } from "./api.js";
import { showBalancers } from "./balancers.js";
import { showBanner } from "./banner.js";
import { coordinationView } from "./coordination.js";
import { byId, setText } from "./dom.js";
import { observe } from "./events.js";
import { showGraphs } from "./graphs.js";
import { keysView } from "./keys.js";
import { authenticate } from "./login.js";
import { navigate } from "./navigation.js";
import { showNodes } from "./nodes.js";
import { loadPermissions, user } from "./permissions.js";
import { commitIndex, state, trackCluster } from "./state.js";
import { showSummary } from "./summary.js";
import { paced } from "./throttle.js";
import { showTimeline } from "./timeline.js";
import { usageView } from "./usage.js";

// Credentials stay valid when permissions change. A denial reveals a loss sooner, but not a gain.
const permissionsInterval = 10_000;
const retryInterval = 1000;
// On a healthy cluster the permissions arrive well within this; without a quorum they do not.
const startupDelay = 1000;

const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

function showCluster() {
  showBanner(state);
  if (!state.status) return;
  setText("cluster", state.status.cluster);
  for (const show of [showSummary, showNodes, showAddresses, showBalancers, showTimeline]) {
    show(state);
  }
}

function showAccount() {
  setText("user", user.name);
  byId("log-out").hidden = user.isKnown && !user.name;
}

async function start() {
  const load = () => loadPermissions().catch(() => false);
  let loading = load();
  await Promise.race([loading, sleep(startupDelay)]);
  for (const part of [byId("tabs"), byId("account"), byId("content")]) part.hidden = false;
  const views = navigate({
    overview: {}, keys: keysView(), coordination: coordinationView(), access: accessView(),
    usage: usageView(),
  });
  let rendered;
  const redraw = paced(() => {
    showCluster();
    const version = `${state.status && commitIndex(state.status)} ${state.isStale}`;
    if (version !== rendered) views.refresh();
    rendered = version;
  });
  trackCluster(() => {
    // The timeline needs every status, also one that is never drawn.
    if (state.status) observe(state.status);
    redraw();
  });
  showGraphs();
  for (;;) {
    if (await loading) views.reopen();
    showAccount();
    await Promise.race([sleep(user.isKnown ? permissionsInterval : retryInterval), nextDenial()]);
    loading = load();
  }
}

if (await authenticate()) start();
