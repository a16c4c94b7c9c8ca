package server

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server/internal/admission"
)

// An operation that needs a node with a full queue waits, on the node that the client asked or on the one that it was forwarded to.
// An operation that can do without that node runs.
func TestCrowdedPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		homes, other := w.replicasOf("k")
		primary := w.servers[homes[0]].dialForward()
		second := w.servers[homes[0]].dialForward()
		stranger := w.servers[other].dialForward()
		stranger.want("OK", "SET", "k", "v")
		// waits sends commands, and empties the queue of a node when another node has refused them several times.
		waits := func(c *client, full, refuser int, commands ...[]byte) {
			t.Helper()
			w.full[full].Store(true)
			before := w.nodes[refuser].Overload().Crowded
			c.send(slices.Concat(commands...))
			eventually(t, "the operation is tried again", func() bool { return w.nodes[refuser].Overload().Crowded >= before+3 })
			second.want("OK", "AT", "ONE", "SET", "{k}other", "x")
			w.full[full].Store(false)
		}

		w.full[homes[1]].Store(true)
		primary.want("OK", "SET", "k", "v") // two of three replicas are left, a quorum
		stranger.want("OK", "SET", "k", "v")
		for _, c := range []*client{primary, stranger} {
			waits(c, homes[2], homes[0], encode("SET", "k", "1"), encode("AT", "ONE", "INCR", "k"))
			c.next("OK")
			c.next(":2") // it has not overtaken the SET
			waits(c, homes[2], homes[0], encode("MULTI"), encode("INCR", "k"), encode("EXEC"))
			c.next("OK")
			c.next("QUEUED")
			c.next("[:3]")
		}
		waits(primary, homes[2], homes[0], encode("GET", "k"))
		primary.next(`"3"`)
		w.full[homes[1]].Store(false)
		waits(stranger, homes[0], other, encode("INCR", "k"))
		stranger.next(":4")

		if info := stranger.do("INFO", "consistency").Str; !strings.Contains(info, "overloaded=0,") || strings.Contains(info, "overloaded=1") {
			t.Errorf("INFO: %s", info)
		}
	})
}

// keyOf returns a key whose primary is this node.
func (w *town) keyOf(node int) string {
	for i := 0; ; i++ {
		key := "p" + strconv.Itoa(i)
		if homes, _ := w.replicasOf(key); homes[0] == node {
			return key
		}
	}
}

// Beyond the limit on the bytes of running commands, larger commands wait for admission. Small commands and commands without keys go on.
func TestCommandsWaitForAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3, func(o *Options) { o.WaitingBytes, o.OperationTimeout = 40000, time.Hour })
		r, key, big := w.servers[0], w.tagAt(0), strings.Repeat("x", 30000)
		clients := make([]*client, 6)
		for i := range clients {
			clients[i] = r.dialForward()
		}
		blocked, quick := clients[4], clients[5]
		blocked.send(encode("BLPOP", "queue", "0"))
		eventually(t, "the client is blocked", func() bool { return strings.Contains(quick.do("INFO", "clients").Str, "blocked_clients:1") })
		eventually(t, "it holds no place", func() bool { return r.srv.Gate().Stats().Running == 0 })

		var running [2]admission.Ticket
		for i := range running {
			r.srv.Gate().Hold(&running[i], admission.CostOf(1, len(big)))
		}
		clients[0].send(encode("SET", key, big))
		clients[1].send(encode("MSET", "i", "v", "j", "v"))
		clients[2].send(slices.Concat(encode("MULTI"), encode("INCR", "n"), encode("EXEC")))
		clients[3].send(slices.Concat(encode("EVAL", "return redis.call('incr', KEYS[1])", "1", "m"), encode("GET", "m")))
		eventually(t, "four clients wait", func() bool { return strings.Contains(quick.do("INFO", "rondo").Str, "admission_waiting_clients:4") })
		quick.want(":0", "EXISTS", key)
		quick.want(":1", "RPUSH", "queue", "job")
		blocked.next(`["queue" "job"]`)

		r.srv.Gate().Leave(&running[0], false)
		r.srv.Gate().Leave(&running[1], false)
		for i, replies := range [][]string{{"OK"}, {"OK"}, {"OK", "QUEUED", "[:1]"}, {":1", `"1"`}} {
			for _, reply := range replies {
				clients[i].next(reply)
			}
		}
		eventually(t, "all places are free", func() bool { s := r.srv.Gate().Stats(); return s.Bytes == 0 && s.Running == 0 })
		if s := r.srv.Gate().Stats(); s.Waiting != 0 || s.Waits != 4 {
			t.Errorf("afterwards: %+v", s)
		}
	})
}
