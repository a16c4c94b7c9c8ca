//go:build blackbox

package feed

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const (
	mirrorStreams = 2
	// farExpiry is the only expiry that the mirror copies. Other keys stay in the mirror until the feed reports their end.
	farExpiry = "9000000000000"
)

func TestMirror(t *testing.T) {
	kills := harness.Number(t, "FEED_KILLS", 6, 1)
	t.Run("standalone", func(t *testing.T) {
		n := harness.StartRondo(t, harness.Options{})
		m := startMirror(t, func() []*harness.Node { return []*harness.Node{n} })
		for range kills {
			m.progress()
			m.flush()
			n.Kill()
			n.Start()
		}
		m.check()
	})
	t.Run("cluster", func(t *testing.T) {
		ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--partition.slots", "256"}})
		m := startMirror(t, ring.Members)
		primary := func() *harness.Node { return ring.Primaries(ring.Nodes[0])("rondo:feed:0") }
		for i := range kills {
			victims := [][]*harness.Node{{primary()}, ring.Except(primary())[:1], ring.Nodes}[i%3]
			m.progress()
			for _, n := range victims {
				n.Kill()
			}
			if len(victims) == 1 {
				m.progress()
			}
			ring.Revive()
		}

		lost := primary()
		m.progress()
		m.flush()
		lost.Kill()
		harness.Must(t, os.RemoveAll(lost.Dir))
		ring.Remove(lost)
		ring.Admitted(ring.Join(t, "heir", harness.Options{Flags: append([]string{"--replace", lost.Clients}, ring.Options.Flags...)}))
		m.progress()
		ring.Grow("fourth")
		m.progress()
		ring.Leave(primary())
		m.check()
	})
}

// mirror is a source under load, and a Redis that learns of changes only from the feed.
type mirror struct {
	t       *testing.T
	members func() []*harness.Node
	target  *stress.Client

	stopWriters, stopFollower func() // they wait for the goroutines
	steps                     atomic.Int64
	flushes                   atomic.Int64 // odd during a flush

	mu    sync.Mutex
	acked []ackedWrite

	entries []entry // of the follower
}

// write has commands on the new key @, the events of that key, and its final contents.
type write struct{ commands, events, contents string }

type ackedWrite struct {
	write
	key
	before, after int64 // mirror.flushes
}

func writes() []write {
	return []write{
		{"SET @ v", "set", "string v -1"}, {"INCRBY @ 7", "incrby", "string 7 -1"}, {"SETBIT @ 1 1", "setbit", "string @ -1"},
		{"HSET @ f v", "hset", "hash f v -1"}, {"RPUSH @ a b; LPOP @", "rpush lpop", "list b -1"}, {"SADD @ a", "sadd", "set a -1"},
		{"ZADD @ 1 a", "zadd", "zset a 1 -1"}, {"XADD @ 1 f v", "xadd", "stream 1-0 f v -1"},
		{"MSET @ v @b v @c v", "set", "string v -1"}, {"SADD @b a; RENAME @b @", "rename_to", "set a -1"},
		{"SET @ v; DEL @", "set del", ""}, {"SET @ v PX 700", "set expire expired", ""},
		{"HSETEX @ PX 700 FIELDS 1 f v", "hset hexpire hexpired del", ""},
		{"SET @ v; PEXPIREAT @ " + farExpiry, "set expire", "string v " + farExpiry},
	}
}

func startMirror(t *testing.T, members func() []*harness.Node) *mirror {
	m := &mirror{t: t, members: members, target: startRedis(t)}
	configure(t, members()[0], "feed.streams", strconv.Itoa(mirrorStreams), "feed.db", feedDB)
	seed, feed, target := harness.Seed(t), newConsumer(t, members()[0], mirrorStreams), connect(t, m.target.Addr)
	m.stopFollower = background(t, 1, func(ctx context.Context, _ int) { m.follow(ctx, feed, target) })
	m.stopWriters = background(t, 12, func(ctx context.Context, i int) { m.write(ctx, i, rand.New(rand.NewPCG(seed, uint64(i)))) })
	return m
}

