//go:build blackbox

package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// A user sees a command on its own keys, without the markers that SLOWLOG GET adds.
func testSlowTransaction(t *testing.T, b browser) {
	n := harness.StartRing(t, 3, harness.Options{Named: true}).Nodes[0]
	c := harness.Dial(t, n.Forward)
	must(t, c, "ACL", "SETUSER", "shop", "on", ">pw", "~shop*", "+@all")
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	must(t, c, "MSET", "shop:a", "1", "shop:b", "2", "shop:c", "3")
	must(t, c, "MSET", "shop:a", "1", "secret", "2")
	must(t, c, strings.Fields("MSET "+strings.Repeat("shop:many v ", 20))...)
	must(t, c, "SET", "shop:long", strings.Repeat("v", 200))
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "-1")

	b.do("open", consoleOf(n))
	b.logIn("shop", "pw")
	b.see("#slow td:has-text('MSET shop:a 1 shop:b 2 shop:c 3') .small", "3 partitions")
	b.see("#slow td:has-text('shop:many') .small", "10 more arguments")
	b.see("#slow td:has-text('shop:long') .muted", "72 more bytes")
	b.want("0", "count", "#slow bdi:text-matches('secret|partitions|more')")
	b.do("scene", "slow")
	b.clean()
}

func testManyClients(t *testing.T, b browser) {
	ring := harness.StartRing(t, 3, harness.Options{Named: true})
	connect := func(from, to int) {
		for i := from; i < to; i++ {
			must(t, harness.Dial(t, ring.Nodes[1].Forward), "CLIENT", "SETNAME", fmt.Sprintf("worker-%03d", i))
		}
	}
	connect(0, 50)
	b.do("open", consoleOf(ring.Nodes[0]))
	b.see("#clients", "worker-049")
	b.want("50", "count", "#clients tr:has-text('worker')")

	connect(50, 150)
	b.see("#clients", "100 of 150 clients are shown. Use the filter")
	b.see("#clients", "CLIENT LIST")
	b.do("scene", "clients")
	filter := func(text string) {
		b.do("fill", "#filter", text)
		b.do("press", "#filter", "Enter")
	}
	filter("worker")
	b.see("#clients", "100 of 150 matching clients")
	for _, tens := range []string{"worker-00", "worker-14"} {
		filter(strings.ToUpper(tens))
		b.see("#clients:not(:has(.foot))", tens+"0")
		b.want("10", "count", "#clients tbody tr")
	}
	filter(`<b>\é&`)
	b.see("#clients", "No client matches the filter.")
	b.clean()
}

func testHotKeys(t *testing.T, b browser) {
	n, c := startNode(t)
	stop := repeat(t, c, "GET", "first")
	b.do("open", consoleOf(n))
	b.see("#hot button", "first")
	b.do("press", "#hot .scroll", "Tab")
	b.see("#hot button:focus", "first")

	stop()
	repeat(t, harness.Dial(t, n.Clients), "GET", "second")
	b.see("#hot button", "second")
	b.until(secondIsHotter)
	b.see("#hot", "Sorting is paused")
	b.want("1", "count", "#hot button:not([tabindex='-1'])")
	b.do("scene", "hot-keys")
	b.do("press", ":focus", "ArrowDown")
	b.see("#hot button:focus", "second")
	b.do("press", ":focus", "ArrowUp")
	b.do("press", ":focus", "Enter")
	b.see("#found", "There is no key first")
	b.see("#hot tbody tr:first-child", "second")

	b.do("hover", "#hot button")
	b.see("#hot", "Sorting is paused")
	b.clean()
}

const secondIsHotter = `(() => {
	const rate = (key) => Number(document.querySelector("#hot tr:has([data-key=" + key + "])")?.cells[2].textContent.replaceAll(",", "")) || 0;
	return rate("second") > rate("first");
})()`

func testPhone(t *testing.T, b browser) {
	n, _ := startNode(t)
	long := strings.Repeat("checkout-", 13)
	c := dialAs(t, n, long+"user")
	must(t, c, "CLIENT", "SETNAME", long+"name")
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	must(t, c, "SET", long+"key", long+"value")
	must(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "-1")
	repeat(t, c, "GET", long+"key")

	b.do("open", consoleOf(n))
	b.logIn("", "")
	b.do("resize", 390)
	b.see("#clients td", long+"user")
	for _, panel := range []string{"#users", "#hot", "#slow", "#clients"} {
		b.see(panel+" .clip", long)
		isCut := fmt.Sprintf(`[...document.querySelectorAll("%s .clip")].some((text) => text.scrollHeight > text.clientHeight)`, panel)
		b.want("true", "evaluate", isCut)
		b.do("click", fmt.Sprintf(".card:has(%s) :text('Full text')", panel))
		b.want("false", "evaluate", isCut)
		b.want("true", "evaluate", fmt.Sprintf(`((list) => list.scrollWidth <= list.clientWidth)(document.querySelector("%s .scroll"))`, panel))
	}
	b.do("scene", "full-text")
	b.clean()
}
