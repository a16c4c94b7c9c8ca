// Hot keys, slow commands and clients of the whole ring.
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { hotColumns, hotRows, orderIsKept } from "./hot.js";
import { readable } from "./names.js";
import { clipped, detail, foot, note, table } from "./parts.js";

const denials = {
  slow: "Your user may not run SLOWLOG GET, so slow commands are not shown.",
  clients: "Your user may not run CLIENT LIST, so clients are not shown.",
};

const moreClients = "Use the filter to find the other clients. CLIENT LIST on a forwarding port lists all clients.";

export function showNoActivity(reason) {
  for (const id of ["hot", "slow", "clients"]) show(byId(id), note(reason));
}

// showActivity takes an answer whose clients were selected by filter.
export function showActivity(activity, filter, model, session) {
  const nameOf = (id) => model.byId.get(id)?.name ?? id;
  const missing = activity.missing?.length > 0 && `No answer from ${activity.missing.map(nameOf).join(", ")}.`;
  const panel = (id, rows, label, columns, empty, ...remarks) => {
    show(byId(id), denials[id] && activity.denied?.includes(id)
      ? note(denials[id])
      : [rows.length > 0 ? table(label, columns, rows) : note(empty), foot(...remarks, missing)]);
  };

  const hot = hotRows(activity.hot_keys ?? []);
  panel("hot", hot, "Hot keys", hotColumns, "No busy key has been seen yet. Keys are sampled while this page is open.",
    hot.length > 0 && `The list has ${format.plural(hot.length, "key")}: only the busiest.`,
    session.some_keys && "Only keys that your user may read are shown.",
    orderIsKept() && "Sorting is paused while you choose a key. The arrow keys move between keys.");

  const slow = activity.slow?.length;
  panel("slow", activity.slow ?? [], "Slow commands", [
    ["Time", "nowrap", (s) => format.moment(s.time_ms)],
    ["Duration", "number", (s) => format.micros(s.duration_us)],
    ["Command", "text", commandCell],
    ["Client", "client wide", (s) => clipped(readable(s.client_name) || s.client)],
    ["Node", "nowrap medium", (s) => nameOf(s.node)],
  ], "There are no slow commands to show.",
  slow > 0 && `The list has ${format.plural(slow, "command")}: only the newest of each node. SLOWLOG GET at a node lists older commands too.`,
  session.some_keys && "Only commands on keys that your user may read are shown.");

  const listed = activity.clients?.length ?? 0;
  byId("client-filter").hidden = Boolean(activity.denied?.includes("clients"));
  panel("clients", activity.clients ?? [], "Clients", [
    ["Address", "nowrap", (c) => c.addr],
    ["Name", "text", (c) => clipped(readable(c.name))],
    ["User", "text", (c) => clipped(readable(c.user))],
    ["Library", "text wide", (c) => clipped(readable(c.library))],
    ["Node", "nowrap medium", (c) => nameOf(c.node)],
    ["DB", "number wide", (c) => String(c.db)],
    ["Command", "text", (c) => c.command],
    ["Idle", "number medium", (c) => format.seconds(c.idle_seconds)],
    ["Age", "number wide", (c) => format.seconds(c.age_seconds)],
    ["Received", "number wide", (c) => format.bytes(c.bytes_in)],
    ["Sent", "number wide", (c) => format.bytes(c.bytes_out)],
  ], filter ? "No client matches the filter." : "No client is connected.",
  activity.client_count > listed && `${format.count(listed)} of ${format.count(activity.client_count)} ${filter ? "matching clients" : "clients"} are shown. ${moreClients}`);
}

function quoted(arg) {
  const mark = arg.includes('"') ? "'" : '"';
  return /^$|^["']| /.test(arg) ? mark + arg + mark : arg;
}

// commandCell isolates the arguments, or the browser would swap two that are written from right to left.
function commandCell({ args, omitted_bytes: cuts, omitted_args: omitted, partitions, db, user }) {
  const words = args.map(readable).map(quoted);
  const cut = (i) => cuts[i] > 0 && html("i", { class: "muted" }, `… (${format.plural(cuts[i], "more byte")})`);
  const facts = [
    omitted > 0 && format.plural(omitted, "more argument"), partitions > 0 && format.plural(partitions, "partition"),
    `database ${db}`, user && `user ${readable(user)}`,
  ];
  return [
    html("div", { class: "mono" }, clipped(words.join(" "), words.map((word, i) => [i > 0 && " ", html("bdi", {}, word), cut(i)]))),
    detail(facts.filter(Boolean).join(" · ")),
  ];
}
