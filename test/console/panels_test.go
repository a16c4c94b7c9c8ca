//go:build blackbox

package console

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// startNode starts a standalone node, and connects to it.
func startNode(t *testing.T, flags ...string) (*harness.Node, *harness.Conn) {
	n := harness.StartRondo(t, harness.Options{Flags: flags})
	return n, harness.Dial(t, n.Clients)
}

// dialAs creates a user with all rights, and connects to a standalone node as that user.
func dialAs(t *testing.T, n *harness.Node, user string) *harness.Conn {
	c := harness.Dial(t, n.Clients)
	must(t, c, "ACL", "SETUSER", user, "on", ">pw", "~*", "+@all")
	must(t, c, "AUTH", user, "pw")
	return c
}

// repeat sends a command until stop is called, or the test ends.
func repeat(t *testing.T, c *harness.Conn, command ...string) (stop func()) {
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		tick := time.NewTicker(2 * time.Millisecond)
		defer tick.Stop()
		for ; ctx.Err() == nil; <-tick.C {
			c.Do(command...)
		}
	}()
	return stop
}

// Each key can be looked up as the slow commands show it.
func testNames(t *testing.T, b browser) {
	n, c := startNode(t)
	names := []struct{ key, shown string }{
		{"café:日本", "café:日本"}, {`C:\new\dir`, `C:\new\dir`}, {`two\\`, `two\\`}, {`\x41`, `\x5cx41`}, {"\\\x00", `\\x00`},
		{"line\n\"end", `line\x0a"end`}, {"\u202e\xc3", `\xe2\x80\xae\xc3`},
	}
	must(t, c, "SELECT", "5")
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	for i, name := range names {
		must(t, c, "SET", name.key, fmt.Sprint("value", i))
	}
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "-1")
	repeat(t, c, "GET", `é\t`)
	must(t, harness.Dial(t, n.Clients), "SET", `é\t`, "in another database")

	b.do("open", consoleOf(n))
	b.do("fill", "#db", "5")
	for i, name := range names {
		b.see("#slow td:has-text('database 5')", fmt.Sprint("SET ", name.shown, " value", i))
		b.find(name.shown)
		b.see("#found pre", fmt.Sprint("value", i))
	}
	b.see("#slow", "only the newest of each node")
	b.see("#hot", "only the busiest")
	b.do("press", "#hot button[data-db='5']", "Enter")
	b.see("#found", `There is no key é\t in database 5.`)
	b.do("scene", "names")

	b.do("fill", "#db", "128")
	b.want("1", "count", "#db:invalid")
	b.clean()
}

func testSlowLookup(t *testing.T, b browser) {
	n, c := startNode(t)
	must(t, c, "MSET", "{a}1", "first", "{a}2", "second")
	b.do("open", consoleOf(n))
	b.find("{a}1")
	b.see("#found pre", "first")
	b.do("hold", "key")
	b.find("{a}2")
	b.want("0", "count", "#found pre, #found .facts, #ring .pin")
	b.do("restore")
	b.see("#found:has-text('{a}2') pre", "second")
	b.clean()
}

func testFailedRequests(t *testing.T, b browser) {
	n, _ := startNode(t)
	b.do("open", consoleOf(n))
	b.see("#totals", "in all databases")
	b.do("fail", "stats")
	b.do("fail", "activity")
	b.see("#notice", "The figures are old: they are from")
	b.want("true", "inView", "#notice")
	b.see("#details.old-figures:not(.stale) #clients", "got no answer")
	b.do("scene", "old-figures")
	b.do("restore")
	b.see("body:not(:has-text('no answer')) #details:not(.old-figures)", "")
	b.clean("net::ERR_FAILED")
}

func testHiddenTab(t *testing.T, b browser) {
	n, c := startNode(t)
	b.do("open", consoleOf(n))
	b.see("#totals dd:text-is('0') small", "in all databases")
	b.do("hide", true)
	b.want("0", "evaluate", roundsTest)
	b.want(`"PAUSED · Rondo"`, "evaluate", "document.title")
	must(t, c, "SET", "k", "v")

	b.do("hold", "stats")
	b.do("hide", false)
	b.see("#verdict h1", "HEALTHY")
	b.see("#notice", "The figures are old")
	b.do("restore")
	b.see("#details:not(.old-figures) #totals dd:text-is('1') small", "in all databases")
	b.clean()
}

// roundsTest counts the rounds of polling that begin in the time of three rounds.
const roundsTest = `new Promise((done) => {
	let rounds = 0;
	const send = fetch;
	window.fetch = (url, options) => {
		rounds += /session|stats|activity/.test(url);
		return send(url, options);
	};
	setTimeout(() => done(rounds), 6000);
})`

func testUsers(t *testing.T, b browser) {
	n, c := startNode(t)
	idle, busy := dialAs(t, n, "zoë"), dialAs(t, n, "batch")
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	must(t, idle, "SELECT", "2")
	must(t, idle, "SET", "k", "v")
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "-1")
	repeat(t, busy, "SET", "job", strings.Repeat("x", 5000))

	b.do("open", consoleOf(n))
	b.logIn("", "")
	b.see("#slow td:has-text('SET k v')", "database 2 · user zoë")
	b.see("#users tbody tr:first-child:has-text('batch') td:nth-child(3):text-matches('[KM]B')", "")
	b.see("#users tr:has-text('zoë') td:nth-child(2):text-is('0')", "")
	b.want("[[null,null,null,null],[50,500,5000,0.5],[150,1500,15000,1.5]]", "evaluate", usageTest)
	b.do("scene", "users")
	must(t, c, "ACL", "DELUSER", "zoë")
	b.see("#users:not(:has-text('zoë'))", "batch")
	b.clean()
}

// usageTest returns the rates of a user in a first sample, in a second, and after a restart.
const usageTest = `import("/console/history.js").then(({ History }) => {
	const history = new History();
	return [[1, 62, 100], [1, 64, 200], [2, 6, 900]].map(([incarnation, uptime_seconds, n], i) => {
		const users = [{ name: "ann", commands: n, bytes_in: 10 * n, bytes_out: 100 * n, seconds: n / 100 }];
		history.add({ nodes: [{ id: "a", incarnation, uptime_seconds, counted_from_seconds: 0, commands: n, errors: 0, latency: {}, users }] }, 2000 * i);
		const [{ requests, received, sent, busy }] = history.users.get("a");
		return [requests, received, sent, busy];
	});
})`
