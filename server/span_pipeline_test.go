package server

import (
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
)

// The spanning transactions of a pipeline share batches, keep their order among themselves and with other commands, and count for WAIT.
func TestPipelineOfSpans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const source = "redis.call('rpush', KEYS[2], redis.call('incr', KEYS[1])) return redis.call('llen', KEYS[2])"
		w := newTown(t, 3, 3)
		r := w.servers[0]
		r.dialForward().want(":1", "EVAL", source, "2", "first", "other") // from now on the script is known to span slots
		c := r.dialForward()
		var in []byte
		for range 20 {
			in = append(in, encode("EVAL", source, "2", "a", "b")...)
		}
		c.send(in)
		for i := range 20 {
			c.next(":" + strconv.Itoa(i+1))
		}
		if runs := w.nodes[0].Stats().Spans; runs > 10 {
			t.Errorf("20 pipelined scripts ran as %d transactions", runs-1)
		}
		c.want(":2", "WAIT", "0", "0")

		in = nil
		for _, words := range [][]string{{"RPOPLPUSH", "b", "c"}, {"RENAME", "a", "c"}, {"GET", "c"}, {"RENAME", "a", "c"}, {"RENAME", "b", "c"}, {"LLEN", "c"}} {
			in = append(in, encode(words...)...)
		}
		c.send(in)
		for _, reply := range []string{`"20"`, "OK", `"20"`, "-ERR no such key", "OK", ":19"} {
			c.next(reply)
		}
	})
}

// A spanning transaction that gives up knows that it has stored nothing, and says so.
func TestSpanGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3, onMultiSlot(func(c *cluster.Call) {
			c.Multi.Partitions, c.Err = 2, &cluster.UnavailableError{Count: cluster.Count{Have: 2, Need: 2}}
		}))
		w.servers[0].dialForward().wantPrefix("-UNAVAILABLE the transaction's keys", "RENAME", "a", "b")
	})
}
