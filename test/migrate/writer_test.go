//go:build blackbox

package migrate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/testseed"
)

// shortTTL is the longest of the TTLs that lapse during the test.
const shortTTL = 1500 * time.Millisecond

// writer writes to a source at a steady rate. Most of its commands leave a trace if they are lost or run twice.
type writer struct {
	data
	site   *site
	random *rand.Rand
	batch  *batch
	queued int64
	// crossSlot is the percentage of the writes of several keys that take them from two families.
	crossSlot int
	reads     []delivered

	writes atomic.Int64
	began  time.Time
	stop   func() // returns when the last write is acknowledged
}

// delivered is an XREADGROUP whose entries may be acknowledged in the next batch.
type delivered struct {
	family family
	reply  *redis.Cmd
}

func startWriter(s *site, d data, rate, crossSlot int) *writer {
	w := &writer{data: d, site: s, random: testseed.Rand(), batch: s.batch(), crossSlot: crossSlot, began: time.Now()}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.run(ctx, rate) })
	w.stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(w.stop)
	return w
}

func (w *writer) run(ctx context.Context, rate int) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	renewed := []string{"queue", "scores"}
	w.on(w.large(), "PEXPIRE", "lapsing", shortTTL.Milliseconds())
	for round := 0; ctx.Err() == nil && w.send(); round++ {
		<-tick.C
		w.acknowledge()
		if round%10 == 0 {
			w.on(w.large(), "PEXPIRE", renewed[round/10%2], 2*shortTTL.Milliseconds())
		}
		due := min(int64(time.Since(w.began).Seconds()*float64(rate)), w.queued+int64(rate))
		for w.queued < due {
			w.step()
		}
	}
	for _, name := range renewed {
		w.on(w.large(), "PERSIST", name)
	}
	w.send()
}

func (w *writer) send() bool {
	for _, c := range w.batch.send() {
		w.site.t.Errorf("the writer's %q: %v", c.Args(), c.Err())
		return false
	}
	w.writes.Store(w.queued)
	return true
}

// on queues a write to one key of a family.
func (w *writer) on(f family, command, name string, rest ...any) {
	w.add(f, append([]any{command, f.key(name)}, rest...)...)
}

func (w *writer) add(f family, args ...any) *redis.Cmd {
	w.queued++
	return w.batch.add(f.db, f.tag, args...)
}

// pick returns one of a few busy families half of the time, so that writes to a key follow each other closely.
func (w *writer) pick() family {
	if w.random.IntN(2) == 0 {
		return w.family(w.random.IntN(min(20, w.families)))
	}
	return w.family(w.random.IntN(w.families))
}

func (w *writer) step() {
	switch n := w.random.IntN(20); {
	case n == 0:
		w.single(w.large(), largeElement(w.random.IntN(w.elements)))
	case n < 12:
		w.single(w.pick(), fmt.Sprint("e", w.random.IntN(30)))
	case n < 16:
		w.several(w.pick())
	default:
		w.expiring(w.pick())
	}
}

// single writes one key.
func (w *writer) single(f family, element string) {
	switch n := w.queued; w.random.IntN(17) {
	case 0:
		w.on(f, "INCR", "counter")
	case 1:
		w.on(f, "INCRBYFLOAT", "balance", 0.25)
	case 2:
		w.on(f, "APPEND", "log", fmt.Sprint(" ", n))
	case 3:
		w.on(f, "BITFIELD", "bitmap", "INCRBY", "u8", n%1000, 1)
	case 4:
		w.on(f, "PFADD", "visitors", n)
	case 5:
		w.on(f, "GEOADD", "places", w.random.Float64()*180, w.random.Float64()*80, element)
	case 6:
		w.on(f, "LPUSH", "queue", n, element)
	case 7:
		w.on(f, "LPOP", "queue")
	case 8:
		w.on(f, "SADD", "tags", n, element)
	case 9:
		w.on(f, "SPOP", "tags", 1+n%2)
	case 10:
		w.on(f, "ZINCRBY", "scores", 0.1*float64(1+n%10), element)
	case 11:
		w.on(f, "ZPOPMAX", "scores")
	case 12:
		w.on(f, "HINCRBY", "user", element, 1)
	case 13, 14:
		w.on(f, "XADD", "events", "*", "n", n)
	case 15:
		consumer := []string{"a", "b"}[n%2]
		w.reads = append(w.reads, delivered{f, w.add(f, "XREADGROUP", "GROUP", "g", consumer, "COUNT", 2, "STREAMS", f.key("events"), ">")})
	case 16:
		if f == w.large() {
			w.on(f, "XTRIM", "events", "MAXLEN", "~", w.elements)
		} else {
			w.on(f, "XTRIM", "events", "MAXLEN", 5)
		}
	}
}

