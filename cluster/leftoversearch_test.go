package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/internal/expiry"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
)

// trimmedLog stores a stream of 1,200 entries of which the last 10 show.
func (b *bench) trimmedLog() {
	b.t.Helper()
	c, o := b.call("log", true, func(m *object.Mutation, in *object.Input) {
		s := stream.New(in, 0)
		for ms := range uint64(1200) {
			s.Add(m, stream.ID{Ms: ms + 1}, [][]byte{[]byte("line"), make([]byte, 1000)})
		}
		s.Trim(m, stream.ID{Ms: 1190})
	})
	for ms := range uint64(1200) {
		o.subs = append(o.subs, stream.EntrySub(stream.ID{Ms: ms + 1}))
	}
	b.run(c)
	synctest.Wait()
	if size := b.node.DataBytes(); size < 1_200_000 {
		b.t.Fatalf("the stream has only %d bytes before its purge", size)
	}
}

func (b *bench) wantPurged() {
	b.t.Helper()
	if size := b.node.DataBytes(); size < 10_000 || size > 12_000 {
		b.t.Errorf("10 entries count as %d bytes", size)
	}
	var list expiry.Leftovers
	err := expiry.NewLeftoverSearch(&b.node.sweeper.Options, &list).Pass(b.t.Context(), time.Now())
	key, listed := list.Take()
	if err != nil || listed {
		b.t.Errorf("another search lists %q: %v", key.Row, err)
	}
}

func TestPurgeResumesAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		b.trimmedLog()
		b.node.Close()
		b = start(t, b.store, nil, object.HLC(b.raise.Load()))
		defer b.node.Close()
		time.Sleep(2 * expiry.SearchTick)
		b.wantPurged()
	})
}

func TestPurgeResumesAtNewPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		time.Sleep(2*expiry.SearchTick + expiry.Interval/2)
		first := c.primaryOf("log")
		first.trimmedLog()
		for _, n := range c.nodes {
			n.sweeper.Leftovers.Take()
		}
		c.cutOff(first, true)
		time.Sleep(expiry.SearchDelay + 5*expiry.SearchTick)
		c.primaryOf("log").wantPurged()
	})
}
