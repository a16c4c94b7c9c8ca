// The form that finds a key, and its result.
import { attempt, explain } from "./api.js";
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { conditionOf } from "./model.js";
import { escaped } from "./names.js";
import { badge, fact, foot, note, state, table } from "./parts.js";

const notation = "Type the key as it is. Only \\xNN is special: it stands for any byte, so \\x5c is a backslash before an x.";
const hint = `Shows where a key is stored, whether its replicas agree, and the start of its value. ${notation}`;

const agreements = {
  agree: ["good", "All replicas have the latest write."],
  differ: ["warn", "The replicas differ. A write may be on its way: find the key again to check."],
  partial: ["warn", "Not all replicas answered. A missing replica may have a newer write."],
  silent: ["bad", "No replica answered."],
};

export class Lookup {
  #question = null; // { db, key }
  #result = null;
  #message = foot(hint); // shown while there is no result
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
    this.#question = { db, key };
    this.#result = null;
    this.#message = note("Waiting for the replicas…");
    this.#changed();
    return this.#ask();
  }

  async #ask() {
    const turn = ++this.#asked;
    const { db, key } = this.#question;
    const [result, error] = await attempt("key", { db, key: escaped(key) });
    if (turn !== this.#asked) return;
    this.#result = result && !result.refusal ? { ...result, db, key, ms: Date.now() } : null;
    this.#message = this.#result ? null : note(result?.refusal ?? explain(error), "warn");
    this.#changed();
  }

  show(model, refusal) {
    // A result or an error is out of date once a node has failed or returned, or the ring has changed.
    const circumstances = [model.ring.epoch, model.members.map(conditionOf)].join();
    if (this.#question && circumstances !== this.#circumstances) this.#ask();
    this.#circumstances = circumstances;
    byId("lookup").hidden = Boolean(refusal);
    show(byId("found"), refusal ? note(refusal) : this.#result ? describe(this.#result, model) : this.#message.cloneNode(true));
  }
}

function describe(key, model) {
  const exists = key.type !== "none" && key.type !== "";
  const [tone, sentence] = agreements[key.agreement];
  return [
    html("p", { class: "answer" }, answer(key)),
    html("dl", { class: "facts" },
      exists && [
        fact("Type", key.type),
        fact("TTL", key.ttl_ms < 0 ? "none" : format.seconds(key.ttl_ms / 1000)),
        fact("Stored size", format.bytes(key.bytes)),
        key.length >= 0 && (key.type === "string" ? fact("Length", format.bytes(key.length)) : fact("Elements", format.count(key.length))),
        key.siblings > 1 && fact("Siblings", key.siblings),
      ],
      fact("Slot", String(key.slot)), fact("Partition", String(key.partition)), fact("Read at", format.clock(key.ms))),
    html("ul", { class: "replicas", "aria-label": "Replicas" }, key.replicas.map((r) => replica(r, exists && key.agreement, model))),
    key.replicas.length > 1 && (exists || tone !== "good") && state(tone, key.hints > 0 ? `${sentence} Hints that wait: ${key.hints}.` : sentence, "line"),
    exists ? html("div", { class: "preview" }, preview(key.preview), foot(key.preview.note)) : foot(key.key.includes("\\") && notation),
  ];
}

// answer names the key, because the form may hold another key by now.
function answer({ db, key, type, agreement }) {
  const name = html("bdi", { class: "mono" }, key || '""');
  if (type !== "none") return ["Key ", name, ` in database ${db}`];
  return [agreement === "agree" ? "There is no key " : "The lookup found no key ", name, ` in database ${db}.`];
}

// replica has no mark of agreement if there is no key to agree on.
function replica({ node: id, address, state: condition, behind }, agreement, model) {
  const node = model.byId.get(id);
  let mark = agreement && ["good", agreement === "partial" ? "answered" : "latest"];
  if (behind) mark = ["warn", `behind: ${behind.join(", ")}`];
  if (condition !== "alive") mark = ["bad", condition === "dead" ? "down" : "no answer"];
  return html("li", { class: "node" }, node && badge(node), node?.name ?? address, mark && state(...mark, "small"));
}

function preview({ text, columns, rows }) {
  if (rows) return table("Value", columns.map((title, i) => [title, "mono", (row) => row[i]]), rows);
  return text && html("pre", { class: "scroll", tabindex: 0, role: "group", "aria-label": "Value" }, text);
}
