//go:build blackbox

package differential

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/testenv"
)

// TestRedis72 compares a standalone node and a cluster with the program that REDIS_72 names, whose version Rondo reports. It plays one
// command for every five of DIFF_COMMANDS. A fifth of these are stream commands.
func TestRedis72(t *testing.T) {
	if testing.Short() || againstItself() {
		t.Skip("make differential compares Rondo with Redis 7.2")
	}
	program := testenv.Server(t, "REDIS_72")
	start := func(t *testing.T, port Port) *Pair {
		redis := harness.StartRedisProgram(t, program, "--enable-debug-command", "yes", "--stream-node-max-entries", "1")
		return &Pair{
			Port: port, Redis: redis.Addr, Rondo: startSubject(t, port, redisLimits()...),
			Timeout: 10 * time.Second, Excused: map[string]int{}, Extra: redis72Reasons(),
		}
	}
	commands := harness.Number(t, "DIFF_COMMANDS", allCommands, shortCommands) / 5
	t.Run("commands", func(t *testing.T) { playEpochs(t, commands*4/5, start, NewRedis72Epoch) })
	t.Run("streams", func(t *testing.T) { playEpochs(t, commands/5, start, NewStreamEpoch) })
}
