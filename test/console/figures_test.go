//go:build blackbox

package console

import (
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func testUsersAddUp(t *testing.T, b browser) {
	n, _ := startNode(t)
	repeat(t, dialAs(t, n, "scripts"), "EVAL", "for i = 1, 20 do redis.call('get', KEYS[1]) end", "1", "k")
	repeat(t, dialAs(t, n, "plain"), "GET", "k")
	repeat(t, dialAs(t, n, "refused"), "NOSUCH")

	b.do("open", consoleOf(n))
	b.logIn("", "")
	b.see("#users tbody tr:first-child:has(:text-is('scripts'))", "in scripts")
	b.see("#users", "rate limit counts each script once")
	b.until(usersAddUp)
	b.do("scene", "scripts")
	b.clean()
}

// usersAddUp allows for rounding, and is false if the refused commands are missing from either side.
const usersAddUp = `(() => {
	const number = (cell) => Number(cell.firstChild.data.replaceAll(",", ""));
	const users = [...document.querySelectorAll("#users td:nth-child(2)")].map(number);
	const total = number(document.querySelector("#totals div:nth-child(3) dd"));
	return users[2] > 10 && Math.abs(total - users.reduce((a, b) => a + b)) <= 2;
})()`

// After a reset and after a restart, each node has a rate, or the page says that the totals lack the node.
func testCountersBeginAgain(t *testing.T, b browser) {
	ring := harness.StartRing(t, 3, harness.Options{Named: true})
	last := ring.Nodes[2]
	c := harness.Dial(t, last.Forward)
	must(t, c, "EVAL", "for i = 1, 5000 do redis.call('ping') end", "0")
	b.do("open", consoleOf(ring.Nodes[0]))
	b.see("#users td:last-child", "5,")
	b.until(allHaveRates)
	b.do("evaluate", watchOmissions)

	must(t, c, "CONFIG", "RESETSTAT")
	b.see("#users:not(:has-text('5,'))", "default")
	last.Kill()
	b.see("#totals-note", "No figures from rondo3")
	last.Start()
	b.until(allHaveRates)
	b.want("[]", "evaluate", "window.omitted")
	b.clean()
}

const allHaveRates = `[...document.querySelectorAll("#nodes td:nth-child(6)")].filter((cell) => cell.textContent !== "–").length === 3`

// watchOmissions collects the nodes that have no rate, although the note below the totals does not name them.
const watchOmissions = `void new MutationObserver(() => {
	const rows = [...document.querySelectorAll("#nodes tbody tr")].filter((row) => row.cells[5].textContent === "–");
	const names = rows.map((row) => row.querySelector("button").textContent);
	omitted.push(...names.filter((name) => !document.querySelector("#totals-note").textContent.includes(name)));
}).observe(document.body, { subtree: true, childList: true }), window.omitted = []`

func testLatency(t *testing.T, b browser) {
	n, c := startNode(t)
	repeat(t, c, "PING")
	b.do("open", consoleOf(n))
	b.see("#totals div:has-text('Latency') dd:has-text('~') small", " to ")
	b.see("#chart-latency .legend", "~")
	b.want(`[["~2.1 s1.07 s to 2.15 s","No rates from b yet."],["~4.3 sover 2.15 s","No rates from b yet."]]`, "evaluate", totalsTest)
	b.clean()
}

// totalsTest returns the latency and the note of two nodes. The first node has run one command of 1.6 s, or of a minute. The second has no rates.
const totalsTest = `import("/console/totals.js").then(({ showTotals }) => [[0, 1, 0], [0, 0, 1]].map((counts) => {
	const nodes = new Map([["a", { requests: 1, latency: { limits: [2 ** 30, 2 ** 31, 2 ** 32], counts } }], ["b", {}]]);
	showTotals({ members: [..."ab"].map((id) => ({ id, name: id })) }, { latest: { nodes } });
	return [document.querySelector("#totals div:nth-child(5) dd").textContent, document.querySelector("#totals-note").textContent.split(" Requests")[0]];
}))`
