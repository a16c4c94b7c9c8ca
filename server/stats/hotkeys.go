package stats

import (
	"cmp"
	"hash/crc32"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// HotKeyBytes is how much of a key's name is kept.
	HotKeyBytes = 128
	// hotCounters is the number of keys that are counted. A key that gets more than 1/hotCounters of the samples is among them.
	hotCounters = 256
	// hotSamples is roughly how many samples are taken in a second, however busy the node is.
	hotSamples = 2000
	// hotMinSamples is how many samples an estimate needs. Fewer may be chance. A key whose commands were all counted needs more than one.
	hotMinSamples = 4

	hotDecay   = 5 * time.Second // the time in which the weight of a sample falls to 1/e
	hotMinSpan = time.Second / 5 // a shorter time of sampling gives no useful rate
	hotWatch   = time.Minute     // how long sampling goes on after the last call of Top
)

// HotKeys finds the keys that get the most commands. It uses the algorithm Space-Saving (Metwally, Agrawal and El Abbadi, 2005) on a random
// sample of the commands, and its counts decay. It is off and holds no memory until Top is called. Times are monotonic, in ns.
type HotKeys struct {
	every atomic.Int64 // 0: off

	mu    sync.Mutex
	table *hotTable // nil: off
}

// HotKey is a key with an estimate of its commands. The estimate leaves out the time before the key got its counter.
type HotKey struct {
	DB     uint8
	Name   []byte // the first HotKeyBytes bytes
	Length int    // of the whole name
	// Sum is a checksum of the whole name. It distinguishes long names with the same beginning, and is the same on all nodes.
	Sum                        uint32
	PerSecond, WritesPerSecond float64 // PerSecond includes the writes
}

type hotTable struct {
	ids      [hotCounters]hotID
	counters [hotCounters]hotCounter
	used     int

	until   int64   // when sampling ends
	decayed int64   // when the counts last decayed
	span    float64 // seconds of sampling, decayed like the counts
	// Since the last Tick:
	ticked  int64
	weight  int64 // the commands that the samples stand for
	samples int   // starts again when the sampling rate is halved
}

type hotID struct {
	sum, length uint32
	db          uint8
}

type hotCounter struct {
	// rank decides which key loses its counter. It includes the rank of the key that had the counter before.
	rank                      float64
	commands, writes, samples float64
	name                      [HotKeyBytes]byte
}

// Every returns n if one command of n is to be passed to Add, chosen at random. It returns 0 while sampling is off.
func (h *HotKeys) Every() int64 { return h.every.Load() }

// Add counts a sample that stands for weight commands on a key.
func (h *HotKeys) Add(db uint8, key []byte, write bool, weight int64) {
	id := hotID{sum: crc32.ChecksumIEEE(key), length: uint32(len(key)), db: db}
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.table
	if t == nil {
		return
	}
	c := t.counterOf(id, key[:min(len(key), HotKeyBytes)])
	c.rank += float64(weight)
	c.commands += float64(weight)
	c.samples++
	if write {
		c.writes += float64(weight)
	}
	t.weight += weight
	if t.samples++; t.samples >= 2*hotSamples { // the load has jumped, and the next Tick is too far away
		t.samples = hotSamples
		h.every.Store(2 * h.every.Load())
	}
}

// counterOf returns the counter of a key. If all counters are in use, a new key takes the counter with the lowest rank.
func (t *hotTable) counterOf(id hotID, name []byte) *hotCounter {
	for i := range t.used {
		if t.ids[i] == id && string(t.counters[i].name[:len(name)]) == string(name) {
			return &t.counters[i]
		}
	}
	at := t.used
	if at < hotCounters {
		t.used++
	} else {
		at = 0
		for i := range t.counters {
			if t.counters[i].rank < t.counters[at].rank {
				at = i
			}
		}
	}
	c := &t.counters[at]
	t.ids[at], c.commands, c.writes, c.samples = id, 0, 0, 0
	copy(c.name[:], name)
	return c
}

func (t *hotTable) decay(now int64) {
	passed := time.Duration(max(now-t.decayed, 0))
	keep := math.Exp(-float64(passed) / float64(hotDecay))
	t.decayed, t.span = t.decayed+int64(passed), (t.span+passed.Seconds())*keep
	for i := range t.used {
		c := &t.counters[i]
		c.rank, c.commands, c.writes, c.samples = c.rank*keep, c.commands*keep, c.writes*keep, c.samples*keep
	}
}

// Tick adapts the sampling rate to the load, and ends the sampling when nobody watches. Call it about once a second.
func (h *HotKeys) Tick(now int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch t := h.table; {
	case t == nil:
	case now >= t.until:
		h.table = nil
		h.every.Store(0)
	case now-t.ticked >= int64(hotMinSpan):
		t.decay(now)
		perSecond := float64(t.weight) / time.Duration(now-t.ticked).Seconds()
		h.every.Store(max(int64(perSecond/hotSamples), 1))
		t.ticked, t.weight, t.samples = now, 0, 0
	}
}

// Top returns at most n keys, the busiest first. It starts the sampling or extends it by a minute, so the first call returns nothing.
func (h *HotKeys) Top(now int64, n int) (top []HotKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.table == nil {
		h.table = &hotTable{decayed: now, ticked: now}
		h.every.Store(1)
	}
	t := h.table
	t.until = now + int64(hotWatch)
	if t.decay(now); t.span < hotMinSpan.Seconds() {
		return nil
	}
	exact := h.every.Load() == 1
	for i, id := range t.ids[:t.used] {
		c := &t.counters[i]
		if c.samples <= 1 || c.samples < hotMinSamples && (!exact || c.commands > c.samples) {
			continue
		}
		top = append(top, HotKey{
			DB: id.db, Name: slices.Clone(c.name[:min(id.length, HotKeyBytes)]), Length: int(id.length), Sum: id.sum,
			PerSecond: c.commands / t.span, WritesPerSecond: c.writes / t.span,
		})
	}
	slices.SortStableFunc(top, func(a, b HotKey) int { return cmp.Compare(b.PerSecond, a.PerSecond) })
	return top[:min(len(top), n)]
}
