//go:build blackbox

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// conflict is the story of one key through a split. Commands are separated by semicolons, and K stands for the key.
type conflict struct {
	name           string
	before         string // on all replicas
	earlier, later string // on different sides of the split
	read, want     string // a command, and its raw reply after the split
}

// documentConflicts follow docs/conflicts.md. The documents start with so many members that no command touches.
func documentConflicts(untouched int) (all []conflict) {
	padding := strings.NewReplacer("~", repeat(untouched, `"p%d":0,`))
	const start = `JSON.SET K $ {~"n":1,"o":{"x":1},"a":[1]}`
	for _, c := range []struct{ name, earlier, later, want string }{
		{"different members", `JSON.NUMINCRBY K $.n 1`, `JSON.ARRAPPEND K $.a 2`, `{~"n":2,"o":{"x":1},"a":[1,2]}`},
		{"new members", `JSON.SET K $.o.z {"k":1}`, `JSON.SET K $.o.y 2`, `{~"n":1,"o":{"x":1,"z":{"k":1},"y":2},"a":[1]}`},
		{"patches", `JSON.MERGE K $ {"n":null,"o":{"x":2}}`, `JSON.MERGE K $ {"o":{"y":3}}`, `{~"o":{"x":2,"y":3},"a":[1]}`},
		{"same member", `JSON.SET K $.n 2`, `JSON.SET K $.n 3`, `{~"n":3,"o":{"x":1},"a":[1]}`},
		{"same number", `JSON.NUMINCRBY K $.n 10`, `JSON.NUMINCRBY K $.n 5`, `{~"n":6,"o":{"x":1},"a":[1]}`},
		{"same array", `JSON.ARRAPPEND K $.a 2`, `JSON.ARRAPPEND K $.a 3`, `{~"n":1,"o":{"x":1},"a":[1,3]}`},
		{"same object", `JSON.SET K $.o {"y":2}`, `JSON.SET K $.o {"z":3}`, `{~"n":1,"o":{"z":3},"a":[1]}`},
		{"delete, then set", `JSON.DEL K $.n`, `JSON.SET K $.n 2`, `{~"n":2,"o":{"x":1},"a":[1]}`},
		{"set, then delete", `JSON.SET K $.n 2`, `JSON.DEL K $.n`, `{~"o":{"x":1},"a":[1]}`},
		{"member, then parent", `JSON.SET K $.o.y 2`, `JSON.SET K $.o {"z":3}`, `{~"n":1,"o":{"z":3},"a":[1]}`},
		{"parent, then member", `JSON.SET K $.o {"z":3}`, `JSON.SET K $.o.y 2`, `{~"n":1,"o":{"z":3,"y":2},"a":[1]}`},
		{"deleted parent", `JSON.DEL K $.o`, `JSON.SET K $.o.y 2`, `{~"n":1,"a":[1]}`},
		{"scalar parent", `JSON.SET K $.o 7`, `JSON.SET K $.o.y 2`, `{~"n":1,"o":7,"a":[1]}`},
		{"member, then root", `JSON.SET K $.y 2`, `JSON.SET K $ {~"z":3}`, `{~"z":3}`},
		{"root, then member", `JSON.SET K $ {~"z":3}`, `JSON.SET K $.y 2`, `{~"z":3,"y":2}`},
		{"emptied root", `JSON.SET K $.y 2`, `JSON.DEL K $.*`, `{"y":2}`},
		{"deleted key", `DEL K`, `JSON.SET K $.y 2`, `{"y":2}`},
		{
			"many members", repeat(500, "JSON.SET K $.o.e%d 1;"), repeat(500, "JSON.SET K $.o.l%d 2;"),
			`{~"n":1,"o":{"x":1` + repeat(500, `,"e%d":1`) + repeat(500, `,"l%d":2`) + `},"a":[1]}`,
		},
	} {
		want := padding.Replace(c.want)
		all = append(all, conflict{
			name: fmt.Sprintf("%s beside %d", c.name, untouched), before: padding.Replace(start),
			earlier: padding.Replace(c.earlier), later: padding.Replace(c.later),
			read: "JSON.GET K", want: fmt.Sprintf("$%d\r\n%s\r\n", len(want), want),
		})
	}
	return all
}

