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
		c, held := r.dialForward(), r.dialForward()
		c.want("OK", "SET", "k", "v")
		held.send(append(encode("GET", "k"), encode("GETDEL", "k")...))
		held.next(`"v"`)
		eventually(t, "the delete waits", func() bool { return c.info("blocked_clients") == "1" })
		c.want(`"v"`, "GET", "k")
		short.Store(false)
		held.next(`"v"`)
		c.want("nil", "GET", "k")
	})
}
