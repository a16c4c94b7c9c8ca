//go:build blackbox

package console

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const password = "correct horse"

func TestConsole(t *testing.T) {
	b := startBrowser(t)
	b.run("Ring", testRing)
	b.run("NodeDown", testNodeDown)
	b.run("Standalone", testStandalone)
	b.run("Names", testNames)
	b.run("SlowLookup", testSlowLookup)
	b.run("FailedRequests", testFailedRequests)
	b.run("HiddenTab", testHiddenTab)
	b.run("Users", testUsers)
	b.run("UsersAddUp", testUsersAddUp)
	b.run("SlowTransaction", testSlowTransaction)
	b.run("ManyClients", testManyClients)
	b.run("HotKeys", testHotKeys)
	b.run("Phone", testPhone)
	b.run("CountersBeginAgain", testCountersBeginAgain)
	b.run("Latency", testLatency)
	b.run("Logins", testLogins)
	b.run("TLS", testTLS)
	b.run("OtherMachine", testOtherMachine)
	testenv.FullOnly(t, "Waiting", func() {
		b.run("Waiting", testWaiting)
	})
}

func consoleOf(n *harness.Node) string { return "http://" + n.Admin + "/" }

func must(t *testing.T, c *harness.Conn, command ...string) {
	t.Helper()
	if reply := c.Do(command...); strings.HasPrefix(reply, "-") {
		t.Fatalf("%.80q = %q", command, reply)
	}
}

// admit lets the waiting nodes join.
func admit(t *testing.T, member *harness.Node, flags ...string) {
	t.Helper()
	for _, command := range []string{"plan", "commit"} {
		if _, err := member.Run(append([]string{"admin", "ring", command}, flags...)...); err != nil {
			t.Fatal(err)
		}
	}
}

func testRing(t *testing.T, b browser) {
	o := harness.Options{Named: true, Flags: []string{"--cluster.name", "shop", "--rebalance", "manual", "--operation-timeout", "3s"}}
	ring := harness.StartRing(t, 3, o)
	first := ring.Nodes[0]
	c := harness.Dial(t, first.Forward)
	must(t, c, "CONFIG", "SET", "requirepass", password)
	must(t, c, "ACL", "SETUSER", "app", "on", ">secret", "~cart:*", "+@read")
	must(t, c, "AT", "ALL", "HSET", "cart:7", "user", "ann", "items", `["kettle","tea"]`, "total", "42.50")
	must(t, c, "AT", "ALL", "EXPIRE", "cart:7", "3600")
	must(t, c, "SELECT", "3")
	must(t, c, "AT", "ALL", "SET", "theme", "dark")
	must(t, c, "SELECT", "0")

	b.do("open", consoleOf(first))
	b.logIn("app", "wrong")
	b.see("#login-error", "password is wrong")
	b.want("1", "count", "#login-plain[hidden]")
	b.do("scene", "login")
	b.clean("401")

	b.logIn("app", "secret")
	b.see("#slow", "may not run SLOWLOG GET")
	b.see("#clients", "may not run CLIENT LIST")
	b.find("visits")
	b.see("#found", "may not read this key")
	b.do("scene", "restricted")
	b.do("press", "#logout", "Enter")
	b.see("#login", "")
	b.clean("401") // requests that were under way

	b.logIn("", password)
	b.see("#verdict h1", "HEALTHY")
	b.see("#totals dd:text-is('2') small", "in all databases")
	b.find("cart:8")
	b.see("#found", "There is no key cart:8 in database 0.")
	b.want("3", "count", "#found .replicas li")
	b.want("0", "count", "#found .state")
	b.do("scene", "no-key")

	startLoad(t, ring.Nodes)
	b.see("#nodes td:nth-child(7)", "none")
	b.see("#hot", "product:0")
	b.see("#clients", "web-3")
	<-time.After(time.Duration(harness.Number(t, "CONSOLE_LOAD", 60, 0)) * time.Second) // fills the charts for the screenshots
	b.find("cart:7")
	b.see("#found", "All replicas have the latest write")
	b.see("#found td", `["kettle","tea"]`)
	b.want("3", "count", "#ring .pin")
	b.do("scene", "healthy")
	testenv.FullOnly(t, "timeline", func() { // the nodes record two points in a minute
		b.want("3", "evaluate", `import("/console/api.js").then(({ ask }) => ask("timeline")).then((t) => t.nodes.filter((n) => n.points).length)`)
	})

	must(t, c, "CONFIG", "SET", "transfer.rate", "64kb")
	for i := range 200 { // enough data for a move that lasts
		must(t, c, "SET", fmt.Sprint("image:", i), strings.Repeat(fmt.Sprint(i*7919), 3000))
	}
	o.Flags = append(o.Flags, "--requirepass", password)
	joiner := ring.Join(t, "rondo4", o)
	b.see("#nodes tr:has-text('Waiting')", "rondo4")
	b.do("scene", "applicant")
	admit(t, first, "--password", password)
	b.see("#nodes tr:has(progress)", "rondo4")
	b.see("#ring .arrow", "")
	b.see("#ring [data-kind=moving]", "768")
	b.do("scene", "joining")
	testenv.FullOnly(t, "end of the move", func() {
		must(t, c, "CONFIG", "SET", "transfer.rate", "100mb")
		b.see("#nodes:not(:has(progress))", "rondo4")
		b.see("#ring:not(:has(.arrow))", "")
	})

	ring.Nodes[2].Kill()
	b.see("#verdict h1", "DEGRADED")
	b.see("#ring .band.short", "")
	b.see("#nodes", "Down")
	b.see("#verdict code", "rondo admin")
	b.see("#verdict code", " --addr http://"+first.Admin)
	b.see("#ring:not(:has(.band.lost))", "")
	b.see("#verdict", "Clients are still served")
	b.see("#verdict", "fails next, QUORUM fails for")
	b.see("#totals div:has-text('Disk used')", "on 3 of 4 nodes")
	b.see("#totals div:has-text('Keys')", "estimated")
	b.see("#totals-note", "No figures from rondo3")
	b.see("#users", "No usage figures from rondo3")
	b.do("scene", "degraded")

	ring.Nodes[1].Kill()
	b.see("#verdict h1", "NO QUORUM")
	b.see("#ring .band.lost", "")
	b.see("#found", "Not all replicas answered")
	b.do("scene", "no-quorum")
	b.clean()

	first.Kill()
	b.see("#verdict h1", "NO ANSWER")
	b.see("#details.stale", "")
	b.see("#notice", "No answer from this node since")
	b.want("true", "inView", "#notice")
	b.want("4", "count", "#nodes .state:text-is('Unknown')")
	b.want("0", "count", "#ring .band:not(.unknown, .moving)")
	b.see(fmt.Sprintf("#verdict a[href=%q]", consoleOf(joiner)), "rondo4")
	b.do("scene", "no-answer")
	b.clean("net::ERR_CONNECTION", "net::ERR_EMPTY_RESPONSE")
}