// background runs goroutines until stop is called or the test ends.
func background(t *testing.T, n int, run func(ctx context.Context, i int)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { run(ctx, i) })
	}
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// moveOn points a client to the next member.
func (m *mirror) moveOn(c *stress.Client) {
	nodes := m.members()
	c.Close()
	c.Addr = nodes[(slices.IndexFunc(nodes, func(n *harness.Node) bool { return n.Forward == c.Addr })+1)%len(nodes)].Forward
}

func (m *mirror) write(ctx context.Context, writer int, rng *rand.Rand) {
	c, pace := new(stress.Client), time.Tick(40*time.Millisecond)
	defer c.Close()
	for i := 0; ctx.Err() == nil; i++ {
		<-pace
		w := ackedWrite{write: stress.Pick(rng, writes()...), before: m.flushes.Load()}
		form := stress.Pick(rng, forms()...)
		w.key = key{stress.Pick(rng, "0", "0", "0", "1"), fmt.Sprint(form, ":", writer, ":", i)}
		if i == 0 || rng.IntN(20) == 0 {
			m.moveOn(c)
		}
		commands := split(strings.ReplaceAll(w.commands, "@", w.name))
		size, ok := len(commands), c.Do("SELECT", w.db).OK()
		if form == "alone" { // after a broken connection, the next command would run in database 0
			size = 1
		}
		for some := range slices.Chunk(commands, size) {
			ok = ok && !slices.ContainsFunc(send(c, form, some), func(r stress.Reply) bool { return !r.OK() })
		}
		if w.after = m.flushes.Load(); !ok {
			m.moveOn(c)
			continue
		}
		m.steps.Add(1)
		m.mu.Lock()
		m.acked = append(m.acked, w)
		m.mu.Unlock()
	}
}

func (m *mirror) progress() {
	goal := m.steps.Load() + 400
	harness.Until(m.t, harness.Patience, "more writes", func() bool { return m.steps.Load() >= goal })
}

// flush empties database 1.
func (m *mirror) flush() {
	m.flushes.Add(1)
	harness.Must(m.t, m.insist(connect(m.t, m.members()[0].Forward), func(c *stress.Client) error {
		_, err := ask(c, split("SELECT 1; FLUSHDB")...)
		return err
	}))
	m.flushes.Add(1)
}

// insist repeats a step at one member after the other. It gives up silently when the test has ended.
func (m *mirror) insist(c *stress.Client, step func(*stress.Client) error) error {
	return harness.Retry(harness.Patience, func() error {
		if m.t.Context().Err() != nil {
			return nil
		}
		err := step(c)
		if err != nil {
			m.moveOn(c)
		}
		return err
	})
}

// follow copies the keys that the feed names, until ctx has ended and no entry is left.
func (m *mirror) follow(ctx context.Context, feed *consumer, target *stress.Client) {
	for {
		var entries []entry
		last := ctx.Err() != nil
		err := m.insist(feed.Client, func(source *stress.Client) (err error) {
			if entries == nil {
				if entries, err = feed.read(200 * time.Millisecond); err != nil {
					return err
				}
			}
			return copyChanges(source, target, entries)
		})
		if err != nil {
			m.t.Error(err)
		}
		if m.entries = append(m.entries, entries...); err != nil || last && len(entries) == 0 {
			return
		}
	}
}

// copyChanges reads the named keys again. A flush may arrive after later writes, so its keys are read again too.
func copyChanges(source, target *stress.Client, entries []entry) error {
	var keys []key
	flushes := make(map[string][]entry)
	for _, e := range entries {
		if e.event == "flush" {
			flushes[e.db] = append(flushes[e.db], e)
		} else {
			keys = append(keys, e.key)
		}
	}
	for db, some := range flushes {
		copied, err := scan(target, db)
		if err != nil {
			return err
		}
		for _, k := range copied {
			if slices.ContainsFunc(some, func(e entry) bool { return e.flushes(k) }) {
				keys = append(keys, k)
			}
		}
	}
	for _, k := range keys {
		r, err := ask(source, []string{"SELECT", k.db}, []string{"DUMP", k.name}, []string{"PEXPIRETIME", k.name})
		if err != nil {
			return err
		}
		command := []string{"RESTORE", k.name, "0", r[1].Text, "REPLACE", "ABSTTL"}
		if r[1].Null {
			command = []string{"DEL", k.name}
		} else if r[2].Text == farExpiry {
			command[2] = farExpiry
		}
		if _, err := ask(target, []string{"SELECT", k.db}, command); err != nil {
			return err
		}
	}
	return nil
}

