// The last hour as the nodes have recorded it, in the form of History's samples.

const keepMs = 3600_000;

export class Past {
  #steps = new Map(); // from a time of the nodes' clocks to a Map from id to figures
  #samples = [];

  // add merges an answer that arrived at ms of the browser's clock. The points of a node that has stopped since stay.
  add({ now_ms, step_ms, limits_ns, nodes }, ms) {
    const steps = new Map();
    for (let at = Math.ceil((now_ms - keepMs) / step_ms) * step_ms; at <= now_ms; at += step_ms) steps.set(at, this.#steps.get(at) ?? new Map());
    for (const { id, points } of nodes) {
      for (const p of points ?? []) {
        const latency = p.latency && { limits: limits_ns, counts: p.latency };
        steps.get(p.time_ms)?.set(id, { memory: p.memory_bytes, disk: p.disk_bytes, requests: p.requests, latency });
      }
    }
    this.#steps = steps;
    const all = [...steps].map(([at, figures]) => ({ ms: at - now_ms + ms, nodes: figures }));
    const known = (s) => s.nodes.size > 0;
    this.#samples = all.slice(all.findIndex(known), all.findLastIndex(known) + 1);
  }

  // followedBy continues the past with the browser's finer samples. The first of these has no rates, and would leave a gap.
  followedBy(samples) {
    if (this.#samples.length === 0) return samples;
    const live = samples.slice(1);
    return [...this.#samples.filter((s) => s.ms < (live[0]?.ms ?? Infinity)), ...live];
  }
}
