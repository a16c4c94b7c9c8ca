// Keys and other names, which may be any bytes. The node sends and takes them with the escapes of redis-cli.
// The page has only the escape \xNN, as in the previews of values, so that people can read and type a name as it is.

const letters = { "\\": "\\", '"': '"', n: "\\x0a", r: "\\x0d", t: "\\x09", a: "\\x07", b: "\\x08" };
// One escape, or the escapes of one UTF-8 sequence.
const escapes = /\\x[cd].\\x[89ab].|\\xe.(?:\\x[89ab].){2}|\\xf.(?:\\x[89ab].){3}|\\x..|\\./g;
const visible = /^(?![\p{Default_Ignorable_Code_Point}\ufffd])[\p{L}\p{M}\p{N}\p{P}\p{S}]$/u;

// readable returns a name from the node as the page shows it.
export function readable(name) {
  return name.replace(escapes, (escape, at) => {
    if (escape === "\\\\" && name[at + 2] === "x") return "\\x5c";
    if (escape[1] !== "x") return letters[escape[1]];
    const bytes = Uint8Array.from(escape.split("\\x").slice(1), (digits) => parseInt(digits, 16));
    const character = new TextDecoder().decode(bytes);
    return visible.test(character) ? character : escape;
  });
}

// escaped is the inverse of readable.
export const escaped = (name) => name.replace(/\\(?!x[0-9a-fA-F]{2})/g, "\\\\");
