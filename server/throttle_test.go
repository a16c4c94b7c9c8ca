package server

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestDeletesWaitForDiskSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var short atomic.Bool
		short.Store(true)
		r := newRig(t, func(o *Options) { o.DelaysDeletes = short.Load })
		c, held := r.dial(r.forward), r.dial(r.forward)
		c.want("OK", "SET", "k", "v")
		held.send(append(encode("GET", "k"), encode("GETDEL", "k")...))
		held.next(`"v"`)
		eventually(t, "the delete waits", func() bool { return infoOf(t, c, "blocked_clients") == "1" })
		c.want(`"v"`, "GET", "k")
		short.Store(false)
		held.next(`"v"`)
		c.want("nil", "GET", "k")
	})
}
