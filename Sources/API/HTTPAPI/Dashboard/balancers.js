// A table of backends for each load balancer.

import { countBackends, maxWeight, setWeight, settingsOf } from "./backends.js";
import { confirmAction, field } from "./dialog.js";
import { action, actionsCell, badge, byId, cell, make, render } from "./dom.js";
import { number, plural, size } from "./format.js";
import { user } from "./permissions.js";

const columns = ["Backend", "Status", "Weight", "Source", "Connections", "Sent", "Received"];

function statusOf({ state, weight, fallback }) {
  if (state === "up" && fallback) return ["Unchecked", false];
  if (state === "up") return weight > 0 ? ["Active", "good"] : ["Draining", "accent"];
  return {
    down: ["Down", "bad"], no_return_path: ["No return path", "bad"], pending: ["Pending", false],
  }[state] ?? ["Unknown", false];
}

export function showBalancers({ services, servicesError, isStale }) {
  const isOutdated = isStale || Boolean(servicesError);
  const panels = (services?.addresses ?? []).flatMap((service) =>
    service.balancers.map((balancer) => panel(service, balancer, isOutdated)));
  byId("balancing").hidden = !panels.length;
  render(byId("balancers"), panels);
}

function panel(service, balancer, isOutdated) {
  const { name, port, protocol, backends, warnings } = balancer;
  const settings = settingsOf(service.definition, balancer);
  return make(
    "div", { class: "panel", "data-key": `${service.address} ${protocol}/${port}` },
    heading(service, balancer, settings),
    backends.length > 0 && make(
      "table", { "aria-label": `Backends of ${name}` },
      make("thead", {}, make(
        "tr", {}, columns.map((title) => make("th", {}, title)),
        make("th", {}, make("span", { class: "unseen" }, "Actions")))),
      make("tbody", {}, backends.map((backend) => row(backend, name, settings, isOutdated)))),
    warnings.map((warning) => make("p", { class: "note" }, warning)));
}

function heading({ address, holder, definition: { source } }, balancer, settings) {
  const { mode, backend_check: check, backend_prefix: prefix } = settings;
  const { active, total } = countBackends([balancer]);
  const facts = [
    balancer.reported
      ? `${active} of ${plural(total, "backend")} active, seen from node ${holder}`
      : "No report on the backends: it needs a holder and feature level 5",
    mode === "direct" ? "direct server return" : source && `source ${source}`,
    { none: "no health check", tcp: "TCP check" }[check] ?? `HTTP check ${check}`,
    prefix && `registration under ${prefix}`,
  ];
  const host = address.includes(":") ? `[${address}]` : address;
  return make(
    "p", {}, make("strong", {}, balancer.name),
    make("span", { class: "host" }, `${host}:${balancer.port}/${balancer.protocol}`),
    make("small", {}, facts.filter(Boolean).join(" · ")));
}

function row(backend, name, { mode, drained = [] }, isOutdated) {
  const { endpoint, weight, remark, registered, fallback } = backend;
  const [label, level] = statusOf(backend);
  const known = (value, format) => (value === null ? "–" : format(value));
  const savedWeight = drained.find((text) => text.startsWith(`${endpoint}=`))?.split("=")[1];
  // A registered backend sets its weight in its own key, and would overwrite a change.
  const canChange = user.isRoot && !registered && !fallback;
  return make(
    "tr", { "data-key": endpoint, "data-stale": isOutdated && "" },
    make("td", { class: "title" }, endpoint),
    cell(
      "Status", isOutdated ? badge(`Was ${label.toLowerCase()}`) : badge(label, level),
      remark !== "" && make("small", {}, remark)),
    cell("Weight", `${weight}`),
    cell("Source", (fallback && "fallback") || (registered ? "registered" : "configured")),
    cell("Connections", known(backend.connections, number)),
    cell("Sent", known(backend.bytes_to_backend, size)),
    cell("Received", known(mode === "direct" ? null : backend.bytes_from_backend, size)),
    actionsCell(canChange && [
      weight > 0 && action(
        "Drain", `Drain backend ${endpoint} of ${name}`, () => drain(name, endpoint)),
      action(
        "Set weight", `Set weight of ${endpoint} in ${name}`,
        () => askForWeight(name, endpoint, weight || savedWeight)),
    ]));
}

const drain = (name, endpoint) => confirmAction({
  title: `Drain ${endpoint}?`,
  text: "It keeps its connections, and gets no new ones until you set a weight again.",
  verb: "Drain",
  run: () => setWeight(name, endpoint, 0),
});

const askForWeight = (name, endpoint, current) => confirmAction({
  title: `Set the weight of ${endpoint}`,
  text: "New connections are distributed in proportion to the weights. 0 drains the backend.",
  verb: "Set",
  fields: [
    field("Weight", "weight", { type: "number", min: 0, max: maxWeight, value: current || 1 }),
  ],
  run: ({ weight }) => setWeight(name, endpoint, Number(weight)),
});
