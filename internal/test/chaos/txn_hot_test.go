//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/linear"
	"github.com/rondokv/rondo/internal/test/serial"
)

// TestHotKeys has 50 clients transfer between ten accounts. All go on until the slowest has done its share, so it has rivals to the end.
func TestHotKeys(t *testing.T) {
	share := harness.Number(t, "HOT_TRANSFERS", 100, 10)
	s := &scene{cluster: startCluster(t, 3)}
	s.whole()
	b, j := &bank{name: "hot", most: 5, Bank: serial.Bank{Accounts: 10}}, newJournal(time.Now())
	auditor := &txnClient{journal: j, node: s.nodes[0]}
	defer auditor.hangUp()
	if err := b.open(auditor); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), changeWithin)
	defer stop()
	done, began := make([]int, 50), time.Now()
	var finished atomic.Int64
	var clients sync.WaitGroup
	for i := range done {
		clients.Go(func() {
			c := &txnClient{journal: j, node: s.nodes[i%len(s.nodes)], rng: rand.New(rand.NewPCG(1, uint64(i)))}
			defer c.hangUp()
			for ctx.Err() == nil {
				if got := b.transfer(c, pick(c.rng, byMulti, byDeclared, byUndeclared)); got.Fate != linear.Done {
					t.Errorf("client %d: %+v", i, got)
					stop()
				} else if done[i]++; done[i] == share && finished.Add(1) == int64(len(done)) {
					stop()
				}
			}
		})
	}
	clients.Wait()
	slowest := slices.MaxFunc(b.Transfers, func(x, y serial.Transfer) int { return int(x.Return - x.Call - (y.Return - y.Call)) })
	t.Logf("%d transfers, %.0f a second; each client did %d to %d; the slowest transfer took %v", len(b.Transfers),
		float64(len(b.Transfers))/time.Since(began).Seconds(), slices.Min(done), slices.Max(done), (slowest.Return - slowest.Call).Round(time.Millisecond))
	if slices.Min(done) < share {
		t.Fatalf("a client did fewer than %d transfers", share)
	}
	r := auditor.run("audit", gets(b.keys())...)
	if err := b.Audit(integers(r.values), slices.Repeat([]int{1}, len(b.Transfers))); err != nil {
		t.Error(err, r.reply)
	}
}

// TestLockedAfterKill prints for how long transfers between two accounts stop when a node is killed in the middle of such transfers.
// The coordinator has clients, and is the primary of neither account. The participant has no clients, and is the primary of one account.
func TestLockedAfterKill(t *testing.T) {
	longLength(t, "TRANSACTIONS")
	for _, role := range []string{"coordinator", "participant"} {
		var gaps []time.Duration
		for range harness.Number(t, "GAP_TRIALS", 5, 1) {
			t.Run(role, func(t *testing.T) {
				gaps = append(gaps, lockedAfterKill(startCluster(t, 3), role == "coordinator"))
			})
		}
		slices.Sort(gaps)
		t.Logf("the longest gap of each trial when the %s is killed: %v", role, gaps)
	}
}

// lockedAfterKill kills the first node, and returns the longest time in which no transfer succeeded.
func lockedAfterKill(c *cluster, coordinator bool) time.Duration {
	(&scene{cluster: c}).whole()
	victim, primary := c.nodes[0], c.primaries()
	b, j := &bank{name: "gap", most: 2, Bank: serial.Bank{Accounts: 2}}, newJournal(time.Now())
	homes, primaries := []*node{c.nodes[1], c.nodes[2]}, []*node{victim, c.nodes[2]}
	if coordinator {
		homes, primaries = []*node{c.nodes[1], victim, victim, victim}, c.nodes[1:]
	}
	for i := 0; len(b.named) < len(primaries); i++ {
		if key := fmt.Sprintf("gap:%d", i); primary(key) == primaries[len(b.named)] {
			b.named = append(b.named, key)
		} else if i > harness.Slots {
			c.t.Fatal("a node is the primary of no key")
		}
	}
	opener := &txnClient{journal: j, node: c.nodes[1]}
	defer opener.hangUp()
	c.eventually("the bank opens", func() error { return b.open(opener) })
	var end atomic.Bool
	var clients sync.WaitGroup
	for i, n := range homes {
		clients.Go(func() {
			k := &txnClient{journal: j, node: n, rng: rand.New(rand.NewPCG(1, uint64(i)))}
			defer k.hangUp()
			for last := time.Now(); time.Since(last) < readyWithin; {
				if b.transfer(k, byMulti).Fate == linear.Done {
					if last = time.Now(); end.Load() {
						return
					}
				} else if n == victim {
					return
				}
			}
			c.t.Errorf("node %d: the transfers did not resume", n.number)
		})
	}
	pass(time.Second)
	last := time.Since(j.began)
	c.kill(victim)
	pass(gapWatchFor)
	end.Store(true)
	clients.Wait()
	if !b.read(opener, byMulti) {
		c.t.Error("the accounts cannot be read")
	}
	if len(j.violations)+len(j.unexpected) > 0 {
		c.t.Error(j.violations, j.unexpected)
	}
	slices.SortFunc(b.Transfers, func(x, y serial.Transfer) int { return int(x.Return - y.Return) })
	var gap time.Duration
	for _, t := range b.Transfers {
		if t.Fate == linear.Done && t.Return > last {
			gap, last = max(gap, t.Return-last), t.Return
		}
	}
	c.t.Logf("gap %v; %s", gap.Round(time.Millisecond), j.byFault["none"])
	return gap.Round(time.Millisecond)
}
