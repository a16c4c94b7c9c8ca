//go:build blackbox

package workers

import (
	"context"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

func TestBullMQBacklog(t *testing.T) {
	dir, jobs := install(t, ""), harness.Number(t, "BACKLOG_JOBS", 50_000, 200)
	for name, queue := range map[string]string{"plain": "backlog", "tagged": "{backlog}"} {
		t.Run(name, func(t *testing.T) {
			addr := harness.StartRing(t, 3, harness.Options{}).Nodes[0].Forward
			ctx, cancel := context.WithTimeout(t.Context(), stalled+time.Duration(jobs)*50*time.Millisecond)
			defer cancel()
			cmd := exec.CommandContext(ctx, "node", "bullmq_backlog.js", "redis://"+addr, queue, strconv.Itoa(jobs))
			cmd.Dir, cmd.Stdout, cmd.Stderr = dir, t.Output(), t.Output()
			if err := cmd.Run(); err != nil {
				t.Fatal(err)
			}

			client := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: stalled})
			defer func() { _ = client.Close() }()
			prefix := "bull:" + queue + ":"
			left, err := client.Keys(ctx, prefix+"[0-9]*").Result()
			if err != nil || !slices.Equal(left, []string{prefix + strconv.Itoa(jobs+1)}) {
				t.Fatalf("only the last completed job must be left, but there are %d keys: %q, %v", len(left), left[:min(len(left), 10)], err)
			}
		})
	}
}
