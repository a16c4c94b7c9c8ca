// The figures of the whole cluster, above the ring.
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { over, percentile, sum, valuesOf, withoutRates } from "./history.js";
import { fact, foot, state } from "./parts.js";

// As in the alert RondoBackupTooOld.
const oldBackupSeconds = 26 * 3600;

const remark = (text) => text && html("small", { class: "muted" }, text);
const warnIf = (trouble, text) => (trouble ? state("warn", text) : text);

export function showTotals(model, { latest }) {
  const { members } = model;
  const total = (field) => over(valuesOf(latest, field), sum);
  const up = members.filter((n) => n.alive).length;
  const missing = latest.nodes.size > 0 ? members.filter((n) => !latest.nodes.has(n.id)) : [];
  show(byId("totals"),
    fact("Nodes up", model.unknown ? "–" : warnIf(up < members.length, `${up} of ${members.length}`)),
    fact("Keys", keys(model, latest)),
    fact("Requests/s", format.rate(total("requests"))),
    fact("Errors/s", warnIf(total("errors") > Math.max(1, total("requests") / 100), format.rate(total("errors")))),
    fact("Latency, p99", latency(percentile([...latest.nodes.values()], 0.99))),
    fact("Clients", format.count(total("clients"))),
    fact("Disk used", [format.bytes(total("disk")), remark(missing.length > 0 && `on ${members.length - missing.length} of ${members.length} nodes`)]),
    fact("Last backup", lastBackup([...latest.nodes.values()])));
  const unrated = withoutRates(members, latest);
  show(byId("totals-note"), foot(
    missing.length > 0 && `No figures from ${format.names(missing, "and")}. The totals cover only the other nodes.`,
    unrated.length > 0 && `No rates from ${format.names(unrated, "and")} yet. Requests, errors and latency cover only the other nodes.`));
}

function latency(time) {
  if (!time) return "–";
  const range = time.upper < Infinity ? `${format.micros(time.lower)} to ${format.micros(time.upper)}` : `over ${format.micros(time.lower)}`;
  return [format.aboutMicros(time.estimate), remark(range)];
}

// keys derives the cluster's keys from the nodes' copies. DBSIZE would make busy nodes compare slots and settle deferred writes.
function keys({ ring, members, partitions }, latest) {
  // A node that receives or clears partitions stores an unknown share of the keys.
  const settled = (n) => !n.gains && !(ring.stage === "stable" && n.partitions_left);
  const counted = members.filter((n) => n.owns && settled(n) && latest.nodes.has(n.id));
  if (counted.length === 0) return "–";
  const figures = counted.map((n) => latest.nodes.get(n.id));
  const number = (sum(figures.map((f) => f.keys)) * partitions.length) / sum(counted.map((n) => n.owns));
  const exact = ring.health.verdict === "HEALTHY" && !ring.health.changing && counted.length === members.length && !figures.some((f) => f.keysEstimated);
  return [number < 1e8 ? format.count(number) : format.short(number), remark(exact ? "in all databases" : "estimated")];
}

function lastBackup(nodes) {
  const backups = nodes.map((n) => n.backup).filter(Boolean);
  if (backups.length === 0) return "–";
  const age = Math.min(...backups.map((b) => b.age));
  const when = age < Infinity && `${format.seconds(age)} ago`;
  if (backups.some((b) => b.failed)) return [state("warn", "Failed"), remark(when && `last success ${when}`)];
  if (!when) return "None";
  return warnIf(age > oldBackupSeconds && !nodes.some((n) => n.restorable), when);
}
