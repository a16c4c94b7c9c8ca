// Hot keys, slow commands and clients of the whole ring.
import { byId, html, show } from "./dom.js";
import * as format from "./format.js";
import { readable } from "./names.js";
import { foot, note, table } from "./parts.js";

const denials = {
  slow: "Your user may not run SLOWLOG GET, so slow commands are not shown.",
  clients: "Your user may not run CLIENT LIST, so clients are not shown.",
};

export function showNoActivity(reason) {
  for (const id of ["hot", "slow", "clients"]) show(byId(id), note(reason));
}

export function showActivity(activity, model, session) {
  const nameOf = (id) => model.byId.get(id)?.name ?? id;
  const missing = activity.missing?.length > 0 && `No answer from ${activity.missing.map(nameOf).join(", ")}.`;
  const panel = (id, kind, label, columns, empty, ...remarks) => {
    const rows = activity[kind] ?? [];
    show(byId(id), denials[kind] && activity.denied?.includes(kind)
      ? note(denials[kind])
      : [rows.length > 0 ? table(label, columns, rows) : note(empty), foot([...remarks, missing].filter(Boolean).join(" "))]);
  };

  const hot = activity.hot_keys?.length;
  panel("hot", "hot_keys", "Hot keys", [
    ["Key", "mono", keyCell],
    ["DB", "number", (k) => String(k.db)],
    ["Requests/s", "number", (k) => format.rate(k.per_second)],
    ["Writes/s", "number medium", (k) => format.rate(k.writes_per_second)],
  ], "No busy key has been seen yet. Keys are sampled while this page is open.",
  hot > 0 && `The list has ${format.plural(hot, "key")}: only the busiest.`, session.some_keys && "Only keys that your user may read are shown.");

  const slow = activity.slow?.length;
  panel("slow", "slow", "Slow commands", [
    ["Time", "nowrap", (s) => format.moment(s.time_ms)],
    ["Duration", "number", (s) => format.micros(s.duration_us)],
    ["Command", "text", commandCell],
    ["Client", "client wide", (s) => clipped(readable(s.client_name) || s.client)],
    ["Node", "nowrap medium", (s) => nameOf(s.node)],
  ], "There are no slow commands to show.",
  slow > 0 && `The list has ${format.plural(slow, "command")}: only the newest of each node. SLOWLOG GET at a node lists older commands too.`,
  session.some_keys && "Only commands on keys that your user may read are shown.");

  const listed = activity.clients?.length ?? 0;
  panel("clients", "clients", "Clients", [
    ["Address", "nowrap", (c) => c.addr],
    ["Name", "text", (c) => clipped(readable(c.name))],
    ["User", "text medium", (c) => readable(c.user)],
    ["Library", "text wide", (c) => clipped(readable(c.library))],
    ["Node", "nowrap medium", (c) => nameOf(c.node)],
    ["DB", "number wide", (c) => String(c.db)],
    ["Command", "text", (c) => c.command],
    ["Idle", "number medium", (c) => format.seconds(c.idle_seconds)],
    ["Age", "number wide", (c) => format.seconds(c.age_seconds)],
    ["Received", "number wide", (c) => format.bytes(c.bytes_in)],
    ["Sent", "number wide", (c) => format.bytes(c.bytes_out)],
  ], "No client is connected.", activity.client_count > listed && `${format.count(listed)} of ${format.count(activity.client_count)} clients are shown.`);
}

const clipped = (text, content = text) => html("span", { class: "clip", title: text }, content);

function quoted(arg) {
  const mark = arg.includes('"') ? "'" : '"';
  return /^$|^["']| /.test(arg) ? mark + arg + mark : arg;
}

// commandCell isolates the arguments, or the browser would swap two that are written from right to left.
function commandCell({ args, db, user }) {
  const words = args.map(readable).map(quoted);
  return [
    html("div", { class: "mono" }, clipped(words.join(" "), words.map((word, i) => [i > 0 && " ", html("bdi", {}, word)]))),
    html("div", { class: "muted small" }, `database ${db}`, user && ` · user ${readable(user)}`),
  ];
}

// keyCell is a button that finds the key, unless the node has sent only the start of the key.
function keyCell({ db, key, key_bytes: size }) {
  const name = readable(key);
  if (key.replace(/\\(x..|.)/g, "?").length < size) return clipped(`${name}…`);
  return html("button", { type: "button", class: "plain", "data-db": String(db), "data-key": name }, clipped(name || '""'));
}
