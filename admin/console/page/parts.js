// Small parts that several panels use.
import { html, svg } from "./dom.js";

const circle = "M8 1.5a6.5 6.5 0 1 0 0 13a6.5 6.5 0 0 0 0-13z";

// Each tone has its own shape, for readers who cannot tell the colours apart.
const shapes = {
  good: `${circle}M5.2 8.2l2 2l3.6-4.2`,
  warn: "M8 1.8l6.8 12H1.2zM8 6.3v3.4M8 11.7v.1",
  bad: "M5.3 1.5h5.4l3.8 3.8v5.4l-3.8 3.8H5.3l-3.8-3.8V5.3zM5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4",
  busy: `${circle}M8 4.5V8l2.4 1.6`,
  unknown: `${circle}M5.2 8h5.6`,
};

export const icon = (tone) => svg("svg", { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: shapes[tone] }));
export const state = (tone, text, more) => html("span", { class: ["state", tone, more] }, icon(tone), text);
export const badge = (node) => html("span", { class: ["badge", node.colour], "aria-hidden": "true" }, node.number);
export const note = (text, tone) => html("p", { class: ["note", tone] }, text);
export const foot = (...sentences) => sentences.some(Boolean) && html("p", { class: "foot" }, sentences.filter(Boolean).join(" "));
export const detail = (text) => text && html("div", { class: "muted small" }, text);
export const fact = (name, value) => html("div", {}, html("dt", {}, name), html("dd", {}, value));

// clipped shows two lines of a text, unless "Full text" is checked in its card.
export const clipped = (text, content = text) => html("span", { class: "clip", title: text }, content);

// swatch is a piece of a line, for a legend.
export const swatch = (style) => svg("svg", { width: 24, height: 10, "aria-hidden": "true" }, svg("path", { class: style, d: "M1 5h22" }));

// table makes a table that scrolls by itself. A column is [title, classes, function from a row to its cell].
export function table(label, columns, rows, rowClass = () => null) {
  const head = columns.map(([title, style]) => html("th", { scope: "col", class: style.replace("mono", "") }, title));
  const body = rows.map((row) => html("tr", { class: rowClass(row) }, columns.map(([, style, cell]) => html("td", { class: style }, cell(row)))));
  return html("div", { class: "scroll", tabindex: 0, role: "group", "aria-label": label },
    html("table", {}, html("thead", {}, html("tr", {}, head)), html("tbody", {}, body)));
}
