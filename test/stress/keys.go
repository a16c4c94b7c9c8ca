package stress

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// Keys is a workload of registers and counters. Each key has one writer, and the writers read each other's registers.
type Keys struct {
	// With Spans, the writers also run scripts and MGET over several slots.
	Spans bool

	mu        sync.Mutex
	registers []*ledger.Register // all that there ever were
	counters  []*ledger.Counter
}

const keysWorkload = "keys"

// NewKeys returns a workload without keys. Its audit reads each key from each node at QUORUM, ALL and ONE, which must come to agree.
func NewKeys(l *Load) *Keys {
	k := new(Keys)
	l.OnAudit(func() { l.Report(keysWorkload, k.Check(l.Patience, l.ring.Nodes, "QUORUM", "ALL", "ONE")) })
	return k
}

func (k *Keys) newRegister() *ledger.Register {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := &ledger.Register{Key: fmt.Sprint("register:", len(k.registers))}
	k.registers = append(k.registers, r)
	return r
}

func (k *Keys) newCounter() *ledger.Counter {
	k.mu.Lock()
	defer k.mu.Unlock()
	c := &ledger.Counter{Key: fmt.Sprint("counter:", len(k.counters))}
	k.counters = append(k.counters, c)
	return c
}

func (k *Keys) anyRegister(rng *rand.Rand) *ledger.Register {
	k.mu.Lock()
	defer k.mu.Unlock()
	return Pick(rng, k.registers...)
}

// Writer returns the step of a new writer with so many keys of its own. Each step is one command.
func (k *Keys) Writer(registers, counters int) func(*Worker) {
	own, counts := make([]*ledger.Register, registers), make([]*ledger.Counter, counters)
	for i := range own {
		own[i] = k.newRegister()
	}
	for i := range counts {
		counts[i] = k.newCounter()
	}
	return func(w *Worker) {
		i, j := w.Rand.IntN(registers), w.Rand.IntN(counters)
		if own[i].Worn() {
			own[i] = k.newRegister()
		}
		var err error
		switch p := w.Rand.IntN(100); {
		case k.Spans && w.Rand.IntN(5) < 2:
			err = span(w, counts[j], counts[(j+1)%counters])
		case p < 40:
			n := own[i].Send(ledger.State{})
			err = own[i].End(n, w.Do("SET", own[i].Key, strconv.Itoa(n)).Outcome)
		case p < 55:
			err = Increment(w, counts[j])
		case p < 60:
			err = counterRead(counts[j])(w.Do("GET", counts[j].Key))
		case p < 80:
			err = registerRead(own[i])(w.Do("GET", own[i].Key))
		default:
			r := k.anyRegister(w.Rand)
			err = registerRead(r)(w.Do("GET", r.Key))
		}
		w.Report(keysWorkload, err)
	}
}

// Increment runs INCR, and checks the reply.
func Increment(w *Worker, c *ledger.Counter) error {
	floor := c.Send()
	r := w.Do("INCR", c.Key)
	c.End(r.Outcome)
	if !r.OK() {
		return nil
	}
	return c.JudgeReply(floor, r.Number())
}

// span increments two counters in a script, or reads them together.
func span(w *Worker, a, b *ledger.Counter) error {
	if w.Rand.IntN(2) == 0 {
		return counterRead(b)(w.Do("MGET", a.Key, b.Key))
	}
	a.Send()
	floor := b.Send()
	r := w.Do("EVAL", "redis.call('INCR', KEYS[1]); return redis.call('INCR', KEYS[2])", "2", a.Key, b.Key)
	a.End(r.Outcome)
	b.End(r.Outcome)
	if !r.OK() {
		return nil
	}
	return b.JudgeReply(floor, r.Number())
}

// registerRead takes the floor, and returns the check of a read that begins later. The check accepts a failed read.
func registerRead(reg *ledger.Register) func(Reply) error {
	floor := reg.Floor()
	return func(r Reply) error {
		if !r.OK() {
			return nil
		}
		return reg.Judge(floor, ledger.State{Number: r.Number(), Absent: r.Null()})
	}
}

// counterRead is like registerRead.
func counterRead(c *ledger.Counter) func(Reply) error {
	floor := c.Floor()
	return func(r Reply) error {
		if !r.OK() {
			return nil
		}
		return c.Judge(floor, r.Number())
	}
}

// Check reads each key from some nodes at some levels. Each reply must fit the ledger at once, and within limit all replies must be the same.
// REQUIRES: the writers rest.
func (k *Keys) Check(limit time.Duration, nodes []*harness.Node, levels ...string) error {
	clients := make([]Client, len(nodes))
	for i, n := range nodes {
		clients[i].Addr = n.Forward
		defer clients[i].Close()
	}
	agree := func(key string, read func() func(Reply) error) error {
		var wrong error
		err := harness.Retry(limit, func() error {
			var seen []string
			for _, level := range levels {
				for i := range clients {
					check := read()
					r := clients[i].Do("AT", level, "GET", key)
					if !r.OK() {
						return fmt.Errorf("%s at %s from %s: %s", key, level, nodes[i], r)
					}
					if err := check(r); err != nil {
						wrong = fmt.Errorf("at %s from %s: %w", level, nodes[i], err)
						return nil
					}
					seen = append(seen, r.Value())
				}
			}
			return harness.Unless(slices.Min(seen) == slices.Max(seen), "%s differs between the nodes at %v: %q", key, levels, seen)
		})
		return cmp.Or(wrong, err)
	}
	for _, r := range k.registers {
		if err := agree(r.Key, func() func(Reply) error { return registerRead(r) }); err != nil {
			return err
		}
	}
	for _, c := range k.counters {
		if err := agree(c.Key, func() func(Reply) error { return counterRead(c) }); err != nil {
			return err
		}
	}
	return nil
}

// Scribbles returns a step that writes a new key at ANY or ONE, which is also its kind. Any number of workers may share the step.
// The audit waits up to limit until each key that was acknowledged since the last audit shows at ALL on each node.
func Scribbles(l *Load, limit time.Duration) func(*Worker) {
	var (
		sent  atomic.Int64
		mu    sync.Mutex
		acked []string
	)
	l.OnAudit(func() {
		for i, c := range Clients(l.t, l.ring.Nodes) {
			for _, key := range acked {
				err := harness.Retry(limit, func() error {
					r := c.Do("AT", "ALL", "GET", key)
					return harness.Unless(r.Value() == key, "%s at ALL from %s is %s: %w", key, l.ring.Nodes[i], r, ledger.ErrLost)
				})
				if err != nil {
					l.Report("scribbles", err)
					return
				}
			}
			c.Close()
		}
		acked = nil
	})
	return func(w *Worker) {
		level := Pick(w.Rand, "ANY", "ONE")
		key := fmt.Sprint(level, ":", sent.Add(1))
		if w.Run(level, []string{"AT", level, "SET", key, key}).OK() {
			mu.Lock()
			defer mu.Unlock()
			acked = append(acked, key)
		}
	}
}
