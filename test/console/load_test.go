//go:build blackbox

package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

// startLoad sends a shop's traffic to each node until the test ends or the node dies. The traffic rises and falls, and a few keys get much of it.
func startLoad(t *testing.T, nodes []*harness.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	t.Cleanup(func() { cancel(); clients.Wait() })
	for i, n := range nodes {
		c := redis.NewClient(&redis.Options{Addr: n.Forward, Password: password, ClientName: fmt.Sprintf("web-%d", i+1), MaxRetries: -1, DialerRetries: 1})
		clients.Go(func() {
			shop(ctx, c, i)
			_ = c.Close() // the node may be dead
		})
	}
}

func shop(ctx context.Context, c *redis.Client, number int) {
	random := rand.New(rand.NewPCG(1, uint64(number)))
	products := rand.NewZipf(random, 1.3, 1, 5000)
	page := `{"user":"ann","language":"en","cart":[17,4]}`
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); ctx.Err() == nil; <-tick.C {
		p := c.Pipeline()
		for range 3 + number + int(2.5*(1+math.Sin(time.Since(began).Seconds()/7+float64(number)))) {
			p.Get(ctx, fmt.Sprint("product:", products.Uint64()))
			p.Get(ctx, fmt.Sprint("session:", random.IntN(50_000)))
			if random.IntN(2) == 0 {
				p.Set(ctx, fmt.Sprint("session:", random.IntN(50_000)), page, time.Hour)
			}
		}
		p.Incr(ctx, "visits")
		if _, err := p.Exec(ctx); errors.Is(err, syscall.ECONNREFUSED) {
			return // the node was killed
		}
	}
}
