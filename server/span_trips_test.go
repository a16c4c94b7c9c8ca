package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// stepKind returns the kind of the step that a message carries; 0 if it carries none.
func stepKind(m peerwire.Message) peerwire.StepKind {
	if f, ok := m.(*peerwire.Forward); ok && peerwire.IsStep(f.Body) {
		if step, err := peerwire.DecodeStep(f.Body); err == nil {
			return step.Kind
		}
	}
	return 0
}

// hasSlotStep reports whether a message is a multi-step that begins with a kind of step.
func hasSlotStep(m peerwire.Message, kind peerwire.SlotStepKind) bool {
	s, ok := m.(*peerwire.MultiStep)
	return ok && len(s.Steps) > 0 && s.Steps[0].Kind == kind
}

// Each script has one key at the coordinator, and its other keys in one slot of another node. So each Lock message is one round trip.
func TestScriptsFindKeysInFewRoundTrips(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c, here, there := w.servers[0].dialForward(), w.tagAt(0), w.tagAt(1)
		c.want("nil", "EVAL", `for i = 1, 300 do
		redis.call('rpush', KEYS[1] .. 'list', i) redis.call('hset', KEYS[1] .. 'hash', i, i)
		redis.call('set', KEYS[1] .. i, i + 1) redis.call('hset', KEYS[1] .. 'job' .. i, 'next', i) end`, "1", there)
		var locks atomic.Int64
		count := func(_, _ object.NodeID, m peerwire.Message) bool {
			if stepKind(m) == peerwire.StepLock || hasSlotStep(m, peerwire.SlotLock) {
				locks.Add(1)
			}
			return false
		}
		w.lose.Store(&count)
		for _, test := range []struct {
			name, source string
			want, locks  int64
		}{
			{"both ends of a list", "n = call('lpop', KEYS[2]) + call('rpop', KEYS[2])", 301, 1},
			{"computed keys", "for i = 1, 200 do n = n + call('exists', T .. i) end", 200, 2},
			{"fields", "for i = 1, 200 do n = n + call('hexists', T .. 'hash', i) end", 200, 4},
			{"keys that other keys name", "for i = 1, 200 do local k = call('hget', T .. 'job' .. i, 'next') if k then n = n + call('exists', T .. k) end end", 200, 3},
			{"an error on absent keys", "for i = 1, 100 do n = n + call('get', T .. i) end", 5150, 101},
			{"a loop on one absent key", "while not call('get', T .. 1) do n = 1 end", 0, 2},
			{"a loop over absent keys", "repeat n = n + 1 until call('get', T .. n)", 1, 2},
			{"too much memory on absent keys", "n = #string.rep('x', call('get', T .. 1) or 2^30)", 2, 2},
		} {
			synctest.Wait() // a Lock is sent again if it meets the end of the previous script
			locks.Store(0)
			source := "local call, T, n = redis.call, ARGV[1], 0 call('incr', KEYS[1]) " + test.source + " return n"
			if got := show(c.do("EVAL", source, "2", here, there+"list", there)); got != fmt.Sprint(":", test.want) || locks.Load() > test.locks {
				t.Errorf("%s: %s after %d locks, want %d after %d", test.name, got, locks.Load(), test.want, test.locks)
			}
		}
	})
}

func TestGuessedRowsDoNotCountInLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTown(t, 3, 3, func(o *Options) { o.Settings.Transactions = TransactionLimits{Keys: 8, Bytes: 4096} }).servers[0]
		c := r.dialForward()
		c.want("OK", "SET", "k2", "1")
		c.want(":2", "EVAL", "local n = 0 repeat n = n + 1 until redis.call('get', 'k' .. n) return n", "0")
		c.want(":1", "RPUSH", "list", strings.Repeat("x", 100_000))
		c.want(":2", "EVAL", "return redis.call('incr', KEYS[1]) + redis.call('llen', KEYS[2])", "2", "a", "list")
	})
}

// No Finish arrives, so the slots learn of the commit only by asking the home slot.
func TestSpanIsAnsweredAtTheDecision(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startTown(t, townShape{nodes: 3, replicas: 3, timeout: 30 * time.Second})
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			return stepKind(m) == peerwire.StepFinish || hasSlotStep(m, peerwire.SlotApply)
		}
		w.lose.Store(&lose)
		c := w.servers[0].dialForward()
		write := func(name string) string {
			c.want(":1", "MSETNX", w.tagAt(0)+name, "1", w.tagAt(1)+name, "1")
			return w.tagAt(1) + name
		}
		c.want(`"1"`, "GET", write("a"))
		write("b")
		c.want(":4", "DBSIZE")
		key := write("c")
		c.want(`["`+key+`"]`, "KEYS", key)
		c.want(":2", "AT", "ONE", "INCR", write("d"))
		if n := w.nodes[0].Stats().Timeouts; n > 0 {
			t.Errorf("the client has waited for %d steps to time out", n)
		}
	})
}
