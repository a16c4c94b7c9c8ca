// The login form, and the button that logs out.
import { ask, explain, keepToken } from "./api.js";
import { byId, show } from "./dom.js";

// A reload drops everything that the previous user could see.
function restart(token) {
  keepToken(token);
  location.reload();
}

byId("login").addEventListener("submit", async (event) => {
  event.preventDefault();
  try {
    restart((await ask("login", { user: byId("user").value || "default", password: byId("password").value })).token);
  } catch (error) {
    byId("login-error").hidden = false;
    show(byId("login-error"), explain(error));
    byId("password").select();
  }
});

byId("logout").addEventListener("click", async () => {
  await ask("logout", {}).catch(() => {}); // the node is down, and its sessions have ended with it
  restart("");
});

// showSession shows the login form or the user's name. It returns whether the rest of the console may be shown.
export function showSession(session) {
  const locked = session.login_needed && !session.user;
  if (locked && !byId("details").hidden) restart("");
  const appears = locked && byId("login").hidden;
  byId("login").hidden = !locked;
  byId("logout").hidden = !session.user;
  show(byId("whoami"), session.user && `User: ${session.user}`);
  if (appears) byId("user").focus();
  if (locked) {
    byId("login-plain").hidden = location.protocol === "https:" || (session.local && isSecureContext);
    byId("verdict").hidden = true;
    document.title = "Log in · Rondo";
  }
  return !locked;
}
