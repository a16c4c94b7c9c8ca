// The table of hot keys. Its rows keep their places while the reader chooses a key, and the whole list is one tab stop.
import { byId, html } from "./dom.js";
import * as format from "./format.js";
import { readable } from "./names.js";
import { clipped } from "./parts.js";

// While the order is kept, new keys come last, up to this length.
const maxRows = 64;

let shown = [];

const idOf = ({ db, key, key_bytes, sum }) => [db, key_bytes, sum, key].join();

// The selector :focus-within would not match while another window is in front.
export const orderIsKept = () => byId("hot").contains(document.activeElement) || byId("hot").matches(":has(.scroll:hover)");

// hotRows returns the rows for a fresh list. If the order is kept, a key that has left the list stays without its rates.
export function hotRows(keys) {
  const kept = orderIsKept() ? shown.map((k) => ({ ...k, per_second: null, writes_per_second: null })) : [];
  shown = [...new Map([...kept, ...keys].map((k) => [idOf(k), k])).values()].slice(0, maxRows);
  return shown;
}

export const hotColumns = [
  ["Key", "mono", keyCell],
  ["DB", "number", (k) => String(k.db)],
  ["Requests/s", "number", (k) => format.rate(k.per_second)],
  ["Writes/s", "number medium", (k) => format.rate(k.writes_per_second)],
];

const isWhole = ({ key, key_bytes: size }) => key.replace(/\\(x..|.)/g, "?").length >= size;

// keyCell is a button that finds the key, unless the node has sent only the start of the key.
function keyCell(k) {
  const name = readable(k.key);
  if (!isWhole(k)) return clipped(`${name}…`);
  const tabindex = k === shown.find(isWhole) ? 0 : -1;
  return html("button", { type: "button", class: "plain", tabindex, "data-db": String(k.db), "data-key": name }, clipped(name || '""'));
}

byId("hot").addEventListener("keydown", (event) => {
  const by = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  const buttons = [...byId("hot").querySelectorAll("button")];
  const next = by && buttons[buttons.indexOf(event.target) + by];
  if (!next) return;
  event.preventDefault();
  next.focus();
});
