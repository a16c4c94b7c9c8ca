// Builds and updates elements. A string always becomes a text node, so no key, value or name is ever parsed as markup.

export const byId = (id) => document.getElementById(id);

// html and svg make an element. Children may be nested in arrays; null, undefined, false and "" are left out.
export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
export const svg = (tag, attributes, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

const absent = (x) => x === null || x === undefined || x === false || x === "";

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (!absent(value)) element.setAttribute(name, Array.isArray(value) ? value.filter(Boolean).join(" ") : value);
  }
  for (const child of nodesOf(children)) element.append(child);
  return element;
}

function nodesOf(children) {
  return children.flat(Infinity).filter((c) => !absent(c)).map((c) => (c instanceof Node ? c : document.createTextNode(c)));
}

// show gives a parent new content. It changes only what differs, so the focus, selected text and scroll positions survive.
export function show(parent, ...children) {
  const wanted = nodesOf(children);
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
  const present = [...parent.childNodes];
  wanted.forEach((node, i) => (present[i] ? update(present[i], node) : parent.append(node)));
}

function update(present, wanted) {
  if (present.isEqualNode(wanted)) return;
  if (present.nodeName !== wanted.nodeName || !(wanted instanceof Element)) {
    present.replaceWith(wanted);
    return;
  }
  for (const name of present.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) present.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (present.getAttribute(name) !== value) present.setAttribute(name, value);
  }
  show(present, [...wanted.childNodes]);
}
