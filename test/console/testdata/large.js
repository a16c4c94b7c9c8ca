// Makes up the answers of a ring that is too large to start in a test. Nodes 5 and 9 are down, nodes 2 and 3 run a newer version, and
// the last node is joining. The first three nodes have a tier, which node 3 cannot reach. Only the newer version reports
// the wait for admission, and node 3 is overloaded. From 100 nodes on, the rack zone-b is down.

export async function pretend(page, size, partitions) {
  const answers = { overview: overview(size, partitions), stats: stats(size), timeline: () => timeline(size) };
  await page.route(/\/console\/api\/(overview|stats|timeline)$/, (route) => route.fulfill({ json: answers[route.request().url().split("/").pop()]() }));
}

const idOf = (i) => i.toString(16).padStart(16, "0");
const isUp = (i, size) => i !== 4 && i !== 8 && (size < 100 || i % 3 !== 1);

function overview(size, partitions) {
  let seed = 1;
  const random = (n) => (seed = (seed * 48271) % 2147483647) % n;
  const owners = Array.from({ length: partitions }, (_, p) => {
    const list = new Set([p % (size - 1)]);
    while (list.size < 3) list.add(random(size - 1));
    return [...list];
  });
  const moves = {};
  owners.forEach((list, p) => {
    if (random(size) < 3) moves[p] = list.with(random(3), size - 1);
  });
  const members = Array.from({ length: size }, (_, i) => ({
    id: idOf(i), name: `rondo-${i + 1}`, client: `10.0.0.${i + 1}:6379`, rack: `zone-${"abc"[i % 3]}`, alive: isUp(i, size),
    version: i === 1 || i === 2 ? "1.3.0" : "1.2.3~rc.1+git20261226232637.e53e9aa3", vnodes: owners.filter((list) => list.includes(i)).length,
  }));
  const moving = Object.keys(moves).length;
  Object.assign(members.at(-1), { moves_epoch: 7, partitions_done: 20, partitions_left: moving - 20, bytes_left: 3e9 });
  const health = { verdict: "NO QUORUM", reasons: ["Nodes rondo-5 and rondo-9 are down."], next: "Start rondo-5: rondo admin ring wait --healthy" };
  return () => ({
    ring: { state: "formed", name: "made-up", epoch: 7, stage: "copying", members, health },
    nodes: { self: idOf(0), nodes: [] },
    placement: { members: members.map((m) => m.id), owners, moves },
  });
}

// The clocks of these nodes are decades behind the browser's.
function timeline(size) {
  const points = (i) => Array.from({ length: 120 }, (_, step) => ({
    time_ms: 9e7 - 30_000 * (119 - step), requests: 3300 + 10 * step + 35 * i, latency: [80, 19, 2], memory_bytes: 3e9 + 2e7 * i, disk_bytes: 9e10 + 1e9 * i,
  }));
  const nodes = Array.from({ length: size }, (_, i) => ({ id: idOf(i), points: isUp(i, size) ? points(i) : null }));
  return { now_ms: 9e7 + 5000, step_ms: 30_000, limits_ns: [1e5, 1e6, 1e7], nodes };
}

function stats(size) {
  let round = 0;
  return () => {
    round++;
    const nodes = Array.from({ length: size }, (_, i) => ({
      id: idOf(i), incarnation: 1, counted_from_seconds: 0, uptime_seconds: 9e4 + 2 * round, commands: round * (9000 + 70 * i), errors: 0, cpu_seconds: round / 2,
      latency: { limits_ns: [1e5, 1e6, 1e7], counts: [80 * round, 19 * round, 2 * round] }, keys: 2e7, clients: 40,
      memory_bytes: 3e9 + 2e7 * i, memory_limit_bytes: 2 ** 33, disk_bytes: 9e10 + 1e9 * i, disk_free_bytes: 4e11,
      time_ms: 9e7, backup: { success_ms: 9e7 - 3 * 3600_000, failed: i === 1 },
      admission: i === 1 || i === 2 ? { wait_ms: 2500 * (i - 1), waiting_clients: 480 * (i - 1) } : undefined,
      tier: i < 3 ? {
        state: i === 2 ? "unreachable" : "tiering", local_bytes: 8e10, local_limit_bytes: 9e10, remote_bytes: 2 ** 40, cache_hits: 3, cache_misses: 1,
        gets: 300 * round, puts: 8 * round, lists: 1, deletes: 0, failures: i,
      } : undefined,
    }));
    return { nodes: nodes.filter((_, i) => isUp(i, size)), missing: [idOf(4), idOf(8)] };
  };
}
