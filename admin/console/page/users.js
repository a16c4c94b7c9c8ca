// The table of usage by user, summed over the nodes.
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { over, sum } from "./history.js";
import { readable } from "./names.js";
import { foot, note, table } from "./parts.js";

const meaning = "Time/s is how long the user's connections waited for replies in each second.";

export function showUsers({ members }, { latest, users }) {
  const rows = [...Map.groupBy([...users.values()].flatMap((list) => list ?? []), (u) => u.name)].map(([name, parts]) => {
    const total = (field) => over(parts.map((u) => u[field]).filter(Number.isFinite), sum);
    return { name, commands: total("commands"), requests: total("requests"), received: total("received"), sent: total("sent"), busy: total("busy") };
  }).sort((a, b) => b.requests - a.requests || b.commands - a.commands);
  const missing = latest.ms ? members.filter((n) => !users.get(n.id)) : [];
  const remark = missing.length > 0 && `No usage figures from ${format.names(missing, "and")}.`;
  show(byId("users"), rows.length === 0 ? note("There is no usage to show yet.") : table("Users", [
    ["User", "text", (u) => html("span", { class: "clip" }, readable(u.name))],
    ["Requests/s", "number", (u) => format.rate(u.requests)],
    ["In/s", "number", (u) => format.bytes(u.received)],
    ["Out/s", "number", (u) => format.bytes(u.sent)],
    ["Time/s", "number", (u) => format.micros(u.busy && 1e6 * u.busy)],
    ["All requests", "number medium", (u) => format.count(u.commands)],
  ], rows), foot([rows.length > 0 && meaning, remark].filter(Boolean).join(" ")));
}
