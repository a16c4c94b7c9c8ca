// The switch between light and dark. This is a plain script, so that it runs before the first paint.
{
  const themes = ["system", "light", "dark"];
  let theme = "system";
  try {
    theme = themes.find((t) => t === localStorage.getItem("theme")) ?? theme;
  } catch {
    // The browser forbids storage: the choice lasts until the next reload.
  }
  document.documentElement.dataset.theme = theme;

  addEventListener("DOMContentLoaded", () => {
    const button = document.getElementById("theme");
    button.textContent = `Theme: ${theme}`;
    button.addEventListener("click", () => {
      theme = themes[(themes.indexOf(theme) + 1) % themes.length];
      document.documentElement.dataset.theme = theme;
      button.textContent = `Theme: ${theme}`;
      try {
        localStorage.setItem("theme", theme);
      } catch {
        // As above.
      }
    });
  });
}
