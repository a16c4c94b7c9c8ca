// The picture of the ring. From the outside in: names, the health of the partitions, a track for each copy, and moves.
import { arc, arrange, chord, point, runs, sector } from "./arcs.js";
import { byId, html, show, svg } from "./dom.js";
import * as format from "./format.js";
import { conditionOf, versionOf } from "./model.js";
import { foot, swatch } from "./parts.js";

const radius = { label: 200, health: 183, outer: 175, inner: 119, moving: 113, arrows: 106, hub: 62 };
const letterWidth = 7.6;
const leastBand = 0.003; // in turns, so that one partition without a quorum can be seen

// showRing draws the ring. selected is the id of a node to emphasise, and marked is the number of a partition to point at.
export function showRing(model, selected, marked) {
  const { ring, racks, partitions } = model;
  const arcs = arrange(model);
  const copies = partitions.reduce((most, p) => Math.max(most, p.owners.length), 1);
  const legend = legendOf(partitions);
  const summary = `${format.plural(partitions.length, "partition")}. ${legend.map(([, text, n]) => `${text}: ${n}`).join(". ")}`;
  show(byId("ring-note"), ring.epoch > 0 && `epoch ${ring.epoch}`);
  show(byId("ring"),
    svg("svg", { class: "dial", viewBox: "-212 -212 424 424", role: "img", "aria-label": summary },
      svg("defs", {}, svg("pattern", { id: "hatch", width: 5, height: 5, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
        svg("rect", { width: 5, height: 5 }), svg("path", { d: "M2.5 0v5" }))),
      svg("g", {}, arcs.map((a) => svg("g", {}, !racks && label(a), bands(a), tracks(a, copies, selected)))),
      racks?.map((rack, i) => rackLabel(rack, i, arcs.filter((a) => rack.nodes.includes(a.node)))),
      svg("g", {}, arrows(arcs, partitions)),
      hub(partitions, copies),
      pins(arcs, copies, marked)),
    html("ul", { class: "ring-key" }, legend.map(([style, text, n]) => html("li", { "data-kind": style }, swatch(["band", style]), text, html("b", {}, format.count(n))))),
    foot(copies > 1 && "Partitions are grouped by their first owner. Each track is one copy, and the copies on a node that is down are hatched."));
}

function legendOf(partitions) {
  const number = (test) => partitions.filter(test).length;
  return [
    ["whole", "All copies are up", number((p) => p.health === "whole")],
    ["short", "A copy is down", number((p) => p.health === "short")],
    ["lost", "No quorum", number((p) => p.health === "lost")],
    ["unknown", "State unknown", number((p) => p.health === "unknown")],
    ["moving", "Moving to another node", number((p) => p.next)],
  ].filter(([, , n]) => n > 0);
}

// trackOf returns the inner and outer radius of the track for a copy.
function trackOf(copy, copies) {
  const width = (radius.outer - radius.inner) / Math.max(copies, 2);
  return [radius.outer - (copy + 1) * width + 2, radius.outer - copy * width];
}

function tracks({ node, from, to, partitions }, copies, selected) {
  if (partitions.length === 0) {
    return svg("path", { class: ["vacant", node.colour], d: sector(trackOf(copies - 1, copies)[0], radius.outer, from, to) });
  }
  const styleOf = (owner, copy) => owner && [
    "copies", owner.colour, copy > 0 && "later", !owner.alive && "down", selected && (owner.id === selected ? "chosen" : "faint"),
  ].filter(Boolean).join(" ");
  return Array.from({ length: copies }, (_, copy) => runs(partitions, (p) => styleOf(p.owners[copy], copy)).map((run) => {
    const owner = run.first.owners[copy];
    const single = copy === 0 || owner.colour !== "many"; // otherwise a run may cover several nodes
    return svg("path", { class: run.value, d: sector(...trackOf(copy, copies), run.from, run.to), "data-node": single && owner.id },
      single && svg("title", {}, `Copy ${copy + 1} on ${owner.name}`));
  }));
}

function bands({ partitions }) {
  return [
    runs(partitions, (p) => p.health).reverse().map(({ value, from, to }) =>
      svg("path", { class: ["band", value], d: arc(radius.health, from, Math.max(to, from + leastBand)) })),
    runs(partitions, (p) => Boolean(p.next)).map((run) => svg("path", { class: "band moving", d: arc(radius.moving, run.from, run.to) })),
  ];
}

// label writes as much about a node as fits along its arc. Its number always fits, and the table has the rest.
function label({ node, from, to, middle }) {
  const [tone, condition] = conditionOf(node);
  const remark = tone !== "good" ? condition.toLowerCase() : node.otherVersion && versionOf(node);
  const brief = `${node.number}${!node.alive ? "×" : tone === "warn" ? "!" : node.otherVersion ? "*" : ""}`;
  const texts = remark ? [`${node.name} · ${remark}`, `${node.number} · ${remark}`] : [node.name];
  const attributes = { class: ["label", tone === "good" && node.otherVersion ? "warn" : tone], "data-node": node.id };
  const title = svg("title", {}, `${node.name}: ${condition.toLowerCase()}, ${versionOf(node)}`);
  return textAlong({ from, to, middle }, { id: `label-${node.number}`, attributes, title, texts, brief });
}

// rackLabel names a rack along the arcs of its nodes, and marks where the rack begins.
function rackLabel({ name, nodes, up }, number, arcs) {
  const [from, to] = [arcs[0].from, arcs.at(-1).to];
  const faults = nodes.filter((n) => conditionOf(n)[0] === "warn" && n.alive).length;
  const count = nodes[0].unknown ? "unknown" : `${up} of ${nodes.length} up`;
  const named = [name, count].filter(Boolean).join(" · ");
  const brief = up < nodes.length ? "×" : faults > 0 ? "!" : "";
  const texts = [faults > 0 && `${named}, ${faults} with a fault`, named, name && name + brief].filter(Boolean);
  const attributes = { class: ["label", up < nodes.length ? "bad" : faults > 0 ? "warn" : "good"] };
  return [
    svg("path", { class: "border", d: `M${point(radius.health + 5, from)}L${point(radius.label + 8, from)}` }),
    textAlong({ from, to, middle: (from + to) / 2 }, { id: `rack-${number}`, attributes, title: svg("title", {}, texts[0]), texts, brief }),
  ];
}

// textAlong writes the first text that fits along an arc, or else the brief text.
function textAlong({ from, to, middle }, { id, attributes, title, texts, brief }) {
  const fitting = texts.find((text) => text.length * letterWidth < Math.min(to - from, 0.4) * 2 * Math.PI * radius.label);
  if (!fitting) {
    const [x, y] = point(radius.label, middle);
    return svg("text", { ...attributes, x, y }, title, brief);
  }
  const centre = to - from > 0.99 ? 0 : middle;
  const reach = centre > 0.25 && centre < 0.75 ? -0.25 : 0.25; // text in the lower half runs the other way, to stay upright
  return [
    svg("path", { id, fill: "none", d: arc(radius.label, centre - reach, centre + reach) }),
    svg("text", attributes, title, svg("textPath", { href: `#${id}`, startOffset: "50%" }, fitting)),
  ];
}

// arrows draws one arrow for each pair of nodes between which copies move. Its width follows their number.
function arrows(arcs, partitions) {
  const moves = partitions.flatMap((p) => p.gainers.map((to, i) => ({ from: p.losers[i] ?? p.owners[0], to })));
  const pairs = [...Map.groupBy(moves, (m) => `${m.from.id} ${m.to.id}`).values()];
  const most = Math.max(...pairs.map((pair) => pair.length));
  const angleOf = (node) => arcs.find((a) => a.node === node).middle;
  const lines = pairs.map((pair) => {
    const { from, to } = pair[0];
    const d = chord([radius.arrows, angleOf(from)], [radius.arrows - 8, angleOf(to)], radius.hub);
    return svg("path", { class: ["arrow", from.colour], d, "stroke-width": 0.5 + (Math.min(2, 12 / pairs.length) * pair.length) / most },
      svg("title", {}, `${format.plural(pair.length, "copy", "copies")} from ${from.name} to ${to.name}`));
  });
  const tips = [...new Set(moves.map((m) => m.to))].map((to) =>
    svg("path", { class: ["tip", to.colour], d: `M0 ${-radius.arrows - 9}l10 18h-20z`, transform: `rotate(${angleOf(to) * 360})` }));
  return [lines, tips];
}

function hub(partitions, copies) {
  const moving = partitions.filter((p) => p.next).length;
  const [number, ...captions] = moving > 0
    ? [moving, `of ${format.count(partitions.length)}`, "are moving"]
    : [partitions.length, partitions.length === 1 ? "partition" : "partitions", `${format.plural(copies, "copy", "copies")} of each`];
  return svg("g", {}, svg("text", { class: "count", y: -16 }, format.count(number)),
    captions.map((text, i) => svg("text", { class: "caption", y: 14 + 17 * i }, text)));
}

// pins marks the copies of one partition with the numbers of their nodes.
function pins(arcs, copies, marked) {
  const p = arcs.flatMap((a) => a.partitions).find(({ id }) => id === marked);
  if (!p) return null;
  const turn = (p.from + p.to) / 2;
  const [x, y] = point(radius.arrows - 18, turn);
  return svg("g", { class: "marked" },
    svg("path", { class: "needle", d: `M${point(radius.arrows - 4, turn)}L${point(radius.health + 4, turn)}` }),
    svg("text", { class: "label", x, y }, "key"),
    p.owners.map((owner, copy) => {
      const [inner, outer] = trackOf(copy, copies);
      const [cx, cy] = point((inner + outer) / 2, turn);
      return [svg("circle", { class: "pin", cx, cy, r: 8.5 }), svg("text", { class: "pin-number", x: cx, y: cy }, owner.number)];
    }));
}
