package peer

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// The first sender of a burst wakes the writer, which must let the other senders go first. Go resumes a goroutine that has yielded at every
// 61st turn, so some bursts take two writes.
func TestBurstSharesWrites(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		const bursts, senders = 100, 10
		_, nodes := inMemory(t, 2, Limits{})
		from, to := nodes[0].links, nodes[1]
		before := from.Stats()[0].Writes
		for range bursts {
			begin := make(chan struct{})
			for range senders {
				go func() {
					<-begin
					from.Send(to.id, request(1, 0, 10))
				}()
			}
			synctest.Wait()
			close(begin)
			synctest.Wait()
		}
		if writes := from.Stats()[0].Writes - before; to.count() != bursts*senders || writes > bursts*7/4 {
			t.Errorf("%d of %d messages arrived, in %d writes for %d bursts", to.count(), bursts*senders, writes, bursts)
		}
	})
}

// The clock stands still during synctest.Wait, so a message that waited for a timer would not arrive.
func TestLoneMessageWaitsForNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		for sent := 1; sent <= 3; sent++ {
			nodes[0].links.Send(nodes[1].id, request(1, 0, 10))
			if synctest.Wait(); nodes[1].count() != sent {
				t.Fatalf("%d of %d messages arrived", nodes[1].count(), sent)
			}
		}
	})
}
