package server

import (
	"testing"

	"github.com/rondokv/rondo/resp"
)

// A full node refuses a transaction on one of its keys, whether it has the home slot or not. The other key stays free, and both can be read.
func TestSpanWithOneFullDisk(t *testing.T) {
	w := newTown(t, 3, 3)
	c := w.servers[1].dial(w.servers[1].forward)
	full, sound := w.keyOf(0), w.keyOf(2)
	for _, keys := range [][2]string{{full, sound}, {sound, full}} {
		c.want("OK", "AT", "LINEAR", "MSET", full, "1", sound, "1") // both primaries have a ballot now
		w.broken[0].Store(&errTownFull)
		if got := show(c.exec("INCR "+keys[0], "INCR "+keys[1])); got != "-"+string(resp.ErrDiskFull) {
			t.Errorf("INCR of %v: %s", keys, got)
		}
		c.want(":2", "INCR", sound)
		c.want(`["1" "2"]`, "AT", "LINEAR", "MGET", full, sound)
		w.broken[0].Store(nil)
	}
}