// testNodeDown follows a node of three that fails and returns, and then the node that serves the page.
func testNodeDown(t *testing.T, b browser) {
	ring := harness.StartRing(t, 3, harness.Options{Named: true})
	first, last := ring.Nodes[0], ring.Nodes[2]
	c := harness.Dial(t, first.Forward)
	for i := range 25 {
		must(t, c, "AT", "ALL", "SET", fmt.Sprint("key:", i), "value")
	}
	b.do("open", consoleOf(first))
	b.do("resize", 1000)
	b.see("#totals dd:text-is('25') small", "in all databases")

	last.Kill()
	b.see("#verdict", "Clients are still served: every key has enough copies for QUORUM. If rondo1 or rondo2 fails next, QUORUM fails for all keys.")
	b.see("#totals div:has-text('Disk used')", "on 2 of 3 nodes")
	b.see("#totals dd:text-is('25') small", "estimated")
	b.find("absent")
	b.see("#found", "The lookup found no key absent")
	b.see("#found", "Not all replicas answered")
	b.do("scene", "one-of-three")
	last.Start()
	b.see("#found", "There is no key absent")
	b.see("#totals:not(:has-text('of 3 nodes'))", "3 of 3")
	b.clean()

	first.Kill()
	b.see("#notice", "No answer from this node")
	b.find("key:1")
	b.see("#found", "got no answer")
	first.Start()
	b.see("#found pre", "value")
	b.see("#details:not(.stale, .old-figures)", "")
	b.see("body:not(:has-text('no answer'))", "HEALTHY")
	b.clean("/readyz", "net::ERR_CONNECTION", "net::ERR_EMPTY_RESPONSE")
}

