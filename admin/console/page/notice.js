// Marks the parts of the page that are out of date, and says so in a notice that stays in view.
import { byId, show } from "./dom.js";
import * as format from "./format.js";
import { state } from "./parts.js";

// showNotice takes the model, the latest sample, and the reason why that sample is old, if it is.
export function showNotice(model, latest, trouble) {
  const age = latest.ms ? `The figures are old: they are from ${format.clock(latest.ms)}.` : "There are no figures yet.";
  const text = model.unknown
    ? `No answer from this node since ${format.clock(model.ms)}. The page is out of date.`
    : trouble && `${age} ${trouble}`;
  byId("details").classList.toggle("stale", Boolean(model.unknown));
  byId("details").classList.toggle("old-figures", Boolean(trouble));
  show(byId("notice"), text && state(model.unknown ? "bad" : "warn", text, "line"));
}
