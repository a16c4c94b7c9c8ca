//go:build blackbox

package rondotest

import (
	"context"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// Commands and admin requests are under way while the memory of their node is freed. make embedding runs this test.
func TestKillsUnderLoadLoseNothing(t *testing.T) {
	c := Start(t, 3, map[string]string{"log.level": "error"})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var load sync.WaitGroup
	repeat := func(every time.Duration, request func()) {
		load.Go(func() {
			for ; ctx.Err() == nil; <-time.After(every) {
				request()
			}
		})
	}
	var acknowledged [6]int64
	for i := range acknowledged {
		client := redis.NewClient(&redis.Options{Addr: c.Addr(i % 3), MaxRetries: -1})
		defer client.Close()
		repeat(time.Millisecond, func() { acknowledged[i] = max(acknowledged[i], client.Incr(ctx, strconv.Itoa(i)).Val()) })
		repeat(50*time.Millisecond, func() {
			if reply, err := http.Get("http://" + c.AdminAddr(i%3) + "/metrics"); err == nil {
				reply.Body.Close()
			}
		})
	}
	for round := range 9 {
		c.Kill(t, round%3)
		c.Restart(t, round%3)
	}
	for node := range 3 {
		c.Kill(t, node)
	}
	stop()
	load.Wait()
	for node := range 3 {
		c.Restart(t, node)
	}
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.ClusterAddrs()})
	defer client.Close()
	for i, least := range acknowledged {
		if got, err := client.Get(t.Context(), strconv.Itoa(i)).Int64(); got < least || least == 0 {
			t.Errorf("counter %d is %d, %v; %d was acknowledged", i, got, err, least)
		}
	}
	t.Logf("acknowledged: %v", acknowledged)
}
