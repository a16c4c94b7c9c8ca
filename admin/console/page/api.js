// Requests to the node. The session's token is no cookie, because a browser sends cookies to every port of a host.
import * as format from "./format.js";

const timeoutMs = 6000;
let token = "";
try {
  token = sessionStorage.getItem("session") ?? "";
} catch {
  // The browser forbids storage: the session lasts until the next reload.
}

export const hasToken = () => token !== "";

export function keepToken(text) {
  token = text;
  try {
    sessionStorage.setItem("session", text);
  } catch {
    // As above.
  }
}

// Refusal is an answer other than 200. Any other error means that the node did not answer.
export class Refusal extends Error {
  constructor(status, text) {
    super(text);
    this.status = status;
  }
}

// ask sends a GET, or a POST if there is a body.
export async function ask(route, body) {
  const reply = await fetch(`console/api/${route}`, {
    method: body ? "POST" : "GET",
    headers: { "Rondo-Console": token || "none" },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (!reply.ok) throw new Refusal(reply.status, (await reply.text()).trim());
  return reply.json();
}

// attempt is ask, but returns [answer, null] or [null, error].
export const attempt = (route, body) => ask(route, body).then((answer) => [answer, null], (error) => [null, error]);

// explain names the time, so that its sentence stays true when the node answers again.
export const explain = (error) => (error instanceof Refusal ? error.message : `The request at ${format.clock(Date.now())} got no answer.`);

// readiness returns what a starting node waits for.
export async function readiness() {
  const reply = await fetch("readyz", { signal: AbortSignal.timeout(timeoutMs) });
  return reply.ok ? "" : (await reply.text()).trim();
}

const visible = () => new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));

// poll repeats a task for ever, one run at a time, and pauses while the tab is hidden.
export async function poll(everyMs, task) {
  for (;;) {
    while (document.hidden) await visible();
    const pause = new Promise((resolve) => setTimeout(resolve, everyMs));
    await task().catch(reportError);
    await pause;
  }
}
