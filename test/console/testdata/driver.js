// Reads one step on each line, as ["name", ...arguments], runs it in a browser, and answers with {"value": ...} or {"error": "..."}.
import { createInterface } from "node:readline";
import { chromium, firefox } from "playwright-core";
import { pretend } from "./large.js";

const [kind, executablePath, screenshots] = process.argv.slice(2);
const timeoutMs = 60_000;
const desk = { width: 1360, height: 900 };
const phone = { width: 360, height: 740 };

const launchers = {
  chromium: () => chromium.launch({
    executablePath,
    args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
      "--host-resolver-rules=MAP node.test 127.0.0.1"],
  }),
  // This channel drives an unpatched Firefox. playwright-core 1.66 needs emulation.setMediaFeaturesOverride, which Firefox ESR 153 lacks.
  firefox: () => firefox.launch({ channel: "moz-firefox", executablePath, firefoxUserPrefs: { "network.dns.localDomains": "node.test" } }),
};
const browser = await launchers[kind]();
let page;
let problems = [];
const held = [];

const settle = () => page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => requestAnimationFrame(done)))));

async function newPage(url) {
  await page?.context().close();
  page = await (await browser.newContext({ viewport: desk, ignoreHTTPSErrors: true })).newPage();
  page.setDefaultTimeout(timeoutMs);
  // Without screenshots, the page's pauses are short, so that the test ends soon.
  if (!screenshots) await page.addInitScript(() => {
    const wait = setTimeout;
    window.setTimeout = (task, ms) => wait(task, ms / 4);
  });
  page.on("console", (m) => ["error", "warning"].includes(m.type()) && problems.push(`${m.text()} at ${m.location().url}`));
  page.on("pageerror", (e) => problems.push(e.stack));
  page.on("dialog", (d) => problems.push(`dialog: ${d.message()}`) && d.dismiss());
  page.on("request", (r) => new URL(r.url()).origin !== new URL(url).origin && problems.push(`request to ${r.url()}`));
}

const steps = {
  async open(url) {
    await newPage(url);
    await page.goto(url);
  },
  // openLarge opens a node's page, and answers its requests for a ring that is made up.
  async openLarge(url, size, partitions) {
    await newPage(url);
    await pretend(page, size, partitions);
    await page.goto(url);
  },
  fill: (selector, text) => page.fill(selector, text),
  press: (selector, key) => page.press(selector, key),
  click: (selector) => page.click(selector),
  hover: (selector) => page.hover(selector),
  count: (selector) => page.locator(selector).count(),
  evaluate: (code) => page.evaluate(code),
  // see waits for a visible element that contains a text.
  async see(selector, text) {
    try {
      await page.locator(selector).filter({ hasText: text || undefined, visible: true }).first().waitFor();
    } catch (error) {
      throw new Error(`${error.message}\nThe page says:\n${await page.innerText("body")}\n${problems.join("\n")}`);
    }
  },
  // until does not use waitForFunction, which needs eval: the page forbids that.
  async until(code) {
    for (const end = Date.now() + timeoutMs; !(await page.evaluate(code)); await page.waitForTimeout(100)) {
      if (Date.now() > end) throw new Error(`still false. The page says:\n${await page.innerText("body")}`);
    }
  },
  // inView reports whether an element is wholly in the window, at the top and in the middle of the page.
  inView: (selector) => page.locator(selector).evaluate((element) => [0, document.body.scrollHeight / 3].every((y) => {
    scrollTo(0, y);
    const { top, bottom } = element.getBoundingClientRect();
    return top >= 0 && Math.floor(bottom) <= innerHeight;
  })),
  resize: (width) => page.setViewportSize({ ...desk, width }),

  // fail and hold disturb the requests to a route of the console, until restore lets the held requests go on.
  fail: (name) => page.route(`**/console/api/${name}`, (route) => route.abort()).then(() => {}),
  hold: (name) => page.route(`**/console/api/${name}`, (route) => held.push(route)).then(() => {}),
  async restore() {
    await Promise.all(held.splice(0).map((route) => route.continue()));
    await page.unrouteAll();
  },
  // problems returns the errors and foreign requests since the last call.
  problems: () => problems.splice(0),

  // scene checks that the page fits a phone, and takes screenshots. With a notice, they show only the window.
  async scene(name) {
    const shoot = async (variant) => {
      await settle();
      if (screenshots) await page.screenshot({ path: `${screenshots}/${name}-${variant}.png`, fullPage: !(await page.isVisible("#notice .state")) });
    };
    for (const colorScheme of screenshots ? ["dark", "light"] : []) {
      await page.emulateMedia({ colorScheme });
      await shoot(colorScheme);
    }
    await page.setViewportSize(phone);
    await shoot("phone");
    const width = await page.evaluate(() => document.documentElement.scrollWidth);
    await page.setViewportSize(desk);
    if (width > phone.width) throw new Error(`the page is ${width} px wide on a phone of ${phone.width} px`);
  },

  // hide makes the page believe that its tab is hidden or shown: headless tabs never are hidden.
  hide: (hidden) => page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, hidden),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...args] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ value: await steps[name](...args) }));
  } catch (error) {
    console.log(JSON.stringify({ error: error.message }));
  }
}
await browser.close();
