//go:build blackbox

package feed

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/differential"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// scene is a source without keys, whose feed is on.
type scene struct {
	*testing.T
	nodes  []*harness.Node
	client *stress.Client
	feed   *consumer
}

// corners returns the parts of TestCorners. A part with the name of a command is the case of that command.
func corners() map[string]func(scene) {
	return map[string]func(scene){
		"BF.LOADCHUNK": scene.loadChunk, "DELCTX": scene.siblings, "MIGRATE": scene.migrate, "SWAPDB": scene.swap,
		"FLUSHDB": func(s scene) { s.flush("FLUSHDB", "0") }, "FLUSHALL": func(s scene) { s.flush("FLUSHALL", "0", "1") },
		"filters": scene.filters, "fields": scene.fields, "cache": scene.cache, "eviction": scene.eviction, "full": scene.full,
		"limit": scene.limit, "failures": scene.failures, "large": scene.large, "trimming": scene.trimming,
	}
}

func TestCorners(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		configure(t, nodes[0], "feed.db", feedDB, "keyspaces", "[{prefix: cart, conflict: siblings}, {prefix: page, cache: 1s}]")
		for _, name := range slices.Sorted(maps.Keys(corners())) {
			t.Run(name, func(t *testing.T) {
				s := scene{t, nodes, connect(t, nodes[0].Forward), newConsumer(t, nodes[0], 1)}
				s.do("FLUSHALL")
				awaitDelivery(t, nodes)
				s.do("SELECT %s; DEL rondo:feed:0; SELECT 0", feedDB)
				corners()[name](s)
			})
		}
	})
}

func (s scene) do(format string, args ...any) differential.Reply {
	s.Helper()
	return must(s.T, s.client, split(fmt.Sprintf(format, args...))...)
}

// set changes a setting until the part ends.
func (s scene) set(name, value string) {
	former := s.do("CONFIG GET %s", name).Elems[1].Text
	configure(s.T, s.nodes[0], name, value)
	s.Cleanup(func() { configure(s.T, s.nodes[0], name, former) })
}

func (s scene) entries() []entry {
	awaitDelivery(s.T, s.nodes)
	return s.feed.rest(s.T)
}

// want checks the events of database 0. Each line has a key and its events.
func (s scene) want(entries []entry, lines ...string) {
	s.Helper()
	want := make(map[key]string)
	for _, line := range lines {
		name, events, _ := strings.Cut(line, " ")
		want[key{"0", name}] = events
	}
	harness.Must(s.T, checkEqual(byKey(entries), want))
}

// each formats the numbers below n.
func each(n int, format string) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}

func (s scene) loadChunk() {
	s.do("BF.ADD a x")
	events := "b"
	for chunk := s.do("BF.SCANDUMP a 0").Elems; chunk[0].Text != "0"; chunk = s.do("BF.SCANDUMP a %s", chunk[0].Text).Elems {
		must(s.T, s.client, []string{"BF.LOADCHUNK", "b", chunk[0].Text, chunk[1].Text})
		events += " bf.loadchunk"
	}
	s.want(s.entries(), "a bf.add", events)
}

func (s scene) siblings() {
	must(s.T, s.client, []string{"DELCTX", "cart", s.do("SET cart milk; GETCTX cart").Elems[0].Text})
	s.want(s.entries(), "cart set delctx del")
}

func (s scene) migrate() {
	host, port := harness.HostPort(s.T, startRedis(s.T).Addr)
	s.do("SET a 1; SADD b x; MIGRATE %[1]s %[2]d a 0 60000 COPY; MIGRATE %[1]s %[2]d b 0 60000", host, port)
	s.want(s.entries(), "a set", "b sadd del")
}

// swap expects a refusal, because SWAPDB has no events.
func (s scene) swap() {
	s.do("SET a 1")
	if r := s.client.Do("SWAPDB", "0", "1"); r.OK() || s.do("GET a").Text != "1" {
		s.Errorf("SWAPDB: %s", r)
	}
	s.want(s.entries(), "a set")
}

// flushes reports whether an entry is a flush that covers a key.
func (e entry) flushes(k key) bool {
	var first, last int
	_, err := fmt.Sscanf(e.slots, "%d-%d", &first, &last)
	slot := harness.SlotOf(k.name)
	return err == nil && e.event == "flush" && e.db == k.db && first <= slot && slot <= last
}

