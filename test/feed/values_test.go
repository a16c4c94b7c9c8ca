//go:build blackbox

package feed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

const valueLimit = 100_000

// lastValue is a key that expires. In its commands, @ stands for its name.
type lastValue struct{ name, commands, want string }

func lastValues() []lastValue {
	text := func(n int) string { return strings.Repeat("v", n) }
	fields := each(600, "f%03d")
	return []lastValue{
		{"short", "SET @ alice", "value=alice"},
		{"empty", "SET @ x; EVAL redis.call('set',KEYS[1],'') 1 @", "value="},
		{"counter", "INCR @; INCRBY @ 41", "value=42"},
		{"headed", "SET @ " + text(600), "value=" + text(600)},
		{"detached", "SET @ " + text(2000), "value=" + text(2000)},
		{"limit", "SET @ " + text(valueLimit), "value=" + text(valueLimit)},
		{"over", "SET @ " + text(valueLimit+1), ""},
		{"paged", "SET @ " + text(80_000) + "; SETRANGE @ 0 w", "value=w" + text(80_000-1)},
		{"pages-over", "SET @ " + text(valueLimit) + "; SETRANGE @ 0 w; APPEND @ w", ""},
		{"packed", "HSET @ value bob gone x; HDEL @ gone; HINCRBY @ n 3", "field:n=3 field:value=bob"},
		{"field-ttl", "HSET @ a 1 b 2; HPEXPIRE @ 1 FIELDS 1 a; HEXPIRE @ 9000 FIELDS 1 b", "field:b=2"},
		{"rows", "HSET @ " + strings.Join(fields, " v ") + " v", "field:" + strings.Join(fields, "=v field:") + "=v"},
		{"hash-limit", "HSET @ f " + text(valueLimit-1), "field:f=" + text(valueLimit-1)},
		{"hash-over", "HSET @ f " + text(valueLimit), ""},
		{"list", "RPUSH @ a", ""},
	}
}

// Each key expires by the sweep, and under writes of each form. A write usually comes before the sweep.
func TestLastValues(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		configure(t, nodes[0], "feed.db", feedDB, "feed.events", "x", "feed.expired-values", strconv.Itoa(valueLimit),
			"keyspaces", "[{prefix: cart, conflict: siblings}, {prefix: cached, cache: 1s}]")
		s, want := newScene(t, nodes), make(map[key]string)
		writes := []string{"SET @ new", "HSET @ f new", "APPEND @ new", "HGETALL @; GET @; HSET @ f new", "MSETNX @ new other-@ new", "SET @ new; SET other-@ new"}
		if testing.Short() {
			writes = slices.Delete(writes, 2, 3)
		}
		expire := func(c lastValue, name string) {
			s.do("%s", strings.ReplaceAll(c.commands+"; PEXPIRE @ 5", "@", name))
			want[key{"0", name}] = "expired " + c.want
		}
		for _, c := range lastValues() {
			expire(c, c.name)
			for i, write := range writes {
				for _, form := range []string{"alone", "multi", "script"} {
					name := fmt.Sprint(c.name, "-", form, i)
					expire(c, name)
					awaitExpiry(t, s.client, name)
					for _, r := range send(s.client, form, split(strings.ReplaceAll(write, "@", name))) {
						if !r.OK() || strings.Contains(r.Text, "\n-") {
							t.Errorf("%s on %s: %.200s", write, name, r)
						}
					}
				}
			}
		}
		expire(lastValue{commands: "SET @ milk", want: "value=milk"}, "cart")
		s.do("SET cached v")
		want[key{"0", "cached"}] = "expired value=v"
		harness.Must(t, checkEqual(valuesOf(s.feed.collect(t, nodes, "expired", len(want))), want))
	})
}

// Keys expire while the node evicts, so the eviction finds some of them before the sweep.
func TestLastValuesUnderEviction(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		configure(t, nodes[0], "feed.db", feedDB, "feed.events", "xe", "feed.expired-values", "4kb", "feed.max-bytes", "1gb",
			"maxmemory-policy", "volatile-ttl", "maxmemory", "100kb")
		s, value := newScene(t, nodes), strings.Repeat("v", 2000)
		for i := range 300 {
			send(s.client, "multi", split(fmt.Sprintf("HSET {%d}h f %s; PEXPIRE {%[1]d}h 2; SET {%[1]d}s %[2]s PX 2", i, value)))
		}
		for _, e := range s.feed.collect(t, nodes, "expired", 1) {
			want := map[string]string{"expired h": "field:f=" + value, "expired s": "value=" + value}[e.event+" "+e.name[len(e.name)-1:]]
			if e.value != want {
				t.Errorf("%s of %s has the value %.40q", e.event, e.name, e.value)
			}
		}
	})
}

func valuesOf(entries []entry) map[key]string {
	values := make(map[key]string)
	for _, e := range entries {
		values[e.key] += e.event + " " + e.value
	}
	return values
}
