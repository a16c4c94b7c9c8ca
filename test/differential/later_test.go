//go:build blackbox

package differential

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestLaterCommands compares the commands that Redis 7.0 lacks with the programs that REDIS_8 and VALKEY name. Redis 8 gets one command for
// every ten of DIFF_COMMANDS, and Valkey one for every fifty.
func TestLaterCommands(t *testing.T) {
	commands := harness.Number(t, "DIFF_COMMANDS", allCommands, shortCommands)
	for _, c := range []struct {
		of       Successor
		commands int
	}{{Redis8, commands / 10}, {Valkey, commands / 50}} {
		t.Run(string(c.of), func(t *testing.T) {
			if againstItself() {
				t.Skip("redis-server 7.0 lacks these commands")
			}
			program := testenv.Server(t, string(c.of))
			start := func(t *testing.T, port Port) *Pair {
				redis := harness.StartRedisProgram(t, program).Addr
				return &Pair{
					Port: port, Redis: redis, Rondo: startSubject(t, port),
					Timeout: 10 * time.Second, Excused: map[string]int{}, Extra: []Reason{unshortenedReason()},
				}
			}
			playEpochs(t, c.commands, start, func(port Port, seed uint64, n int) Epoch { return NewLaterEpoch(c.of, port, seed, n) })
		})
	}
}