func scan(c *stress.Client, db string) (keys []key, err error) {
	for cursor := "0"; ; {
		r, err := ask(c, split("SELECT "+db+"; SCAN "+cursor+" COUNT 1000")...)
		if err != nil {
			return nil, err
		}
		for _, name := range r[1].Elems[1].Elems {
			keys = append(keys, key{db, name.Text})
		}
		if cursor = r[1].Elems[0].Text; cursor == "0" {
			return keys, nil
		}
	}
}

// describe is a script that returns the type, the elements and the expiry of a key, without DUMP.
const describe = `local reads = {string = {'GET'}, hash = {'HGETALL'}, list = {'LRANGE', 0, -1}, set = {'SMEMBERS'},
	zset = {'ZRANGE', 0, -1, 'WITHSCORES'}, stream = {'XRANGE', '-', '+'}}
local function flat(v)
	if type(v) ~= 'table' then return v end
	for i = 1, #v do v[i] = flat(v[i]) end
	return table.concat(v, ' ')
end
local kind = redis.call('TYPE', KEYS[1]).ok
if kind == 'none' then return '' end
return flat{kind, redis.call(reads[kind][1], KEYS[1], unpack(reads[kind], 2)), redis.call('PEXPIRETIME', KEYS[1])}`

func contents(t *testing.T, c *stress.Client) map[key]string {
	all := make(map[key]string)
	for _, db := range []string{"0", "1"} {
		keys, err := scan(c, db)
		harness.Must(t, err)
		for some := range slices.Chunk(keys, 100) {
			var reads [][]string
			for _, k := range some {
				reads = append(reads, []string{"EVAL_RO", describe, "1", k.name})
			}
			replies, err := ask(c, reads...)
			harness.Must(t, err)
			for i, k := range some {
				all[k] = replies[i].Text
			}
		}
	}
	return all
}

// check ends the load, and compares the mirror with the source and with the acknowledged writes.
func (m *mirror) check() {
	t := m.t
	m.progress()
	m.stopWriters()
	var copied map[key]string
	source := connect(t, m.members()[0].Forward)
	err := harness.Retry(time.Minute, func() error { // the last keys have yet to expire
		<-time.After(time.Second)
		awaitDelivery(t, m.members())
		want := contents(t, source)
		copied = contents(t, m.target)
		return checkEqual(copied, want)
	})
	if err != nil {
		t.Errorf("the mirror differs from the source: %v", err)
	}
	awaitDelivery(t, m.members())
	m.stopFollower()
	harness.Must(t, checkNoGap(m.entries))

	events, flushes := byKey(m.entries), m.flushes.Load()
	for _, w := range m.acked {
		wanted := strings.Fields(w.events)
		if w.db == "1" && w.before < flushes {
			if w.after >= flushes-1 || w.before != w.after || w.before%2 == 1 { // it has overlapped a flush
				continue
			}
			w.contents, wanted = "", wanted[:1]
		}
		lacks := func(event string) bool { return !slices.Contains(strings.Fields(events[w.key]), event) }
		if copied[w.key] != w.contents || slices.ContainsFunc(wanted, lacks) {
			t.Errorf("%+v: the mirror has %q after the events %q", w, copied[w.key], events[w.key])
		}
	}
	distinct := make(map[entry]bool)
	for _, e := range m.entries {
		distinct[e] = true
	}
	t.Logf("%d acknowledged steps, %d keys, %d entries, of which %d are repeated", len(m.acked), len(copied), len(m.entries), len(m.entries)-len(distinct))
}
