// The form that finds a key, and its result.
import { ask, explain } from "./api.js";
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { badge, fact, foot, note, state, table } from "./parts.js";

const hint = "Shows where a key is stored, whether its replicas agree, and the start of its value. Write any byte as \\xNN, and a backslash as \\\\.";

const agreements = {
  agree: ["good", "All replicas have the latest write."],
  differ: ["warn", "The replicas differ. A write may be on its way: find the key again to check."],
  partial: ["warn", "Not all replicas answered. A missing replica may have a newer write."],
  silent: ["bad", "No replica answered."],
};

export class Lookup {
  #result = null;
  #message = foot(hint);
  #asked = 0;
  #circumstances = "";
  #changed;

  // changed is called when there is something new to show.
  constructor(changed) {
    this.#changed = changed;
    byId("lookup").addEventListener("submit", (event) => {
      event.preventDefault();
      this.find(byId("db").valueAsNumber, byId("key").value);
    });
  }

  get partition() {
    return this.#result?.partition;
  }

  find(db, key) {
    [byId("db").value, byId("key").value] = [db, key];
    return this.#ask(db, key);
  }

  async #ask(db, key) {
    const turn = ++this.#asked;
    const [result, error] = await ask("key", { db, key }).then((r) => [r], (e) => [null, e]);
    if (turn !== this.#asked) return;
    this.#result = result && !result.refusal ? { ...result, db, key, ms: Date.now() } : null;
    this.#message = this.#result ? null : note(result?.refusal ?? explain(error), "warn");
    this.#changed();
  }

  show(model, refusal) {
    // What the replicas said is out of date once a node has failed or returned, or the ring has changed.
    const circumstances = [model.ring.epoch, model.members.map((n) => n.alive)].join();
    if (this.#result && circumstances !== this.#circumstances) this.#ask(this.#result.db, this.#result.key);
    this.#circumstances = circumstances;
    byId("lookup").hidden = Boolean(refusal);
    show(byId("found"), refusal ? note(refusal) : this.#result ? describe(this.#result, model) : this.#message.cloneNode(true));
  }
}

function describe(key, model) {
  const exists = key.type !== "none" && key.type !== "";
  const [tone, sentence] = agreements[key.agreement];
  return [
    html("dl", { class: "facts" },
      fact("Type", exists ? key.type : key.type === "" ? "not known" : "no such key"),
      exists && [
        fact("TTL", key.ttl_ms < 0 ? "none" : format.seconds(key.ttl_ms / 1000)),
        fact("Stored size", format.bytes(key.bytes)),
        key.length >= 0 && (key.type === "string" ? fact("Length", format.bytes(key.length)) : fact("Elements", format.count(key.length))),
        key.siblings > 1 && fact("Siblings", key.siblings),
      ],
      fact("Slot", String(key.slot)), fact("Partition", String(key.partition)), fact("Read at", format.clock(key.ms))),
    html("ul", { class: "replicas", "aria-label": "Replicas" }, key.replicas.map((r) => replica(r, key.agreement, model))),
    key.replicas.length > 1 && state(tone, key.hints > 0 ? `${sentence} Hints that wait: ${key.hints}.` : sentence, "line"),
    exists && html("div", { class: "preview" }, preview(key.preview), foot(key.preview.note)),
  ];
}

function replica({ node: id, address, state: condition, behind }, agreement, model) {
  const node = model.byId.get(id);
  let [tone, text] = ["good", agreement === "partial" ? "answered" : "latest"];
  if (behind) [tone, text] = ["warn", `behind: ${behind.join(", ")}`];
  if (condition !== "alive") [tone, text] = ["bad", condition === "dead" ? "down" : "no answer"];
  return html("li", { class: "node" }, node && badge(node), node?.name ?? address, state(tone, text, "small"));
}

function preview({ text, columns, rows }) {
  if (rows) return table("Value", columns.map((title, i) => [title, "mono", (row) => row[i]]), rows);
  return text && html("pre", { class: "scroll", tabindex: 0, role: "group", "aria-label": "Value" }, text);
}
