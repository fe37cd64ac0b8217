// SPDX-License-Identifier: GPL-2.0-or-later
// A bundle's containers are guest nodes to the scheduler, but replicas on a host to its administrator.

/**
 * Whether a node is a bundle's container.
 * @param {string} name
 */
function isContainer(name) {
  return Boolean(seen.state.node?.[name]?.bundle);
}

/**
 * Returns each replica of a bundle as one thing, on the node that hosts its container.
 * @param {ResourceStatus} bundle
 */
function replicasOf(bundle) {
  return (bundle.replica ?? []).map(({ id, resource: parts = [] }) => {
    const host = parts.flatMap(nodesOf).find((name) => !isContainer(name));
    const tone = worst(parts.map((one) => one.tone));
    const isPromoted = parts.some(({ role }) => role === "Promoted");
    const fault = parts.find((one) => one.tone === tone);
    const state = !host ? "not running" : tone === "good" ? `${isPromoted ? "promoted" : "running"} on ${host}` : `${fault?.id} ${fault?.words}`;
    return { host, parts, tone, words: `replica ${id}: ${state}` };
  });
}

/**
 * Replaces containers by their hosts in a list of locations, and keeps the highest role of each host.
 * @param {Place[]} places
 */
function onHosts(places) {
  if (!places.some(({ node }) => isContainer(node))) return places;
  /** @type {Map<string, string>} */
  const hosts = new Map();
  for (const { host, parts } of things().flatMap(({ piece }) => replicasOf(piece))) {
    // The connection resource has the name of its container.
    for (const { id } of parts) if (host) hosts.set(id, host);
  }
  /** @type {Map<string, string>} */
  const roles = new Map();
  for (const { node, role } of places) {
    // A container that is yet to start has no host; its future one is listed with the container's resource.
    const host = isContainer(node) ? hosts.get(node) : node;
    if (host && roles.get(host) !== "Promoted") roles.set(host, role === "Promoted" ? role : "Started");
  }
  return [...roles].map(([node, role]) => ({ node, role }));
}

/**
 * Returns a resource's state in words; a bundle's names its hosts instead of its containers.
 * @param {ResourceStatus} piece
 */
function stateWords(piece) {
  const [, problem, verb] = /^(|.*?, )(running|promoted|unmanaged) on /.exec(piece.words) ?? [];
  if (!piece.replica || !verb) return piece.words;
  const replicas = replicasOf(piece).filter(({ parts }) => verb !== "promoted" || parts.some(({ role }) => role === "Promoted"));
  return `${problem}${verb} on ${list([...new Set(replicas.flatMap(({ host }) => host ?? []))].sort(order))}`;
}

/**
 * Joins a plan's outcomes for the containers, connections and inner resource of a bundle, as far as their fates agree.
 * @template {{ id: string, fate: string, anyway: boolean, interrupts: boolean, from?: Place[], to?: Place[] }} T
 * @param {T[]} outcomes
 */
function joinBundleOutcomes(outcomes) {
  /** @type {Map<string, T>} */
  const joined = new Map();
  for (const outcome of outcomes) {
    const owner = ownerOf(outcome.id);
    const id = owner?.kind === "bundle" ? owner.piece.id : outcome.id;
    const key = id === outcome.id ? String(joined.size) : `${id} ${outcome.fate} ${outcome.anyway}`;
    const { from = [], to = [], interrupts = false } = joined.get(key) ?? {};
    joined.set(key, { ...outcome, id, interrupts: interrupts || outcome.interrupts, from: [...from, ...outcome.from ?? []], to: [...to, ...outcome.to ?? []] });
  }
  // A bundle of which anything changes is not also unaffected.
  const changed = new Set([...joined.values()].filter(({ fate }) => fate !== "untouched").map(({ id }) => id));
  return [...joined.values()].filter(({ id, fate }) => fate !== "untouched" || !changed.has(id));
}
