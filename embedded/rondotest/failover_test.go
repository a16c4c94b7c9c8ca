package rondotest_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/embedded/rondotest"
)

// make embedding also runs this file in a module of its own, so it uses only public packages.
func TestFailover(t *testing.T) {
	t.Parallel()
	cluster := rondotest.Start(t, 3, map[string]string{"operation-timeout": "1m"})
	count := func(node int, want int64) {
		t.Helper()
		client := redis.NewClient(&redis.Options{Addr: cluster.Addr(node), MaxRetries: -1, ReadTimeout: time.Minute})
		defer client.Close()
		for key := range 20 {
			if got, err := client.Incr(t.Context(), strconv.Itoa(key)).Result(); got != want {
				t.Fatalf("INCR %d at node %d = %d, %v; want %d", key, node, got, err, want)
			}
		}
	}
	count(2, 1)
	cluster.Kill(t, 2)
	count(0, 2)
	cluster.Restart(t, 2)
	cluster.Stop(t, 0)
	count(2, 3)
}
