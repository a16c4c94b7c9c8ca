//go:build blackbox

package differential

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// TestScriptsHaveEveryCommand checks that random scripts send each of Rondo's data commands, alone and in transactions, to a standalone node
// and to a cluster. A command of Redis 7.0 must be in the scripts for that server.
func TestScriptsHaveEveryCommand(t *testing.T) {
	pair := startPair(t, Default)
	ofRedis7 := dataCommands(t, pair.Redis)
	// No other server has the first three, and the others are refused.
	uncompared := []string{"GETCTX", "DELCTX", "KEYINFO", "PFDEBUG", "PFSELFTEST"}
	for _, port := range []Port{Default, Ring} {
		old := newCensus(func(n int) []Step {
			return append(NewEpoch(port, defaultSeed, n).Steps, NewStreamEpoch(port, defaultSeed, n).Steps...)
		})
		later := newCensus(func(n int) []Step {
			return append(NewLaterEpoch(Redis8, port, defaultSeed, n).Steps, NewLaterEpoch(Valkey, port, defaultSeed, n).Steps...)
		})
		for _, name := range dataCommands(t, pair.Rondo) {
			if strings.HasPrefix(name, "JSON.") || strings.HasPrefix(name, "BF.") {
				continue // these builds of Redis and Valkey lack the modules; package documents compares JSON with Kvrocks
			}
			c := later
			if slices.Contains(ofRedis7, name) {
				c = old
			}
			refused := port == Ring && name == "SWAPDB"
			if !refused && !slices.Contains(uncompared, name) && !strings.HasSuffix(name, "|HELP") && !c.finds(name) {
				t.Errorf("%s port, %s: %d times alone, %d times in a transaction", port, name, c.alone[name], c.queued[name])
			}
		}
	}
}

// census counts the commands of epochs, by their names and as NAME|SUBCOMMAND.
type census struct {
	epoch         func(n int) []Step
	epochs        int
	alone, queued map[string]int
}

func newCensus(epoch func(n int) []Step) *census {
	return &census{epoch: epoch, alone: map[string]int{}, queued: map[string]int{}}
}

// finds counts further epochs until a command has come alone and in a transaction. A rare command may need many.
func (c *census) finds(name string) bool {
	for ; c.alone[name] == 0 || c.queued[name] == 0; c.epochs++ {
		if c.epochs == 60 {
			return false
		}
		c.count(c.epoch(c.epochs))
	}
	return true
}

func (c *census) count(steps []Step) {
	open := map[int]bool{}
	for _, s := range steps {
		name, counts := s.name(), c.alone
		if slices.Contains([]string{"MULTI", "EXEC", "DISCARD", "RESET"}, name) {
			open[s.Conn] = name == "MULTI"
		}
		if open[s.Conn] {
			counts = c.queued
		}
		counts[name]++
		if args := s.command(); len(args) > 1 {
			counts[name+"|"+strings.ToUpper(args[1])]++
		}
	}
}

// dataCommands lists the commands and subcommands that read or write keys.
func dataCommands(t *testing.T, addr string) (names []string) {
	t.Helper()
	for _, category := range []string{"read", "write", "keyspace"} {
		reply, err := Parse([]byte(harness.Dial(t, addr).Do("COMMAND", "LIST", "FILTERBY", "ACLCAT", category)))
		if err != nil || len(reply.Elems) == 0 {
			t.Fatalf("commands of %s at %s: %+v, %v", category, addr, reply, err)
		}
		for _, e := range reply.Elems {
			if name := strings.ToUpper(e.Text); !strings.HasPrefix(name, "FUNCTION|") { // these write libraries
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
