// Turns the node's overview into the nodes and partitions that the panels show.

// With more nodes than colours, all nodes share one colour and are told apart by their numbers.
export const colours = 6;
// With more nodes, their numbers do not fit around the ring. It then shows the nodes by rack.
const labelledNodes = 40;

// modelOf takes an overview that arrived at ms of the browser's clock.
export function modelOf({ ring, nodes: list, placement }, ms) {
  const seen = new Map((list.nodes ?? []).map((n) => [n.id, n]));
  const nodeOf = (entry, more) => {
    const all = { ...seen.get(entry.id), ...entry };
    return { ...all, name: all.name || all.client || all.id, ...more };
  };
  const standalone = ring.state === "alone";
  const members = standalone
    ? [nodeOf(ring.local, { alive: true, vnodes: placement.owners.length })]
    : (ring.members ?? []).map((m) => nodeOf(m));
  const others = ring.state === "formed" ? ring.waiting ?? [] : standalone ? [] : list.nodes ?? [];
  const byName = (a, b) => a.name.localeCompare(b.name, "en", { numeric: true }) || a.id.localeCompare(b.id);
  members.sort(byName).forEach((n, i) => Object.assign(n, { number: i + 1, colour: members.length > colours ? "many" : `c${i}` }));
  markVersions(members);

  const byId = new Map(members.map((n) => [n.id, n]));
  const resolve = (indexes) => indexes.map((i) => byId.get(placement.members[i])).filter(Boolean);
  const partitions = (placement.owners ?? []).map((owners, id) => partitionOf(id, resolve(owners), placement.moves?.[id] && resolve(placement.moves[id]), ring.stage, placement.loading));
  for (const p of partitions) {
    for (const n of p.owners) n.owns = (n.owns ?? 0) + 1;
    for (const n of p.needs) n.neededBy = (n.neededBy ?? 0) + 1;
    for (const n of p.gainers) n.gains = (n.gains ?? 0) + 1;
    for (const n of p.losers) n.loses = (n.loses ?? 0) + 1;
  }
  const waiting = others.map((n) => nodeOf(n, { waiting: true })).sort(byName);
  return { ms, ring, members, racks: members.length > labelledNodes ? racksOf(members) : null, waiting, byId, partitions, self: [...members, ...waiting].find((n) => n.id === list.self) };
}

// markUnknown is for a model that the node no longer confirms. Any node may have failed or returned since.
export function markUnknown(model) {
  for (const part of [model, ...model.members, ...model.waiting]) part.unknown = true;
  for (const p of model.partitions) p.health = "unknown";
}

function racksOf(members) {
  return [...Map.groupBy(members, (n) => [n.dc, n.rack].filter(Boolean).join("/"))]
    .map(([name, nodes]) => ({ name, nodes, up: nodes.filter((n) => n.alive).length }))
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

function partitionOf(id, owners, next, stage, loading) {
  const serving = stage === "reading" && next ? next : owners;
  const lists = [owners, (!loading && next) || owners];
  const up = (list) => list.filter((n) => n.alive && !n.closed?.includes(id));
  const quorum = lists.every((list) => up(list).length > list.length / 2);
  const needed = (list) => {
    const writable = up(list).filter((n) => !n.unwritable);
    return writable.length - 1 > list.length / 2 ? [] : writable;
  };
  return {
    id, owners, next,
    health: !quorum ? "lost" : up(serving).length === serving.length ? "whole" : "short",
    needs: new Set(lists.flatMap(needed)), // QUORUM fails without any one of these nodes
    gainers: next?.filter((n) => !owners.includes(n)) ?? [],
    losers: next ? owners.filter((n) => !next.includes(n)) : [],
  };
}

// markVersions marks the nodes that do not run the most common version. A node that is down may not have told its version.
function markVersions(members) {
  const told = members.filter((n) => n.version || n.alive);
  const groups = [...Map.groupBy(told, (n) => n.version || "").values()].sort((a, b) => b.length - a.length);
  for (const n of groups.slice(1).flat()) n.otherVersion = true;
}

// conditionOf returns the tone and the word for the state of a node.
export function conditionOf(node) {
  if (node.unknown) return ["unknown", "Unknown"];
  if (node.waiting) return ["busy", "Waiting"];
  if (node.sickness) return [node.alive ? "warn" : "bad", "Sick"];
  if (!node.alive) return ["bad", node.state === "suspect" ? "Suspect" : "Down"];
  if (node.unwritable) return ["warn", "Refuses writes"];
  if (node.silent) return ["warn", "No answer"];
  if (node.damaged) return ["warn", "Damaged files"];
  if (node.partitions_closed) return ["warn", "Closed partitions"];
  if (node.starting) return ["busy", "Starting"];
  if (node.leaving) return ["busy", "Leaving"];
  if (node.gains && !node.owns) return ["busy", "Joining"];
  return ["good", "Up"];
}

export const versionOf = (node) => node.version || "unknown";

// consoleOf returns the URL of another node's console, if this browser can be expected to reach it.
export function consoleOf(node) {
  const loopback = /^(127\.|\[::1\]|localhost)/;
  if (node.self || !/^[\w.:[\]-]+$/.test(node.admin ?? "")) return null;
  if (loopback.test(node.admin) && !loopback.test(location.host)) return null;
  return `${location.protocol}//${node.admin}/`;
}
