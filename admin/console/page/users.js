// The table of usage by user, summed over the nodes.
import { byId, show } from "./dom.js";
import * as format from "./format.js";
import { over, sum, withoutRates } from "./history.js";
import { readable } from "./names.js";
import { clipped, detail, foot, note, table } from "./parts.js";

const meaning = "Requests include refused commands and the commands that scripts call. Time/s is how long the user's connections waited for replies in each second.";
const fields = ["commands", "requests", "scripted", "received", "sent", "busy"];

export function showUsers({ members }, { latest, users }) {
  const rows = [...Map.groupBy([...users.values()].flat(), (u) => u.name)].map(([name, parts]) => {
    const total = (field) => over(parts.map((u) => u[field]).filter(Number.isFinite), sum);
    return { name, ...Object.fromEntries(fields.map((field) => [field, total(field)])) };
  }).sort((a, b) => b.requests - a.requests || b.commands - a.commands);
  const missing = latest.ms ? members.filter((n) => !users.has(n.id)) : [];
  const unrated = withoutRates(members, latest);
  show(byId("users"), rows.length === 0 ? note("There is no usage to show yet.") : table("Users", [
    ["User", "text", (u) => clipped(readable(u.name))],
    ["Requests/s", "number", (u) => [format.rate(u.requests), detail(u.scripted > 0 && `${format.rate(u.scripted)} in scripts`)]],
    ["In/s", "number", (u) => format.bytes(u.received)],
    ["Out/s", "number", (u) => format.bytes(u.sent)],
    ["Time/s", "number", (u) => format.micros(u.busy && 1e6 * u.busy)],
    ["All requests", "number medium", (u) => format.count(u.commands)],
  ], rows), foot(
    rows.length > 0 && meaning,
    rows.some((u) => u.scripted > 0) && "A user's rate limit counts each script once.",
    missing.length > 0 && `No usage figures from ${format.names(missing, "and")}.`,
    unrated.length > 0 && `No rates from ${format.names(unrated, "and")} yet.`));
}
