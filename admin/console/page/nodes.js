// The table of nodes.
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { conditionOf, consoleOf, versionOf } from "./model.js";
import { badge, detail, foot, state, table } from "./parts.js";

// A longer table scrolls, so the nodes that need attention come first.
const visibleRows = 6;
// As in the alert RondoOverloaded.
const longWaitMs = 100;
const urgency = ["bad", "warn", "rack", "busy", "good"];

export function showNodes({ ring, members, racks, waiting }, { latest }, selected) {
  const figures = (node) => latest.nodes.get(node.id) ?? {};
  const rows = [...members, ...waiting];
  // The nodes of a rack that is down must not hide a fault in another rack.
  const inDownRack = new Set(racks?.filter((r) => r.up === 0 && r.nodes.length > 1).flatMap((r) => r.nodes));
  const rank = (node) => 2 * urgency.indexOf(inDownRack.has(node) ? "rack" : conditionOf(node)[0]) + (node.otherVersion ? 0 : 1);
  if (rows.length > visibleRows) rows.sort((a, b) => rank(a) - rank(b));

  const mixed = members.some((n) => n.otherVersion);
  show(byId("nodes-note"), mixed ? state("warn", "Mixed versions") : members.length > 1 && "select a node to highlight it");
  show(byId("nodes"), table("Nodes", [
    ["Node", "text", (n) => nameCell(n, n.id === selected)],
    ["State", "", (n) => [state(...conditionOf(n)), !n.unknown && stateDetails(n, figures(n), ring)]],
    ["Version", "version", versionCell],
    ["Partitions", "number medium", partitionsCell],
    ["Keys", "number wide", (n) => format.short(figures(n).keys)],
    ["Requests/s", "number medium", (n) => format.rate(figures(n).requests)],
    ["Wait", "number medium", (n) => waitText(figures(n))],
    ["CPU", "number wide", (n) => format.percent(figures(n).cpu)],
    ["Uptime", "number wide", (n) => format.seconds(figures(n).uptime)],
  ], rows, (n) => n.id === selected && "selected"),
  foot(rows.length > visibleRows && `${rows.length} nodes. The nodes that need attention come first.`));
}

function nameCell(node, isSelected) {
  const url = consoleOf(node);
  const details = [node.name !== node.client && node.client, node.dc, node.rack, node.self && "this node",
    url && node.alive && html("a", { href: url, "aria-label": `Console of ${node.name}` }, "console")].filter(Boolean);
  return html("div", { class: "node" },
    node.waiting ? html("span", { class: "badge c3", "aria-hidden": "true" }, "+") : badge(node),
    html("div", {},
      node.waiting ? html("strong", {}, node.name) : html("button", { type: "button", class: "plain", "data-node": node.id, "aria-pressed": String(isSelected) }, node.name),
      html("div", { class: "muted small" }, details.map((part, i) => [i > 0 && " · ", html("span", { class: "nowrap" }, part)]))));
}

// waitText is how long the oldest waiting command has waited for admission. A starting node has no such figure.
const waitText = ({ waitMs }) => (waitMs === 0 ? "none" : format.micros(1000 * waitMs));

// partitionsCell shows how many partitions a node owns, before and after the moves.
function partitionsCell({ vnodes, owns = 0, gains = 0, loses = 0 }) {
  return gains === loses ? format.count(vnodes) : `${format.count(owns)} → ${format.count(owns + gains - loses)}`;
}

// versionCell leaves out the middle of a long version. Its start names the release, and its end the commit.
function versionCell(node) {
  const version = versionOf(node);
  const text = version.length > 18 ? `${version.slice(0, 8)}…${version.slice(-8)}` : version;
  return html("span", { class: node.otherVersion && "tag warn", title: version }, node.otherVersion ? `${text} *` : text);
}

const causes = {
  "disk-full": "the disk is full", "disk-slow": "the disk is slow", "disk-hanging": "the disk does not answer",
  "cpu-starved": "too little CPU time", "tier-unreachable": "tier unreachable", "catching-up": "catching up",
};

function stateDetails(node, figures, ring) {
  return [
    detail(node.unwritable || (causes[node.sickness] ?? node.sickness)),
    !node.alive && detail(node.last_heard_ms_ago > 0 && `last heard ${format.seconds(node.last_heard_ms_ago / 1000)} ago`),
    detail(figures.waitMs > longWaitMs && `overloaded: ${format.plural(figures.waitingClients, "client waits", "clients wait")}`),
    detail(figures.hintBytes > 0 && `holds ${format.bytes(figures.hintBytes)} of hints`),
    node.alive && progress(node, ring),
  ];
}

function progress(node, ring) {
  const [done, left] = [node.partitions_done ?? 0, node.partitions_left ?? 0];
  if (left === 0 || node.moves_epoch !== ring.epoch) return null;
  const text = `${ring.stage === "stable" ? "cleared" : "copied"} ${format.count(done)}/${format.count(done + left)}`;
  return [
    html("progress", { max: done + left, value: String(done), "aria-label": `Partitions of ${node.name}` }),
    detail(text), detail(node.bytes_left > 0 && `${format.bytes(node.bytes_left)} left`),
  ];
}
