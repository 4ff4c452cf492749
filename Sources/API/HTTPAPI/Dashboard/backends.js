// The state of balancers' backends, and changes to their weights.

import { get, post } from "./api.js";

// The server's limit.
export const maxWeight = 32;

export const isBalancer = (service) => service.balancers.length > 0;

/** A definition has its first balancer's fields itself, and lists the other balancers. */
export const settingsOf = (definition, { port, protocol }) =>
  [definition, ...definition.balancers ?? []]
    .find((one) => one.port === port && (one.protocol ?? "tcp") === protocol);

export function countBackends(balancers) {
  const all = balancers.flatMap(({ backends }) => backends).filter(({ fallback }) => !fallback);
  return {
    total: all.length,
    active: all.filter(({ state, weight }) => state === "up" && weight > 0).length,
    failed: all.filter(({ state }) => ["down", "no_return_path"].includes(state)).length,
  };
}

/** Like kvctl, this changes every balancer of that name. */
export async function setWeight(name, endpoint, weight) {
  const matches = (text) => text.split("=")[0] === endpoint;
  // The request replaces the whole definition, which may have changed while the dialog was open.
  const { addresses } = await get("v1/addresses");
  let isFound = false;
  for (const { definition, version, balancers } of addresses.filter((one) => !one.removing)) {
    const affected = balancers.filter((one) => one.name === name)
      .map((one) => settingsOf(definition, one)).filter((one) => one.backends?.some(matches));
    if (!affected.length) continue;
    isFound = true;
    for (const one of affected) {
      const old = one.backends.find(matches);
      if (weight === 0 && !old.endsWith("=0")) one.drained = [...one.drained ?? [], old];
      one.backends = one.backends.map((text) => (matches(text) ? `${endpoint}=${weight}` : text));
    }
    await post(`v1/addresses?if_version=${version}`, definition);
  }
  if (!isFound) throw new Error(`${endpoint} is no longer a backend of ${name}`);
}