func (s scene) flush(command string, flushed ...string) {
	s.do("SELECT 1; MSET a 1 b 1; SELECT 0; MSET a 1 b 1; %s", command)
	entries := s.entries()
	for _, k := range []key{{"0", "a"}, {"0", "b"}, {"1", "a"}, {"1", "b"}} {
		got, want := "", " set"
		for _, e := range entries {
			if e.key == k || e.flushes(k) {
				got += " " + e.event
			}
		}
		if slices.Contains(flushed, k.db) {
			want += " flush"
		}
		if got != want {
			s.Errorf("%v: got %q, want %q", k, got, want)
		}
	}
}

// filters gives the feed and the notifications different classes.
func (s scene) filters() {
	s.set("feed.events", "$g")
	s.set("feed.prefixes", "in,also")
	s.set("notify-keyspace-events", "")
	notifications := subscribe(s.T, s.nodes[0].Forward, "lg")
	for _, form := range forms() {
		send(s.client, form, split("SET in 1; DEL in; SET out 1; DEL out; SADD also x; DEL also; RPUSH in x"))
		var published []entry
		for range 4 {
			published = append(published, notifications.next(s.T))
		}
		s.want(published, "in del rpush", "out del", "also del")
		s.want(s.entries(), "in set del", "also del")
	}
}

// fields lets fields expire. Each write of the sweep has an event hexpired, but the hash ends only once.
func (s scene) fields() {
	for _, n := range []int{1, 100, 300, 1900} {
		pairs, fields := strings.Join(each(n, "f%d v"), " "), fmt.Sprint(n, " ", strings.Join(each(n, "f%d"), " "))
		s.do("HSET most stays v %[1]s; HPEXPIRE most 1 FIELDS %[2]s", pairs, fields)
		batches := (n + 127) / 128
		most := s.feed.collect(s.T, s.nodes, "hexpired", batches)
		batches = min(count(most, "hexpired"), n) // a pass of the sweep can end within a batch
		s.want(most, "most hset hexpire"+strings.Repeat(" hexpired", batches))
		s.do("HSET all %[1]s; HPEXPIRE all 1 FIELDS %[2]s", pairs, fields)
		entries := s.feed.collect(s.T, s.nodes, "del", 1)
		s.want(entries, "all hset hexpire"+strings.Repeat(" hexpired", max(count(entries, "hexpired"), 1))+" del")
	}
	for _, form := range forms() { // the last live field is deleted, usually before the sweep of its neighbour
		s.do("HSET last a v b v; HPEXPIRE last 1 FIELDS 1 a")
		harness.Eventually(s.T, time.Minute, "the field expires", func() error { return harness.Unless(s.do("HEXISTS last a").Text == "0", "it exists") })
		send(s.client, form, split("HDEL last b"))
		last, most := "del", 1
		if len(s.nodes) > 1 { // a cluster still sweeps the field, and may repeat the del
			last, most = "hexpired", 2
		}
		entries := s.feed.collect(s.T, s.nodes, last, 1)
		if n := count(entries, "del"); n < 1 || n > most || count(entries, "hdel") != 1 {
			s.Errorf("the hash ends with %v", entries)
		}
	}
}

func (s scene) cache() {
	s.do("SET page1 v; HSET page2 f v; SET page3 v PX 1")
	s.want(s.feed.collect(s.T, s.nodes, "expired", 3), "page1 set expired", "page2 hset expired", "page3 set expire expired")
}

func (s scene) eviction() {
	const keys = 200
	s.do("%s", strings.Join(each(keys, "SET k%d "+strings.Repeat("v", 10_000)), ";"))
	s.set("maxmemory-policy", "allkeys-random")
	s.set("maxmemory", "1mb")
	entries := s.feed.collect(s.T, s.nodes, "evicted", keys/4)
	s.set("maxmemory", "0")
	harness.Eventually(s.T, time.Minute, "an event for each evicted key", func() error {
		want := make(map[key]string)
		for _, name := range each(keys, "k%d") {
			want[key{"0", name}] = map[string]string{"0": "set evicted", "1": "set"}[s.do("EXISTS %s", name).Text]
		}
		entries = append(entries, s.entries()...)
		return checkEqual(byKey(entries), want)
	})
}

