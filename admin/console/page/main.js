// Polls the node, and passes the answers to the panels.
import { showActivity, showNoActivity } from "./activity.js";
import { Refusal, ask, attempt, explain, poll, readiness } from "./api.js";
import { showCharts } from "./charts.js";
import { byId, html, show } from "./dom.js";
import { History } from "./history.js";
import { showSession } from "./login.js";
import { Lookup } from "./lookup.js";
import { markUnknown, modelOf } from "./model.js";
import { escaped } from "./names.js";
import { showNodes } from "./nodes.js";
import { showNotice } from "./notice.js";
import { showRing } from "./ring.js";
import { showTier } from "./tier.js";
import { showTotals } from "./totals.js";
import { showUsers } from "./users.js";
import { showPaused, showSilence, showStarting, showVerdict } from "./verdict.js";

const everyMs = 2000;
const pastEveryMs = 60_000;

const waitingText = "The page waits for new figures.";

const history = new History();
const lookup = new Lookup(draw);
let session = null;
let model = null; // null until the node has served an overview
let trouble = null; // why the latest sample is old; null while it is fresh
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
  showNotice(model, history.latest, trouble);
  showTotals(model, history);
  showNodes(model, history, selected);
  showCharts(model, history, selected);
  showTier(model, history, selected);
  showUsers(model, history);
}

function showPlace({ ring, self }) {
  show(byId("place"), ring.name && ring.name !== "rondo" && [html("strong", {}, ring.name), " · "], self && `Console of ${self.name}`);
}

async function refresh() {
  try {
    session = await ask("session");
    if (!showSession(session)) return;
    const fresh = modelOf(await ask("overview"), Date.now());
    showPlace(fresh);
    byId("details").hidden = session.starting;
    if (session.starting) return showStarting(fresh, await readiness());
    model = fresh;
    showVerdict(model);
    draw();
    if (!polling) [refreshStats, refreshActivity].forEach((task) => poll(everyMs, task));
    polling = true;
  } catch (error) {
    if (error.status === 401) return; // the next round shows the login form
    showSilence(byId("details").hidden ? null : model, error instanceof Refusal && error.message);
    if (model) markUnknown(model);
    trouble = waitingText;
    draw();
  } finally {
    pauseIfHidden();
  }
}

const live = () => !byId("details").hidden && !model.unknown;

async function refreshStats() {
  if (!live()) return;
  const [stats, error] = await attempt("stats");
  if (stats) history.add(stats, Date.now());
  trouble = error && explain(error);
  drawFigures();
  pauseIfHidden();
  if (stats && (history.samples.length === 1 || Date.now() - pastMs > pastEveryMs)) await refreshPast();
}

async function refreshPast() {
  const [timeline] = await attempt("timeline");
  if (!timeline) return;
  pastMs = Date.now();
  history.past.add(timeline, pastMs);
  drawFigures();
}

const clientFilter = () => byId("filter").value.trim();

async function refreshActivity() {
  if (!live()) return;
  if (session.refusal) return showNoActivity(session.refusal);
  const filter = clientFilter();
  const [activity, error] = await attempt(filter ? `activity?${new URLSearchParams({ clients: escaped(filter) })}` : "activity");
  if (filter !== clientFilter()) return; // the answer is for an earlier filter
  if (error) return showNoActivity(explain(error));
  showActivity(activity, filter, model, session);
}

// The title of a hidden tab must not go on saying HEALTHY, and its figures are old when it is shown again.
function pauseIfHidden() {
  if (!document.hidden || !byId("login").hidden) return;
  showPaused();
  trouble = waitingText;
  draw();
}

byId("filter").addEventListener("change", refreshActivity);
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
