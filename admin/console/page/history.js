// Keeps the samples of the last minutes, and turns the nodes' counters into rates.
import { Past } from "./past.js";

const keepMs = 10 * 60_000;
// After a longer pause, such as a hidden tab, the samples begin anew, and the nodes' own records fill the pause.
const longestPauseMs = 10_000;
// Counters that began between these ages give rates without an earlier sample, as in adminapi.Baseline.
const [minCountedSeconds, maxCountedSeconds] = [0.2, 10];

export class History {
  // Oldest first: { ms, nodes: Map from id to figures }. A node that did not answer is not in the map.
  samples = [];
  past = new Past();
  users = new Map(); // by id: the node's latest usage by user. The samples would grow too large with it
  #counters = new Map(); // by id: the node's last answer

  get latest() {
    return this.samples.at(-1) ?? { nodes: new Map() };
  }

  add(stats, ms) {
    if (ms - this.latest.ms > longestPauseMs) {
      this.samples = [];
      this.#counters.clear();
    }
    const answers = (stats.nodes ?? []).filter((n) => !n.starting);
    const renew = (last, figuresOf) => new Map(answers.map((now) => {
      const before = this.#counters.get(now.id);
      const repeated = before?.incarnation === now.incarnation && before.uptime_seconds === now.uptime_seconds;
      return [now.id, repeated ? last.get(now.id) : figuresOf(before, now)];
    }));
    const nodes = renew(this.latest.nodes, (before, now) => ({ ...levels(now), ...rates(before, now), tierRequests: tierRate(before, now) }));
    this.users = renew(this.users, usageOf);
    this.#counters = new Map(answers.map((n) => [n.id, n]));
    this.samples = [...this.samples.filter((s) => s.ms > ms - keepMs && s.ms < ms), { ms, nodes }];
  }
}

const levels = (n) => ({
  memory: n.memory_bytes, memoryLimit: n.memory_limit_bytes, disk: n.disk_bytes, diskFree: n.disk_free_bytes,
  keys: n.keys, keysEstimated: n.keys_estimated, clients: n.clients, uptime: n.uptime_seconds, hintBytes: n.hints_pending_bytes, tier: n.tier,
  waitMs: n.admission?.wait_ms, waitingClients: n.admission?.waiting_clients,
  restorable: (n.outboxes ?? []).some((o) => o.restorable_age_ms <= 180_000),
  backup: n.backup && { failed: n.backup.failed, age: n.backup.success_ms ? Math.max(0, n.time_ms - n.backup.success_ms) / 1000 : Infinity },
});

const tierRequests = ({ tier }) => (tier ? tier.gets + tier.puts + tier.lists + tier.deletes : 0);

// tierRate needs no baseline, because CONFIG RESETSTAT does not reset the counters of the tier.
function tierRate(before, now) {
  if (before?.incarnation !== now.incarnation) return null;
  return (tierRequests(now) - tierRequests(before)) / (now.uptime_seconds - before.uptime_seconds);
}

const latencySince = (before, now) => (now.latency.counts ?? []).map((n, i) => n - (before.latency.counts[i] ?? 0));

// baseline returns the answer to subtract from now. After a restart or CONFIG RESETSTAT, that is the counters' start at zero, if it is recent.
function baseline(before, now) {
  const same = (field) => before?.[field] === now[field];
  const grown = (field) => now[field] >= before[field];
  const continues = ["incarnation", "counted_from_seconds"].every(same) && ["uptime_seconds", "commands", "errors"].every(grown);
  if (continues && latencySince(before, now).every((n) => n >= 0)) return before;
  const counted = now.uptime_seconds - now.counted_from_seconds;
  const start = { uptime_seconds: now.counted_from_seconds, commands: 0, errors: 0, cpu_seconds: 0, latency: { counts: [] } };
  return counted >= minCountedSeconds && counted <= maxCountedSeconds ? start : null;
}

function rates(before, now) {
  const base = baseline(before, now);
  if (!base) return null;
  const rate = (field) => (now[field] - base[field]) / (now.uptime_seconds - base.uptime_seconds);
  return {
    requests: rate("commands"), errors: rate("errors"), cpu: rate("cpu_seconds"),
    latency: { limits: now.latency.limits_ns, counts: latencySince(base, now) },
  };
}

// usageOf returns the figures of a node's users.
function usageOf(before, now) {
  const base = baseline(before, now);
  const seconds = now.uptime_seconds - base?.uptime_seconds;
  const earlier = new Map(base?.users?.map((u) => [u.name, u]));
  return (now.users ?? []).map((user) => {
    const rate = (field) => {
      const change = user[field] - (earlier.get(user.name)?.[field] ?? 0);
      return change < 0 ? NaN : change / seconds;
    };
    return {
      name: user.name, commands: user.commands, requests: rate("commands"), scripted: rate("script_commands"),
      received: rate("bytes_in"), sent: rate("bytes_out"), busy: rate("seconds"),
    };
  });
}

// withoutRates returns the nodes that have sent figures, but are missing from the sums of rates. It returns none while no node has rates.
export function withoutRates(members, sample) {
  if (valuesOf(sample, "requests").length === 0) return [];
  return members.filter((n) => sample.nodes.has(n.id) && !Number.isFinite(sample.nodes.get(n.id).requests));
}

export const valuesOf = (sample, field) => [...sample.nodes.values()].map((n) => n[field]).filter(Number.isFinite);
export const over = (values, combine) => (values.length > 0 ? combine(values) : null);
export const sum = (values) => values.reduce((a, b) => a + b, 0);

// percentile estimates the time in µs within which a share of some nodes' commands ended; null if they ran no command.
// It returns the estimate, and the limits of its bucket in the histogram: the true time lies between them.
export function percentile(nodes, share) {
  const histograms = nodes.map((n) => n?.latency).filter(Boolean);
  if (histograms.length === 0) return null;
  const { limits } = histograms[0];
  const counts = histograms[0].counts.map((_, i) => histograms.reduce((sum, h) => sum + (h.counts[i] ?? 0), 0));
  let rank = share * counts.reduce((a, b) => a + b, 0);
  if (rank === 0) return null;
  let i = 0;
  for (; i < counts.length - 1 && rank > counts[i]; i++) rank -= counts[i];
  const [lower, upper] = [(limits[i - 1] ?? 0) / 1000, limits[i] / 1000];
  // The last bucket also has all slower commands.
  return { estimate: lower + (upper - lower) * (rank / counts[i]), lower, upper: i < counts.length - 1 ? upper : Infinity };
}
