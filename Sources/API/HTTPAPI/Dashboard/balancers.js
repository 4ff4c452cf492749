// A table of backends for each load balancer.

import { get, post } from "./api.js";
import { assessBackends, isBalancer, maxWeight, parseBackend } from "./backends.js";
import { confirmAction, field } from "./dialog.js";
import { action, actionsCell, badge, byId, cell, make, render } from "./dom.js";
import { plural } from "./format.js";
import { serviceHealth } from "./health.js";
import { user } from "./permissions.js";

const states = {
  active: ["Active", "good"],
  draining: ["Draining", "accent"],
  down: ["Down", "bad"],
  outside: ["Not allowed", "bad"],
  unknown: ["Unknown", false],
};

export function showBalancers(state) {
  const balancers = state.services?.addresses.filter(isBalancer) ?? [];
  byId("balancing").hidden = !balancers.length;
  render(byId("balancers"), balancers.map((service) => panel(service, state)));
}

function panel(service, { services, servicesError, isStale }) {
  const { report, backends } = assessBackends(service, serviceHealth(service, services).reports);
  const isOutdated = isStale || Boolean(servicesError);
  const unlisted = (report?.total ?? 0) - backends.length;
  const prefix = service.definition.backend_prefix;
  return make(
    "div", { class: "panel", "data-key": service.address },
    heading(service, report),
    backends.length > 0 && make(
      "table", { "aria-label": `Backends of ${service.name}` },
      make("thead", {}, make(
        "tr", {}, ["Backend", "Status", "Weight", "Source"].map((name) => make("th", {}, name)),
        make("th", {}, make("span", { class: "unseen" }, "Actions")))),
      make("tbody", {}, backends.map((backend) => row(backend, service, isOutdated)))),
    prefix && unlisted > 0 && make(
      "p", { class: "note" },
      `Not listed: ${plural(unlisted, "registered backend")}. This needs read access to ${prefix}`));
}

function heading({ name, address, definition }, report) {
  const { port, protocol, backend_check: check, backend_prefix: prefix } = definition;
  const facts = [
    report
      ? `${report.active} of ${plural(report.total, "backend")} active, seen from node ${report.node}`
      : "No node reports on the backends",
    { none: "no health check", tcp: "TCP check" }[check] ?? `HTTP check ${check}`,
    prefix && `registration under ${prefix}`,
  ];
  const host = address.includes(":") ? `[${address}]` : address;
  return make(
    "p", {}, make("strong", {}, name),
    make("span", { class: "host" }, `${host}:${port}/${protocol}`),
    make("small", {}, facts.filter(Boolean).join(" · ")));
}

function row({ endpoint, weight, source, state }, service, isOutdated) {
  const [label, level] = states[state] ?? states.unknown;
  // A registered backend sets its weight in its own key, and would overwrite a change.
  const canChange = user.isRoot && source === "configured";
  return make(
    "tr", { "data-key": endpoint, "data-stale": isOutdated && "" },
    make("td", { class: "title" }, endpoint),
    cell(
      "Status", isOutdated ? badge(`Was ${label.toLowerCase()}`) : badge(label, level),
      state === "outside" && make("small", {}, "outside addresses.networks")),
    cell("Weight", `${weight ?? "–"}`),
    cell("Source", source),
    actionsCell(canChange && [
      weight > 0 && action(
        "Drain", `Drain backend ${endpoint} of ${service.name}`, () => drain(service, endpoint)),
      action(
        "Set weight", `Set weight of ${endpoint} in ${service.name}`,
        () => askForWeight(service, endpoint, weight)),
    ]));
}

const drain = (service, endpoint) => confirmAction({
  title: `Drain ${endpoint}?`,
  text: "It keeps its connections, and gets no new ones until you set a weight again.",
  verb: "Drain",
  run: () => setWeight(service, endpoint, 0),
});

const askForWeight = (service, endpoint, current) => confirmAction({
  title: `Set the weight of ${endpoint}`,
  text: "New connections are distributed in proportion to the weights. 0 drains the backend.",
  verb: "Set",
  fields: [
    field("Weight", "weight", { type: "number", min: 0, max: maxWeight, value: current || 1 }),
  ],
  run: ({ weight }) => setWeight(service, endpoint, Number(weight)),
});

/** Like kvctl, this changes every balancer of that name. */
async function setWeight({ name }, endpoint, weight) {
  const matches = (text) => parseBackend(text)?.endpoint === endpoint;
  // The request replaces the whole definition, which may have changed while the dialog was open.
  const { addresses } = await get("v1/addresses");
  const affected = addresses
    .filter((one) => one.name === name && one.definition.backends?.some(matches));
  if (!affected.length) throw new Error(`${endpoint} is no longer a backend of ${name}`);
  for (const { definition } of affected) {
    const backends = definition.backends
      .map((text) => (matches(text) ? `${endpoint}=${weight}` : text));
    await post("v1/addresses", { ...definition, backends });
  }
}