// full writes above maxmemory, where a script may go on after its first write.
func (s scene) full() {
	s.do("MSET {a}1 v {a}2 v {a}3 v {a}large %s", strings.Repeat("v", 2<<20))
	s.set("maxmemory", "1mb")
	harness.Until(s.T, harness.Patience, "OOM", func() bool { return strings.HasPrefix(s.client.Do("SET", "{a}no", "v", "XX").Text, "-OOM") })
	for _, form := range forms() {
		send(s.client, form, split("SET {a}1 refused; SET {a}2 refused"))
	}
	send(s.client, "pipeline", split("SET {a}1 refused; DEL {a}3; PEXPIRE {a}2 1"))
	awaitExpiry(s.T, s.client, "{a}2")
	send(s.client, "script", split("DEL {a}1; SET {a}2 admitted"))
	s.want(s.entries(), "{a}1 set del", "{a}2 set expire expired set", "{a}3 set del", "{a}large set")
}

func (s scene) failures() {
	for _, other := range []string{"{a}b", "b"} {
		s.do("WATCH a; SET a x; MULTI; SET a 1; SET %[1]s 1; EXEC; MULTI; SET %[1]s 1; DISCARD", other)
		send(s.client, "multi", split("SET a 1; SET "+other))
		for _, failure := range []string{"redis.call('INCR', KEYS[1])", "error('halfway')"} {
			script := "redis.call('APPEND', KEYS[1], 'x') redis.call('LPUSH', KEYS[2], 'x') " + failure + " redis.call('DEL', KEYS[1])"
			s.client.Do("EVAL", script, "2", "a", other)
		}
		s.want(s.entries(), "a set append append", other+" lpush lpush")
	}
}

func (s scene) large() {
	writes := 200_000
	if testing.Short() {
		writes = 3000
	}
	must(s.T, s.client, []string{"EVAL", "for i = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end", "1", "a", strconv.Itoa(writes)})
	s.want(s.entries(), "a"+strings.Repeat(" incrby", writes))
	s.do("MSET %s; DEL %s", strings.Join(each(writes/4, "{a}%d v"), " "), strings.Join(each(writes/4, "{a}%d"), " "))
	s.want(s.entries(), each(writes/4, "{a}%d set del")...)
	name := strings.Repeat("n", 2<<20)
	s.do("SET %[1]s v EX 9000; RENAME %[1]s b", name)
	s.want(s.entries(), name+" set expire rename_from", "b rename_to")
	for _, other := range []string{name, "b"} { // in one slot, and in two
		reply := s.client.Do("EVAL", "redis.call('DEL', KEYS[2]) for i = 1, 20 do redis.call('INCR', KEYS[1]) end", "2", name, other)
		if !strings.Contains(reply.Text, "limit of 32 MB") {
			s.Errorf("40 MB of events got the reply %.200q", reply.Text)
		}
	}
	s.want(s.entries())
}

func (s scene) trimming() {
	s.do("SET read 1")
	s.want(s.entries(), "read set")
	s.do("SET missed 1")
	awaitDelivery(s.T, s.nodes)
	s.set("feed.keep", "1s")
	harness.Until(s.T, harness.Patience, "the trim", func() bool {
		return !strings.Contains(fmt.Sprint(s.do("SELECT 0; SET later 1; SELECT %s; XRANGE rondo:feed:0 - +", feedDB)), "missed")
	})
	entries, err := s.feed.read(time.Minute)
	if err != nil || len(entries) == 0 || !entries[0].gap || checkNoGap(entries[1:]) != nil {
		s.Errorf("want a gap before the first entry only, got %+v, %v", entries, err)
	}
}

// limit writes ten times as many bytes of entries as the streams may have.
func (s scene) limit() {
	const limit, nameBytes = 256 << 10, 1000
	s.set("feed.max-bytes", strconv.Itoa(limit))
	for round := range 50 {
		s.do("%s", strings.Join(each(50, fmt.Sprintf("SET %0*d-%%d v", nameBytes, round)), ";"))
	}
	awaitDelivery(s.T, s.nodes)
	entries, err := s.feed.read(time.Minute)
	harness.Must(s.T, err)
	if size := len(entries) * nameBytes; size > limit || size < limit/2 || !entries[0].gap || checkNoGap(entries[1:]) != nil {
		s.Errorf("%d entries are left; want most of the limit, and a gap before the first entry only", len(entries))
	}
}
