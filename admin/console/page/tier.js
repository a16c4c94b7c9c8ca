// The table of tiered storage. It is hidden unless a node has a tier.
import { byId, show } from "./dom.js";
import * as format from "./format.js";
import { foot, state, table } from "./parts.js";

const conditions = {
  tiering: ["good", "Tiering"], recalling: ["busy", "Recalling"], released: ["good", "Released"],
  unreachable: ["bad", "Unreachable"], stuck: ["warn", "Stuck"],
};

export function showTier({ members }, { latest }, selected) {
  const rows = members.map(({ id, name }) => ({ id, name, ...latest.nodes.get(id) })).filter((n) => n.tier);
  const faulty = (n) => ["unreachable", "stuck"].includes(n.tier.state);
  rows.sort((a, b) => faulty(b) - faulty(a));
  byId("tier-card").hidden = rows.length === 0;
  show(byId("tier"), table("Tiered storage", [
    ["Node", "text", (n) => n.name],
    ["State", "", (n) => state(...(conditions[n.tier.state] ?? ["unknown", n.tier.state]))],
    ["Local", "number", (n) => format.bytes(n.tier.local_bytes)],
    ["Local limit", "number wide", (n) => format.bytes(n.tier.local_limit_bytes)],
    ["Remote", "number", (n) => format.bytes(n.tier.remote_bytes)],
    ["Cache hits", "number medium", (n) => format.percent(n.tier.cache_hits / (n.tier.cache_hits + n.tier.cache_misses))],
    ["Requests/s", "number medium", (n) => format.rate(n.tierRequests)],
    ["Gets", "number wide", (n) => format.short(n.tier.gets)],
    ["Puts", "number wide", (n) => format.short(n.tier.puts)],
    ["Failed", "number wide", (n) => format.short(n.tier.failures)],
  ], rows, (n) => n.id === selected && "selected"),
  foot(rows.some(faulty) && `To see the cause, run: rondo admin tier --addr ${location.origin}`));
}
