// The login form, and the button that logs out.
import { Refusal, ask, explain, hasToken, keepToken } from "./api.js";
import { byId, show } from "./dom.js";

const reasons = {
  ended: "Your login has ended. A login lasts 12 hours. It ends sooner if the node restarts, or if the user or the password stops being valid.",
  users: "The console needs a login, because the cluster has users. The default user has no password: leave both fields empty to log in as that user.",
  password: "The console needs a login, because clients of this cluster must log in too.",
};

let unanswered = false; // the last login got no answer

// A reload drops everything that the previous user could see.
function restart(token) {
  keepToken(token);
  location.reload();
}

function showError(id, text) {
  byId(id).hidden = !text;
  show(byId(id), text);
}

byId("login").addEventListener("submit", async (event) => {
  event.preventDefault();
  try {
    restart((await ask("login", { user: byId("user").value || "default", password: byId("password").value })).token);
  } catch (error) {
    unanswered = !(error instanceof Refusal);
    showError("login-error", explain(error));
    byId("password").select();
  }
});

byId("logout").addEventListener("click", async () => {
  try {
    await ask("logout", {});
    restart("");
  } catch (error) {
    showError("logout-error", `You are not logged out. ${explain(error)} Try again, or close this tab.`);
  }
});

// showSession shows the login form or the user's name. It returns whether the rest of the console may be shown.
export function showSession(session) {
  const locked = session.login_needed && !session.user;
  if (locked && !byId("details").hidden) location.reload(); // keeps the token, which shows that a login has ended
  if (unanswered) showError("login-error", null);
  if (!session.user) showError("logout-error", null);
  const appears = locked && byId("login").hidden;
  byId("login").hidden = !locked;
  byId("logout").hidden = !session.user;
  show(byId("whoami"), session.user && `User: ${session.user}`);
  if (appears) byId("user").focus();
  if (locked) {
    show(byId("login-reason"), hasToken() ? reasons.ended : session.open_default ? reasons.users : reasons.password);
    byId("login-plain").hidden = location.protocol === "https:" || (session.local && isSecureContext);
    byId("verdict").hidden = true;
    document.title = "Log in · Rondo";
  }
  return !locked;
}
