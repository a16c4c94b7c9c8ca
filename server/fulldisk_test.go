package server

import (
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
)

// A transaction on a key of a full node runs once on the other replicas, whether that node has the home slot or not. If a majority is full,
// the transaction is refused, and leaves its keys free and unchanged.
func TestSpanWithFullDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			full         int
			reply, after string
		}{
			{1, "[:2 :2]", `["2" "2"]`},
			{2, "-" + string(resp.ErrDiskFull), `["1" "1"]`},
		} {
			for _, owners := range [][2]int{{0, 2}, {2, 0}} {
				w := newTown(t, 3, 3)
				client, a, b := w.servers[1].dialForward(), w.keyOf(owners[0]), w.keyOf(owners[1])
				client.want("OK", "AT", "LINEAR", "MSET", a, "1", b, "1") // both primaries have a ballot now
				client.want(`["1" "1"]`, "AT", "ALL", "MGET", a, b)
				for i := range c.full {
					w.broken[2*i].Store(&errTownFull)
				}
				if got := show(client.exec("INCR "+a, "INCR "+b)); got != c.reply {
					t.Errorf("%d full, owners %v: %s", c.full, owners, got)
				}
				w.broken[2].Store(nil)
				client.want(c.after, "MGET", a, b)
				eventually(t, "the keys are free", func() bool { return show(client.do("AT", "LINEAR", "MGET", a, b)) == c.after })
			}
		}
	})
}
