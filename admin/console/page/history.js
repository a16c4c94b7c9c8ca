// Keeps the samples of the last minutes, and turns the nodes' counters into rates.
import { Past } from "./past.js";

const keepMs = 10 * 60_000;
// After a longer pause, such as a hidden tab, the samples begin anew, and the nodes' own records fill the pause.
const longestPauseMs = 10_000;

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
    const nodes = renew(this.latest.nodes, (before, now) => ({ ...levels(now), ...rates(before, now) }));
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

// rates returns nothing if the counters have begun again, after a restart or CONFIG RESETSTAT.
function rates(before, now) {
  if (before?.incarnation !== now.incarnation) return null;
  const change = (field) => now[field] - before[field];
  const seconds = change("uptime_seconds");
  const counts = (now.latency.counts ?? []).map((n, i) => n - before.latency.counts[i]);
  if (seconds <= 0 || change("commands") < 0 || change("errors") < 0 || counts.some((n) => n < 0)) return null;
  return {
    requests: change("commands") / seconds, errors: change("errors") / seconds, cpu: change("cpu_seconds") / seconds,
    latency: { limits: now.latency.limits_ns, counts }, tierRequests: (tierRequests(now) - tierRequests(before)) / seconds,
  };
}

// usageOf returns the figures of a node's users; null if the node has run commands, but does not count them by user.
function usageOf(before, now) {
  if (!now.users) return now.commands > 0 ? null : [];
  const seconds = rates(before, now) ? now.uptime_seconds - before.uptime_seconds : NaN;
  const earlier = new Map(before?.users?.map((u) => [u.name, u]));
  return now.users.map((user) => {
    const rate = (field) => {
      const change = user[field] - (earlier.get(user.name)?.[field] ?? 0);
      return change < 0 ? NaN : change / seconds;
    };
    return { name: user.name, commands: user.commands, requests: rate("commands"), received: rate("bytes_in"), sent: rate("bytes_out"), busy: rate("seconds") };
  });
}

export const valuesOf = (sample, field) => [...sample.nodes.values()].map((n) => n[field]).filter(Number.isFinite);
export const over = (values, combine) => (values.length > 0 ? combine(values) : null);
export const sum = (values) => values.reduce((a, b) => a + b, 0);

// percentile returns the time in µs within which a share of some nodes' commands ended; null if they ran no command.
export function percentile(nodes, share) {
  const histograms = nodes.map((n) => n?.latency).filter(Boolean);
  if (histograms.length === 0) return null;
  const { limits } = histograms[0];
  const counts = histograms[0].counts.map((_, i) => histograms.reduce((sum, h) => sum + (h.counts[i] ?? 0), 0));
  let rank = share * counts.reduce((a, b) => a + b, 0);
  if (rank === 0) return null;
  for (const [i, n] of counts.entries()) {
    const lower = limits[i - 1] ?? 0;
    if (rank <= n) return (lower + ((limits[i] ?? lower) - lower) * (rank / n)) / 1000;
    rank -= n;
  }
  return limits.at(-1) / 1000;
}