// acknowledge acknowledges the first entry of each read of the last batch.
func (w *writer) acknowledge() {
	for _, r := range w.reads {
		if streams, _ := r.reply.Slice(); len(streams) > 0 {
			entries := streams[0].([]any)[1].([]any)
			w.on(r.family, "XACK", "events", "g", entries[0].([]any)[0])
		}
	}
	w.reads = nil
}

// several writes several keys. Outside a Redis Cluster they may be in different slots.
func (w *writer) several(f family) {
	other := w.pick()
	if w.cluster || other.db != f.db || w.random.IntN(100) >= w.crossSlot {
		other = f
	}
	switch n := w.queued; w.random.IntN(10) {
	case 0:
		w.on(f, "LMOVE", "queue", other.key("done"), "RIGHT", "LEFT")
	case 1:
		w.on(f, "APPEND", "draft", n)
		w.on(f, "RENAME", "draft", other.key("text"))
	case 2:
		w.on(f, "COPY", []string{"queue", "user", "events", "counter"}[n%4], other.key("copy"), "REPLACE")
	case 3:
		w.on(f, "SUNIONSTORE", "union", f.key("tags"), other.key("numbers"))
	case 4:
		w.on(f, "ZUNIONSTORE", "totals", 2, f.key("totals"), other.key("scores"))
	case 5:
		w.on(f, "SORT", "numbers", "DESC", "STORE", other.key("sorted"))
		w.on(f, "PFMERGE", "visitors", other.key("visitors"))
	case 6:
		w.batch.add(f.db, f.tag, "MULTI")
		w.on(f, "DECRBY", "counter", 5)
		w.on(other, "INCRBY", "counter", 5)
		w.on(other, "RPUSH", "done", n)
		w.batch.add(f.db, f.tag, "EXEC")
	case 7:
		const script = `return redis.call('RPUSH', KEYS[2], redis.call('INCR', KEYS[1]) .. ' ' .. redis.call('TIME')[2])`
		w.add(f, "EVAL", script, 2, f.key("counter"), other.key("done"))
	case 8:
		w.add(f, "FCALL", "add", 1, f.key("counter"))
	case 9:
		if w.on(f, "INCR", "moved"); !w.cluster {
			w.on(f, "MOVE", "moved", 2)
		}
	}
}

// expiring sets short TTLs, renews or removes them, and writes keys that may have just expired.
func (w *writer) expiring(f family) {
	ttl := 20 + w.random.Int64N(shortTTL.Milliseconds()-20)
	switch n := w.random.IntN(9); {
	case n == 0:
		w.on(f, "SET", "session", 1, "PX", ttl)
	case n <= 2:
		w.on(f, "PEXPIRE", "session", ttl)
	case n == 3:
		w.on(f, "PERSIST", "session")
	case n == 4:
		w.on(f, "RPUSH", "recent", w.queued)
		w.on(f, "PEXPIRE", "recent", []int64{ttl, ttl, int64(aDay)}[w.random.IntN(3)])
	case n == 5 && w.fieldTTLs:
		w.on(f, "HINCRBY", "tokens", "brief", 1)
		w.on(f, "HPEXPIRE", "tokens", []int64{ttl, ttl, int64(aDay)}[w.random.IntN(3)], "FIELDS", 1, "brief")
	case n == 6 && w.fieldTTLs:
		w.on(w.large(), "HPEXPIRE", "user", ttl, "FIELDS", 1, largeElement(w.random.IntN(w.elements)))
	default:
		w.on(f, "INCR", "session")
	}
}
