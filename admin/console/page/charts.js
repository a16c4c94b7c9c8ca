// The four charts.
import { Chart } from "./chart.js";
import { byId } from "./dom.js";
import * as format from "./format.js";
import { over, percentile, sum, valuesOf } from "./history.js";
import { colours } from "./model.js";

const requests = new Chart(byId("chart-requests"), { title: "Requests", axis: format.short, value: format.rate });
const latency = new Chart(byId("chart-latency"), { title: "Latency", axis: format.micros, value: format.aboutMicros, logarithmic: true });
const memory = new Chart(byId("chart-memory"), { title: "Memory", axis: format.bytes, value: format.bytes, base: 1024 });
const disk = new Chart(byId("chart-disk"), { title: "Disk", axis: format.bytes, value: format.bytes, base: 1024 });

export function showCharts(model, history, selected) {
  const { latest } = history;
  const samples = history.past.followedBy(history.samples);
  const times = samples.map((s) => s.ms);
  const chosen = model.byId.get(selected);
  const byNode = (field) => seriesByNode(model.members, samples, field, chosen);
  const ofLatency = (share) => samples.map((s) => percentile(chosen ? [s.nodes.get(selected)] : [...s.nodes.values()], share)?.estimate ?? null);
  const lowest = (field, text) => over(valuesOf(latest, field).filter((v) => v > 0), (values) => text(format.bytes(Math.min(...values))));

  requests.update({ times, note: "commands per second", series: byNode("requests") });
  latency.update({ times, note: `${chosen?.name ?? "all nodes"}, log scale`, series: [
    { name: "p99", style: ["ink"], values: ofLatency(0.99) },
    { name: "p50", style: ["c3", "dash1"], values: ofLatency(0.5) },
  ] });
  memory.update({ times, note: lowest("memoryLimit", (size) => `limit: ${size}`), series: byNode("memory") });
  disk.update({ times, note: lowest("diskFree", (size) => `least free space: ${size}`), series: byNode("disk") });
}

// seriesByNode makes a line for each node. In a large ring these lines are thin, and the legend has the highest and the mean.
function seriesByNode(members, samples, field, chosen) {
  const values = (node) => samples.map((s) => s.nodes.get(node.id)?.[field] ?? null);
  if (members.length <= colours) {
    return members.map((n, i) => ({ name: n.name, style: [n.colour, `dash${i}`, chosen && n !== chosen && "thin"], values: values(n) }));
  }
  const across = (combine) => samples.map((s) => over(valuesOf(s, field), combine));
  return [
    ...members.map((n) => ({ style: ["c3", "thin"], values: values(n) })),
    { name: "highest node", style: ["c2", "dash1"], values: across((all) => Math.max(...all)) },
    { name: "mean of the nodes", style: ["ink"], values: across((all) => sum(all) / all.length) },
    ...(chosen ? [{ name: chosen.name, style: ["c1", "dash3"], values: values(chosen) }] : []),
  ];
}
