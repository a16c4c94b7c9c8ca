// Numbers with their units. A figure that is not known is a dash.

const known = (format) => (n) => (Number.isFinite(n) ? format(n) : "–");
const threeDigits = (n) => String(Number(n.toPrecision(3)));

function scaled(n, step, units) {
  let i = 0;
  for (; n >= step - 0.5 && i < units.length - 1; i++) n /= step;
  return threeDigits(n) + units[i];
}

export const count = known((n) => Math.round(n).toLocaleString("en-US"));
export const short = known((n) => scaled(n < 10 ? Math.round(n * 100) / 100 : n, 1000, ["", "k", "M", "B"]));
export const rate = known((n) => (n < 10 ? String(Math.round(n * 10) / 10) : count(n)));
export const percent = known((share) => `${count(100 * share)}%`);
export const bytes = known((n) => scaled(n, 1024, [" B", " KB", " MB", " GB", " TB", " PB"]));
export const micros = known((n) => scaled(n, 1000, [" µs", " ms", " s"]));
export const aboutMicros = known((n) => `~${micros(Number(n.toPrecision(2)))}`);
export const clock = known((ms) => new Date(ms).toLocaleTimeString("en-GB"));
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

export const seconds = known((n) => {
  const s = Math.round(n);
  if (s < 120) return `${s} s`;
  if (s < 7200) return `${Math.floor(s / 60)} min`;
  return s < 172800 ? `${Math.floor(s / 3600)} h` : `${count(Math.floor(s / 86400))} days`;
});

// names joins the names of nodes with "and" or "or". It only counts the names that would make a sentence long.
export function names(nodes, word) {
  const all = nodes.map((n) => n.name);
  if (all.length > 5) all.splice(4, Infinity, word === "or" ? `one of ${all.length - 4} other nodes` : `${all.length - 4} other nodes`);
  return [all.slice(0, -1).join(", "), all.at(-1)].filter(Boolean).join(` ${word} `);
}

// moment is the time of day, or the date if that is not today.
export function moment(ms) {
  const then = new Date(ms);
  return then.toDateString() === new Date().toDateString() ? clock(ms) : then.toLocaleDateString("en-GB", { day: "numeric", month: "short" });
}