// filterConflicts add so many items on each side. All items must be present afterwards, and the filter must not claim every item.
func filterConflicts(items int) (all []conflict) {
	for _, c := range []struct{ name, before, earlier, later string }{
		{name: "one layer", before: "BF.RESERVE K 0.00001 100000"},
		{name: "both sides scale", before: "BF.RESERVE K 0.00001 10; BF.ADD K old"},
		{name: "both sides fill", before: fmt.Sprintf("BF.RESERVE K 0.0000001 %d NONSCALING", items)},
		{name: "both sides create"},
		{name: "different parameters", earlier: "BF.RESERVE K 0.0001 50 EXPANSION 4", later: "BF.RESERVE K 0.00001 5000"},
	} {
		all = append(all, conflict{
			name: fmt.Sprintf("%s with %d", c.name, items), before: c.before,
			earlier: c.earlier + repeat(items, ";BF.ADD K e%d"), later: c.later + ";BF.MADD K" + repeat(items, " l%d"),
			read: "BF.MEXISTS K never" + repeat(items, " e%d l%[1]d"),
			want: fmt.Sprintf("*%d\r\n:0\r\n", 1+2*items) + strings.Repeat(":1\r\n", 2*items),
		})
	}
	return all
}

// repeat formats the numbers below n.
func repeat(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// contested is a key with its conflict.
type contested struct {
	conflict
	key       string
	first     int  // the side that writes earlier
	readAtAll bool // otherwise no read repairs the key
}

// run returns the last reply, or the first error reply.
func (c contested) run(conn *harness.Conn, level, commands string) (reply string) {
	for command := range strings.SplitSeq(commands, ";") {
		if words := strings.Fields(command); len(words) > 0 && !strings.HasPrefix(reply, "-") {
			reply = conn.Do(append([]string{"AT", level, words[0], c.key}, words[2:]...)...)
		}
	}
	return reply
}

func (c contested) write(t *testing.T, conn *harness.Conn, level, commands string) {
	t.Helper()
	if reply := c.run(conn, level, commands); strings.HasPrefix(reply, "-") {
		t.Fatalf("%s: %.80s: %q", c.key, commands, reply)
	}
}

// expect repeats the read until it has the merged result, or the deadline has passed.
func (c contested) expect(t *testing.T, conn *harness.Conn, level string, deadline time.Time) {
	t.Helper()
	got := c.run(conn, level, c.read)
	for ; got != c.want && time.Now().Before(deadline); got = c.run(conn, level, c.read) {
		time.Sleep(100 * time.Millisecond)
	}
	if got != c.want {
		end := func(s string) string { return s[max(len(s)-100, 0):] }
		t.Errorf("%s at %s from %s: the reply ends with %q, want %q", c.key, level, conn.RemoteAddr(), end(got), end(c.want))
	}
}

// TestDocumentsMerge: one of three nodes loses the others, and both sides edit the same documents and add to the same filters.
// At the end every node is cut off, so that it can only answer from its own rows.
func TestDocumentsMerge(t *testing.T) {
	if testing.Short() {
		t.Skip("no short form")
	}
	s := newScene(t, 3)
	var conns []*harness.Conn
	for _, n := range s.Nodes {
		conns = append(conns, harness.Dial(t, n.Forward))
	}
	var keys []contested
	for _, c := range slices.Concat(documentConflicts(0), documentConflicts(1000), filterConflicts(20), filterConflicts(1000)) {
		for i := range 4 {
			k := contested{conflict: c, key: fmt.Sprint(c.name, " #", i), first: i % 2, readAtAll: i < 2}
			k.write(t, conns[2], "ALL", k.before)
			keys = append(keys, k)
		}
	}

	heal := s.net.Cut(s.Nodes[:1], s.Nodes[1:])
	time.Sleep(3 * noticed)
	for _, k := range keys {
		k.write(t, conns[k.first], "ONE", k.earlier)
	}
	for _, k := range keys {
		k.write(t, conns[1-k.first], "ONE", k.later)
		if k.run(conns[0], "ONE", k.read) == k.run(conns[1], "ONE", k.read) {
			t.Errorf("%s is the same on both sides of the split", k.key)
		}
	}
	heal()
	s.whole()

	for i, k := range keys {
		if k.readAtAll {
			k.expect(t, conns[i%len(conns)], "ALL", time.Now())
		}
	}
	atEveryNode := func(deadline time.Time) {
		for _, conn := range conns {
			for _, k := range keys {
				k.expect(t, conn, "ONE", deadline)
			}
		}
	}
	atEveryNode(time.Now().Add(readyWithin))
	s.net.Cut(s.Nodes[:1], s.Nodes[1:])
	s.net.Cut(s.Nodes[1:2], s.Nodes[2:])
	time.Sleep(3 * noticed)
	atEveryNode(time.Now())
	t.Logf("checked %d keys on each of %d replicas", len(keys), len(conns))
}
