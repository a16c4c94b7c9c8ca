package quota

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const mb = 1 << 20

// client is stalled unless it is busy, or has a rate.
type client struct {
	Account
	done    chan struct{}
	busy    atomic.Bool
	rate    atomic.Int64 // bytes a second
	granted atomic.Bool
}

func (c *client) Progress() (int64, bool) {
	return time.Now().UnixMilli() * c.rate.Load() / 1000, !c.busy.Load()
}

func (c *client) Evict() {
	close(c.done)
	c.Close()
}

func (c *client) gone() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// ask begins a Reserve, and reports whether it has returned true at once.
func (c *client) ask(bytes int64) bool {
	c.granted.Store(false)
	go func() { c.granted.Store(c.Reserve(Request, bytes)) }()
	return c.isGranted()
}

func (c *client) isGranted() bool {
	synctest.Wait()
	return c.granted.Load()
}

func (c *client) finish() {
	c.EndBatch()
	c.Set(Request, 0)
}

// withPool runs a test on a pool of 10 MB with six clients.
func withPool(t *testing.T, test func(t *testing.T, p *Pool, c []*client)) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool()
		p.SetLimits(Limits{Total: 10 * mb, Ceiling: 20 * mb})
		go p.Run(t.Context().Done())
		clients := make([]*client, 6)
		for i := range clients {
			clients[i] = &client{done: make(chan struct{})}
			clients[i].Open(p, clients[i], clients[i].done)
		}
		test(t, p, clients)
		for _, c := range clients {
			c.Close()
		}
		if len(p.holders) != 0 || p.used != 0 || p.shared != 0 || p.pushes != 0 || p.overdraft != nil {
			t.Errorf("closed accounts have left %+v", p)
		}
	})
}