func testStandalone(t *testing.T, b browser) {
	const markup = `<img/src=//localhost:1/onerror=alert(1)><script>alert(2)</script><b>&amp;`
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = taken.Close() })
	n := harness.StartRondo(t, harness.Options{Flags: []string{"--peer", taken.Addr().String()}}) // without its peer port, the node has no ring
	c := harness.Dial(t, n.Clients)
	must(t, c, "CLIENT", "SETNAME", markup)
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	must(t, c, "SET", markup+"\x00\xff", markup+"\xfe\u202e é")
	must(t, c, "HSET", "hash", markup, markup+strings.Repeat("x", 1000))
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "-1")

	b.do("open", consoleOf(n))
	b.see("#verdict", "standalone")
	b.see("#totals div:has-text('Last backup')", "None")
	b.see("#clients", markup)
	b.see("#slow", markup+`\x00\xff`)
	b.find("hash")
	b.see("#found td", markup+"xxx")
	b.find(markup + `\x00\xff`)
	b.see("#found pre", markup+`\xfe\xe2\x80\xae é`)
	b.want("0", "count", "main img, main script, td b, pre *")
	b.want("1", "count", "#tier-card[hidden]")
	b.do("scene", "standalone")

	b.do("press", "#theme", "Enter")
	b.do("press", "#theme", "Enter")
	b.want(`"dark"`, "evaluate", "getComputedStyle(document.body).colorScheme")
	b.want("[null,50,null,null,50,9000,10,50,null,5]", "evaluate", historyTest)
	b.want(`["That stays true if one more node fails.","If b or c fails next, QUORUM fails for up to 1 of 2 partitions."]`, "evaluate", outlookTest)
	b.clean()

	sizes := []struct{ nodes, partitions int }{{12, 1024}, {40, 4096}}
	if testing.Short() {
		sizes = sizes[:1]
	}
	for _, size := range sizes {
		b.do("openLarge", consoleOf(n), size.nodes, size.partitions)
		b.see("#nodes-note", "Mixed versions")
		b.see("#totals div:has-text('Failed')", "last success 3 h ago")
		b.see("#chart-requests .legend b", ",") // a rate, which is at first that of the last point
		b.want("true", "evaluate", `document.querySelector("#chart-requests .plot .ink").getAttribute("d").split("L").length >= 120`)
		b.see("#nodes tbody tr:first-child", "Down")
		b.see("#nodes tr:has(:text-is('rondo-2')) td:nth-child(7)", "none")
		b.see("#nodes tr:has(:text-is('rondo-3')):has-text('480 clients wait') td:nth-child(7)", "2.5 s")
		b.see("#nodes tr:has(:text-is('rondo-4')) td:nth-child(7)", "–")
		b.see("#tier tbody tr:first-child:has-text('Unreachable'):has-text('1 TB')", "75%")
		testenv.FullOnly(t, "rate of the tier", func() { // a rate needs a second sample
			b.see("#tier td", "154")
		})
		b.want(fmt.Sprint(size.nodes), "count", "#ring .label")
		b.do("scene", fmt.Sprint("nodes-", size.nodes))
		b.do("press", "#nodes button >> nth=3", "Enter")
		b.see("#ring .chosen", "")
		b.do("scene", fmt.Sprint("nodes-", size.nodes, "-selected"))
		b.clean()
	}
	b.do("openLarge", consoleOf(n), 100, 1024)
	b.see("#ring .label.bad", "zone-b · 0 of 33 up")
	b.want("3", "count", "#ring .label")
	b.see("#nodes tbody tr:first-child", "rondo-9")
	b.do("scene", "nodes-100")
	b.clean()

	// The browser resolves node.test to this machine, but treats it as the name of another.
	b.do("open", strings.Replace(consoleOf(n), "127.0.0.1", "node.test", 1))
	b.see("#found", "only at the node's own address")
	b.see("#clients", "only at the node's own address")
	must(t, c, "CONFIG", "SET", "requirepass", password)
	b.see("#login-plain", "not encrypted")
	b.want("0", "count", "#ring *")
	b.do("scene", "login-plain")
	b.clean("401")
}

// outlookTest returns what the next failure would do to five nodes, of which the first is down: with five copies, and with three.
const outlookTest = `Promise.all([import("/console/model.js"), import("/console/verdict.js")]).then(([{ modelOf }, { showVerdict }]) =>
	[[[0, 1, 2, 3, 4]], [[0, 1, 2], [2, 3, 4]]].map((owners) => {
		const ids = [..."abcde"];
		const ring = { members: ids.map((id) => ({ id, alive: id !== "a" })), health: { verdict: "DEGRADED" } };
		showVerdict(modelOf({ ring, nodes: {}, placement: { members: ids, owners } }));
		return document.querySelector("#verdict p").textContent.split("QUORUM. ")[1];
	}))`

// historyTest returns the rates of a node that works, is down, returns, and restarts with a counter that has already overtaken the old one.
// Then its counters are reset twice, the second time just before a sample.
const historyTest = `import("/console/history.js").then(({ History }) => {
	const history = new History();
	const up = (incarnation, counted_from_seconds, uptime_seconds, commands) =>
		[{ id: "a", incarnation, counted_from_seconds, uptime_seconds, commands, errors: 0, latency: {} }];
	[up(1, 0, 62, 100), up(1, 0, 64, 200), [], up(1, 0, 68, 400), up(1, 0, 70, 500), up(2, 0, 1, 9000), up(2, 2, 3, 10), up(2, 2, 5, 110),
		up(2, 6.99, 7, 1), up(2, 6.99, 9, 11)].forEach((nodes, i) => history.add({ nodes }, 2000 * i));
	return history.samples.map((s) => s.nodes.get("a")?.requests ?? null);
})`

// testWaiting opens the console of a node that is not admitted yet, and keeps it open until the node serves.
func testWaiting(t *testing.T, b browser) {
	o := harness.Options{Named: true, Flags: []string{"--rebalance", "manual"}}
	ring := harness.StartRing(t, 1, o)
	joiner := ring.Join(t, "rondo2", o)
	b.do("open", consoleOf(ring.Nodes[0]))
	b.see("#nodes tr:has-text('Waiting')", "rondo2")
	b.do("open", consoleOf(joiner))
	b.see("#verdict h1", "WAITING TO JOIN")
	b.do("scene", "waiting")
	admit(t, ring.Nodes[0])
	b.see("#verdict h1", "HEALTHY")
	b.see("#ring .copies", "")
	b.clean("/readyz", "net::ERR_CONNECTION", "net::ERR_EMPTY_RESPONSE")
}
