// The banner at the top of the page, and the title of the tab.
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { consoleOf } from "./model.js";
import { icon } from "./parts.js";

const tones = { HEALTHY: "good", DEGRADED: "warn", "NO QUORUM": "bad" };

// The headline for a node that does not serve yet, by its state.
const starts = { forming: "FORMING", "waiting to be admitted": "WAITING TO JOIN", removed: "REMOVED" };

const mostLinks = 12;

function banner(tone, headline, reasons, next, links = []) {
  const element = byId("verdict");
  element.hidden = false;
  element.className = `verdict ${tone}`;
  document.title = `${headline} · Rondo`;
  show(element, icon(tone), html("div", {},
    html("h1", {}, headline),
    reasons.filter(Boolean).map((text) => html("p", {}, text)),
    next && html("p", { class: "next" }, html("strong", {}, "Next step: "), withCode(next)),
    links.length > 0 && html("p", { class: "links" }, links)));
}

// A next step may end with a command.
const withCode = (text) => text.split(/(?<=: )(rondo .*)$/).map((part, i) => (i === 1 ? html("code", {}, withAddress(part)) : part));

// This machine reaches the node at the address of this page, even through a tunnel. A command that names a node keeps that node.
const withAddress = (command) => (command.startsWith("rondo admin ") && !command.includes(" --addr ") ? `${command} --addr ${location.origin}` : command);

function linksTo(nodes) {
  const links = nodes.filter(consoleOf).sort((a, b) => (a.alive === false) - (b.alive === false))
    .map((n) => html("a", { href: consoleOf(n) }, n.name, n.alive === false && " (was down)"));
  const label = links.length > mostLinks ? `${mostLinks} of ${links.length} other consoles:` : "Other consoles:";
  return links.length > 0 ? [html("span", {}, label), ...links.slice(0, mostLinks)] : [];
}

export function showVerdict(model) {
  const { verdict, reasons, next } = model.ring.health;
  banner(tones[verdict] ?? "unknown", verdict, [...(reasons ?? []), verdict === "DEGRADED" && outlook(model)], next);
}

// outlook says what a degraded cluster means for clients, now and after the next failure.
function outlook({ members, partitions }) {
  if (members.length < 2) return null;
  const served = "Clients are still served: every key has enough copies for QUORUM.";
  const needed = members.filter((n) => n.neededBy);
  if (needed.length === 0) return `${served} That stays true if one more node fails.`;
  const most = Math.max(...needed.map((n) => n.neededBy));
  const keys = needed.every((n) => n.neededBy === partitions.length) ? "all keys" : `up to ${format.count(most)} of ${format.count(partitions.length)} partitions`;
  return `${served} If ${format.names(needed, "or")} fails next, QUORUM fails for ${keys}.`;
}

// showStarting shows a node that does not serve clients yet. progress is its answer to /readyz.
export function showStarting({ ring: { state, health }, members, waiting }, progress) {
  const sentence = progress && `Progress: ${progress.replace(/^.*?: /, "")}.`;
  banner("busy", starts[state] ?? "STARTING", [...health.reasons, sentence], health.next, linksTo([...members, ...waiting]));
}

// showSilence replaces the verdict when the node stops answering. model is the last one that it sent.
export function showSilence(model, detail) {
  const links = linksTo(model?.members ?? []);
  banner("bad", "NO ANSWER",
    [`The node at ${location.host} does not answer, so the state of the ring is not known.`, detail],
    `${links.length > 0 ? "Open the console of another node" : "Check that the node is running"}. This page keeps trying.`, links);
}

export const showPaused = () => banner("unknown", "PAUSED", ["The console does not update while its tab is hidden."]);
