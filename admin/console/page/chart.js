// A line chart over time, with axes and a legend. The pointer and the arrow keys move a cursor, whose values the legend shows.
import { html, show, svg } from "./dom.js";
import * as format from "./format.js";
import { swatch } from "./parts.js";

const height = 150;
const margin = { left: 50, right: 4, top: 8, bottom: 20 };
const leastSpanMs = 60_000;
const tickSeconds = [15, 30, 60, 120, 300, 600, 900, 1200, 1800];

export class Chart {
  #element;
  #options;
  #data = { times: [], series: [] };
  #cursorMs = null;

  // options: title; axis and value, which format numbers; base, which is 1024 for bytes; logarithmic.
  constructor(element, options) {
    this.#element = element;
    this.#options = options;
    element.addEventListener("pointermove", (e) => this.#point(e));
    element.addEventListener("keydown", (e) => this.#step(e));
    for (const name of ["pointerleave", "focusout"]) element.addEventListener(name, () => this.#moveCursor(null));
    new ResizeObserver(() => requestAnimationFrame(() => this.#draw())).observe(element);
  }

  // update takes a note, times in ms, and series of { name, style, values }. A value of null is a gap. A series without a name has no legend.
  update(data) {
    this.#data = data;
    this.#draw();
  }

  #moveCursor(ms) {
    this.#cursorMs = ms ?? null;
    this.#draw();
  }

  #point(event) {
    const plot = event.target.closest(".plot");
    if (!plot) return this.#moveCursor(null);
    const { x } = this.#timeScale();
    const distance = (ms) => Math.abs(x(ms) - event.clientX + plot.getBoundingClientRect().left);
    this.#moveCursor(this.#data.times.toSorted((a, b) => distance(a) - distance(b))[0]);
  }

  #step(event) {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!by) return;
    event.preventDefault();
    this.#moveCursor(this.#data.times[Math.max(0, this.#index() + by)]);
  }

  #index() {
    const at = this.#data.times.indexOf(this.#cursorMs);
    return at >= 0 ? at : this.#data.times.length - 1;
  }

  #timeScale() {
    const { times } = this.#data;
    const width = Math.max(this.#element.firstElementChild?.clientWidth ?? 0, 200);
    const last = times.at(-1) ?? Date.now();
    const first = Math.min(times[0] ?? last, last - leastSpanMs);
    return { width, first, last, x: (ms) => round(margin.left + ((ms - first) / (last - first)) * (width - margin.left - margin.right)) };
  }

  #draw() {
    const { title, axis, value, base, logarithmic } = this.#options;
    const { times, series, note } = this.#data;
    const scale = this.#timeScale();
    const known = series.flatMap((s) => s.values).filter((v) => v !== null);
    const { ticks, share } = logarithmic ? logarithmicScale(known) : linearScale(known, base);
    const y = (v) => round(margin.top + (1 - share(v)) * (height - margin.top - margin.bottom));
    const at = this.#index();
    const pointing = times[at] === this.#cursorMs;
    show(this.#element,
      html("header", {}, html("h2", {}, title), html("span", { class: "muted" }, pointing ? `at ${format.clock(times[at])}` : note)),
      svg("svg", { class: "plot", width: "100%", height, tabindex: 0, role: "img", "aria-label": `${title} over time. The arrow keys choose the time for the legend.` },
        svg("g", {}, ticks.map((v) => [
          svg("path", { class: "grid", d: `M${margin.left} ${Math.round(y(v)) + 0.5}H${scale.width - margin.right}` }),
          svg("text", { x: margin.left - 7, y: y(v) + 4, "text-anchor": "end" }, v === 0 ? "0" : axis(v)),
        ])),
        svg("g", {}, timeTicks(scale).map((ms) => svg("text", { x: scale.x(ms), y: height - 3, "text-anchor": "middle" }, format.clock(ms)))),
        svg("g", {}, series.map((s) => svg("path", { class: ["series", ...s.style], d: line(s.values, (i) => `${scale.x(times[i])} ${y(s.values[i])}`) }))),
        pointing && svg("path", { class: "cursor", d: `M${scale.x(times[at])} ${margin.top}V${y(ticks[0])}` })),
      html("ul", { class: "legend" }, series.filter((s) => s.name).map((s) =>
        html("li", {}, swatch(["series", ...s.style]), html("span", {}, s.name), html("b", {}, value(s.values[at]))))));
  }
}

const round = (n) => Math.round(n * 10) / 10;

// line lifts the pen at gaps. "h0" makes a dot of a value that stands alone.
const line = (values, place) => values.map((v, i) => (v === null ? "" : (values[i - 1] ?? null) === null ? `M${place(i)}h0` : `L${place(i)}`)).join("");

// A scale has round values for its axis, and a function from a value to its share of the height.
function linearScale(values, base = 1000) {
  const largest = 1.05 * Math.max(1.5, ...values);
  const unit = base ** Math.max(0, Math.floor(Math.log(largest / 4) / Math.log(base)));
  const step = unit * [1, 2, 5, 10, 20, 50, 100, base / 4, base / 2, base].find((n) => n * unit >= largest / 4);
  const steps = Math.ceil(largest / step);
  return { ticks: Array.from({ length: steps + 1 }, (_, i) => i * step), share: (v) => v / (steps * step) };
}

function logarithmicScale(values) {
  const powers = values.length > 0 ? values.map((v) => Math.log10(Math.max(v, 1))) : [2, 3];
  const low = Math.floor(Math.min(...powers));
  const steps = Math.max(Math.ceil(Math.max(...powers)) - low, 2);
  return { ticks: Array.from({ length: steps + 1 }, (_, i) => 10 ** (low + i)), share: (v) => (Math.log10(Math.max(v, 1)) - low) / steps };
}

function timeTicks({ width, first, last, x }) {
  const step = 1000 * (tickSeconds.find((s) => x(first + 1000 * s) - x(first) >= 72) ?? tickSeconds.at(-1));
  const ticks = [];
  for (let ms = Math.ceil(first / step) * step; ms <= last; ms += step) ticks.push(ms);
  return ticks.filter((ms) => x(ms) < width - 20);
}
