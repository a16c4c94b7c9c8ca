// Geometry of the ring. Angles are in turns, clockwise from the top, and the centre is at 0, 0.

export function point(radius, turn) {
  const radians = turn * 2 * Math.PI;
  return [radius * Math.sin(radians), -radius * Math.cos(radians)].map((n) => Math.round(n * 100) / 100);
}

// sweep continues a path along a circle. It draws two halves, because one SVG arc cannot be a full circle.
function sweep(radius, from, to) {
  const half = (turn) => `A${radius} ${radius} 0 0 ${to > from ? 1 : 0} ${point(radius, turn)}`;
  return half((from + to) / 2) + half(to);
}

export const arc = (radius, from, to) => `M${point(radius, from)}${sweep(radius, from, to)}`;
export const sector = (inner, outer, from, to) => `${arc(outer, from, to)}L${point(inner, to)}${sweep(inner, to, from)}Z`;

// chord returns a curve between two points, each [radius, angle], that stays outside the circle of the hub.
export function chord([outer, from], [inner, to], hub) {
  const way = ((to - from + 1.5) % 1) - 0.5;
  const lead = 0.27 * way;
  // This radius of the control points puts the middle of the curve at the radius of the bend.
  const bend = hub + 18 * (1 - 2 * Math.abs(way));
  const pull = (8 * bend - (outer + inner) * Math.cos(Math.PI * way)) / (6 * Math.cos(Math.PI * (way - 2 * lead)));
  return `M${point(outer, from)}C${point(pull, from + lead)} ${point(pull, to - lead)} ${point(inner, to)}`;
}

// arrange gives each node an arc with the partitions of which it is the first owner. The order of partition numbers would scatter
// every node around the circle. Within an arc, partitions that look alike are neighbours.
export function arrange({ members, racks, partitions }) {
  const byFirst = Map.groupBy(partitions, (p) => p.owners[0]);
  const gap = members.length > 1 ? Math.min(0.008, 0.12 / members.length) : 0;
  const leastSize = partitions.length / Math.max(8, 1.25 * members.length);
  const sizeOf = (node) => Math.max(byFirst.get(node)?.length ?? 0, leastSize);
  const unit = (1 - gap * members.length) / members.reduce((sum, node) => sum + sizeOf(node), 0);
  let at = gap / 2;
  return (racks?.flatMap((r) => r.nodes) ?? members).map((node) => {
    const [from, size] = [at, sizeOf(node) * unit];
    at += size + gap;
    const own = (byFirst.get(node) ?? []).map((p) => ({ ...p, look: lookOf(p) })).sort((a, b) => (a.look < b.look ? -1 : a.look > b.look ? 1 : 0));
    own.forEach((p, i) => Object.assign(p, { from: from + (size * i) / own.length, to: from + (size * (i + 1)) / own.length }));
    return { node, from, to: from + size, middle: from + size / 2, partitions: own };
  });
}

const lookOf = (p) => [p.health, p.next ? 1 : 0, p.owners.map((n) => +n.alive), p.owners.map((n) => String(n.number).padStart(4))].join();

// runs joins neighbouring partitions for which valueOf is the same, and leaves out those for which it is false or undefined.
export function runs(partitions, valueOf) {
  const all = [];
  for (const p of partitions) {
    const value = valueOf(p);
    if (all.length > 0 && all.at(-1).value === value) all.at(-1).to = p.to;
    else all.push({ value, from: p.from, to: p.to, first: p });
  }
  return all.filter((run) => run.value);
}