func wantEvicted(t *testing.T, after time.Duration, clients []*client, want ...int) {
	t.Helper()
	time.Sleep(after) // on the virtual clock
	synctest.Wait()
	var got []int
	for i, c := range clients {
		if c.gone() {
			got = append(got, i)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("clients %v are evicted, want %v", got, want)
	}
}

func TestOldestCommandGoesFirst(t *testing.T) {
	withPool(t, func(t *testing.T, _ *Pool, c []*client) {
		if !c[0].ask(4*mb) || !c[1].ask(5*mb) || !c[2].ask(50*mb) {
			t.Fatal("two commands fit, and a third has the overdraft")
		}
		if c[3].ask(2*mb) || c[4].ask(1*mb) || c[0].ask(9*mb) {
			t.Fatal("a command has passed the limit, or an older command")
		}
		if c[5].TryReserve(Replies, mb) || !c[5].TryReserve(Replies, mb/4) {
			t.Fatal("only a short reply may pass older commands")
		}
		c[5].Set(Replies, 0)
		c[1].finish()
		if !c[0].isGranted() || c[3].isGranted() || c[4].isGranted() {
			t.Fatal("only the oldest command must get the free memory")
		}
		c[2].finish()
		if !c[3].isGranted() || !c[4].isGranted() {
			t.Fatal("one command gets the overdraft, and the other then fits")
		}
	})
}

func TestCommandAboveTheLimitBlocksNoOthers(t *testing.T) {
	withPool(t, func(t *testing.T, _ *Pool, c []*client) {
		if !c[0].ask(15*mb) || c[1].ask(15*mb) || !c[2].ask(1*mb) {
			t.Fatal("only the second large command must wait")
		}
		c[0].Set(Request, 0) // its batch goes on with a blocking pop
		if !c[1].isGranted() {
			t.Fatal("a client without memory has kept the overdraft")
		}
	})
}

func TestWaitsEnd(t *testing.T) {
	withPool(t, func(t *testing.T, p *Pool, c []*client) {
		c[0].ask(10 * mb)
		c[1].ask(1 * mb)
		c[2].SetExempt(true)
		if !c[2].ask(1*mb) || !c[3].ask(Unit-1) || c[4].ask(1*mb) || c[5].ask(1*mb) {
			t.Fatal("only exempt clients and small commands may pass")
		}
		close(c[4].done)
		if c[4].isGranted() || p.Usage().Waiting != 1 {
			t.Fatalf("a closed client still waits: %+v", p.Usage())
		}
		p.SetLimits(Limits{})
		if !c[5].isGranted() {
			t.Fatal("a client waits without a limit")
		}
	})
}

func TestLargestStalledClientsAreEvicted(t *testing.T) {
	withPool(t, func(t *testing.T, _ *Pool, c []*client) {
		c[0].Set(Replies, 3*mb)
		c[1].Set(Transaction, 4*mb)
		c[2].Set(SharedPushes, 2*mb)
		wantEvicted(t, time.Minute, c) // the pool is not full
		c[3].rate.Store(100 << 10)
		c[4].busy.Store(true)
		c[5].SetExempt(true)
		for _, healthy := range c[3:] {
			healthy.Set(Replies, 30*mb)
		}
		wantEvicted(t, time.Minute, c, 1)
		c[3].rate.Store(1 << 10)
		wantEvicted(t, stallTime/2, c, 1)
		wantEvicted(t, stallTime, c, 1, 3)
	})
}

func TestSmallStalledClientLosesTheOverdraft(t *testing.T) {
	withPool(t, func(t *testing.T, _ *Pool, c []*client) {
		c[0].busy.Store(true)
		c[0].ask(10 * mb)
		if !c[1].ask(1*mb) || c[2].ask(1*mb) {
			t.Fatal("the third command must wait")
		}
		wantEvicted(t, 2*stallTime, c)
		if !c[2].isGranted() {
			t.Fatal("the third command still waits")
		}
	})
}

func TestPushesStayBelowTheCeiling(t *testing.T) {
	withPool(t, func(t *testing.T, _ *Pool, c []*client) {
		for i := range c {
			c[i].rate.Store(mb)
			c[i].Set(Pushes, 3*mb)
			c[i].Set(SharedPushes, 30*mb)
		}
		wantEvicted(t, time.Minute, c)
		c[2].Set(Pushes, 6*mb)
		wantEvicted(t, 2*sweepEvery, c, 2)
	})
}

func TestLongBacklogsTakeTurns(t *testing.T) {
	withPool(t, func(t *testing.T, _ *Pool, c []*client) {
		if !c[0].GrowBacklog(15*mb) || !c[1].GrowBacklog(5*mb) || !c[2].ask(mb) {
			t.Error("a long backlog delays other clients")
		}
		if c[0].GrowBacklog(16*mb) || c[1].GrowBacklog(6*mb) {
			t.Error("a backlog exceeds its limit")
		}
		time.Sleep(2 * stallTime)
		if !c[0].gone() || c[1].gone() || !c[1].GrowBacklog(15*mb) {
			t.Error("a stalled client keeps its turn")
		}
	})
}

// Scripts, EXECs and pops cannot measure their replies, so they wait with the forecast of the stalled clients.
func TestRepliesPassAQueueOfStalledClients(t *testing.T) {
	for _, arrival := range []time.Duration{0, 3 * time.Second} {
		withPool(t, func(t *testing.T, p *Pool, healthy []*client) {
			var served sync.WaitGroup
			for range 60 {
				c := &client{done: make(chan struct{})}
				c.Open(p, c, c.done)
				defer c.Close()
				go c.Reserve(Replies, 5*mb)
				synctest.Wait()
			}
			time.Sleep(arrival)
			for _, c := range healthy {
				served.Go(func() {
					c.Reserve(Replies, 5*mb)
					c.Set(Replies, 0)
					c.EndBatch()
				})
			}
			served.Wait()
			if u := p.Usage(); u.Waiting < 45 || u.Bytes > 15*mb {
				t.Errorf("clients that came after %v were served at %+v", arrival, u)
			}
		})
	}
}
