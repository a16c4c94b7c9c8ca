//go:build blackbox

package differential

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestRedis72 compares a standalone node and a cluster with the program that REDIS_72 names. It plays one command for every five of
// DIFF_COMMANDS. A fifth of these are stream commands.
func TestRedis72(t *testing.T) {
	start := startsRedis7(t, "REDIS_72", append(redis72Reasons(), lastEntryReason()))
	commands := harness.Number(t, "DIFF_COMMANDS", allCommands, shortCommands) / 5
	t.Run("rows", func(t *testing.T) { compareRows(t, start(t, Default)) })
	t.Run("commands", func(t *testing.T) { playEpochs(t, commands*4/5, start, NewRedis72Epoch) })
	t.Run("streams", func(t *testing.T) { playEpochs(t, commands/5, start, NewStreamEpoch) })
}

// TestRedis74 does the same with REDIS_74, whose version Rondo reports. It also plays what has changed since Redis 7.0, and one script of
// each kind for every ten of DIFF_SCRIPTS.
func TestRedis74(t *testing.T) {
	start := startsRedis7(t, "REDIS_74", append(redis72Reasons(), redis74Reasons()...))
	commands := harness.Number(t, "DIFF_COMMANDS", allCommands, shortCommands) / 5
	scripts := harness.Number(t, "DIFF_SCRIPTS", allScripts, 0) / 10
	t.Run("rows", func(t *testing.T) { compareRows(t, start(t, Default)) })
	t.Run("commands", func(t *testing.T) { playEpochs(t, commands*4/5, start, NewRedis72Epoch) })
	t.Run("streams", func(t *testing.T) { playEpochs(t, commands/5, start, NewStreamEpoch) })
	t.Run("changes", func(t *testing.T) { playEpochs(t, commands/5, start, NewChangesEpoch) })
	t.Run("calls", func(t *testing.T) { playCalls(t, []*Pair{start(t, Ring)}, scripts, NewRedis72CallsEpoch) })
	t.Run("lua", func(t *testing.T) { playLua(t, []*Pair{start(t, Forward)}, scripts, NewRedis72LuaGenerator) })
}

// startsRedis7 returns the function that starts Rondo beside the server that a variable names.
func startsRedis7(t *testing.T, variable string, extra []Reason) func(*testing.T, Port) *Pair {
	t.Helper()
	if testing.Short() || againstItself() {
		t.Skip("make differential compares Rondo with " + variable)
	}
	program := testenv.Server(t, variable)
	return func(t *testing.T, port Port) *Pair {
		redis := harness.StartRedisProgram(t, program, "--enable-debug-command", "yes", "--stream-node-max-entries", "1")
		return &Pair{
			Port: port, Redis: redis.Addr, Rondo: startSubject(t, port, redisLimits()...),
			Timeout: 10 * time.Second, Excused: map[string]int{}, Extra: extra,
		}
	}
}

// compareRows compares the facts of all commands, for which random epochs seldom ask.
func compareRows(t *testing.T, pair *Pair) {
	t.Helper()
	d, _, err := pair.Run([]Step{{Args: []string{"COMMAND"}}}, 1)
	if err != nil || d != nil {
		t.Errorf("the rows of COMMAND differ (error: %v)", err)
	}
}
