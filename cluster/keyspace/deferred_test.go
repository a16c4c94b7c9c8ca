package keyspace

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestRoundIsAwaitedOnlyWhileAClientWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Deferred
		d.Add(1)
		before := d.Awaited()
		if err := d.await(); !errors.Is(err, ErrSettling) {
			t.Fatalf("without a round, the result is %v", err)
		}
		during := d.Awaited()
		<-time.After(askedWithin)
		if after := d.Awaited(); before || !during || after {
			t.Errorf("awaited before, during and after a wait: %v, %v, %v", before, during, after)
		}
	})
}
