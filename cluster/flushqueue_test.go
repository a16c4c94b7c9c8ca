package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/object"
)

func TestFlushRunsAfterAPanickedFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q flushQueue
		func() {
			defer func() { _ = recover() }()
			_ = q.do(flushTarget{}, 1, func(flushTarget, object.DBSet) error { panic("a fault") })
		}()
		var flushed object.DBSet
		err := q.do(flushTarget{}, 2, func(_ flushTarget, dbs object.DBSet) error {
			flushed = dbs
			return nil
		})
		if err != nil || flushed != 2 {
			t.Fatalf("the next flush covered %v, and returned %v", flushed, err)
		}
	})
}
