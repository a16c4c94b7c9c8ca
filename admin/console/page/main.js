// Polls the node, and passes the answers to the panels.
import { showActivity, showNoActivity } from "./activity.js";
import { Refusal, ask, explain, poll, readiness } from "./api.js";
import { showCharts, showTotals } from "./charts.js";
import { byId, html, show } from "./dom.js";
import { History } from "./history.js";
import { showSession } from "./login.js";
import { Lookup } from "./lookup.js";
import { modelOf } from "./model.js";
import { showNodes } from "./nodes.js";
import { showRing } from "./ring.js";
import { showTier } from "./tier.js";
import { showPaused, showSilence, showStarting, showVerdict } from "./verdict.js";

const everyMs = 2000;
const pastEveryMs = 60_000;

const history = new History();
const lookup = new Lookup(draw);
let session = null;
let model = null; // null until the node has served an overview
let heardMs = 0;
let selected = null; // the id of the highlighted node
let polling = false;
let pastMs = 0; // when the last hour was fetched

function draw() {
  if (!model) return;
  if (!model.byId.has(selected)) selected = null;
  showRing(model, selected, lookup.partition);
  lookup.show(model, session.refusal);
  drawFigures();
}

function drawFigures() {
  showTotals(model, history);
  showNodes(model, history, selected);
  showCharts(model, history, selected);
  showTier(model, history, selected);
}

function showPlace({ ring, self }) {
  show(byId("place"), ring.name && ring.name !== "rondo" && [html("strong", {}, ring.name), " · "], self && `Console of ${self.name}`);
}

async function refresh() {
  try {
    session = await ask("session");
    if (!showSession(session)) return;
    const fresh = modelOf(await ask("overview"));
    showPlace(fresh);
    byId("details").hidden = session.starting;
    if (session.starting) return showStarting(fresh, await readiness());
    [model, heardMs] = [fresh, Date.now()];
    showVerdict(model);
    byId("details").classList.remove("stale");
    draw();
    if (!polling) [refreshStats, refreshActivity].forEach((task) => poll(everyMs, task));
    polling = true;
  } catch (error) {
    if (error.status === 401) return; // the next round shows the login form
    byId("details").classList.add("stale");
    showSilence(byId("details").hidden ? null : model, heardMs, error instanceof Refusal && error.message);
  } finally {
    pauseIfHidden();
  }
}

const live = () => !byId("details").hidden && !byId("details").classList.contains("stale");

async function refreshStats() {
  if (!live()) return;
  const stats = await ask("stats").catch(() => null); // refresh reports a node that does not answer
  if (!stats) return;
  history.add(stats, Date.now());
  drawFigures();
  if (history.samples.length === 1 || Date.now() - pastMs > pastEveryMs) await refreshPast();
}

async function refreshPast() {
  const timeline = await ask("timeline").catch(() => null);
  if (!timeline) return;
  pastMs = Date.now();
  history.past.add(timeline, pastMs);
  drawFigures();
}

async function refreshActivity() {
  if (!live()) return;
  if (session.refusal) return showNoActivity(session.refusal);
  await ask("activity").then((activity) => showActivity(activity, model, session), (error) => showNoActivity(explain(error)));
}

// The title of a hidden tab must not go on saying HEALTHY.
function pauseIfHidden() {
  if (document.hidden && byId("login").hidden) showPaused();
}

document.addEventListener("visibilitychange", pauseIfHidden);
document.addEventListener("click", ({ target }) => {
  const { node, key, db } = target.closest("[data-node], [data-db]")?.dataset ?? {};
  if (node) {
    selected = node === selected ? null : node;
    draw();
  } else if (db) {
    lookup.find(Number(db), key ?? "");
    byId("key").focus();
  }
});

poll(everyMs, refresh);
