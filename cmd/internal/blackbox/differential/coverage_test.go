//go:build blackbox

package differential

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/internal/blackbox/harness"
)

// TestScriptsHaveEveryCommand looks that random scripts have each command on data that both servers have, alone and in transactions.
func TestScriptsHaveEveryCommand(t *testing.T) {
	pair := startPair(t, Default)
	alone, queued := map[string]int{}, map[string]int{}
	epochs := 0
	draw := func(n int) {
		open := map[int]bool{}
		for _, s := range NewEpoch(Default, defaultSeed, n).Steps {
			switch name := s.name(); {
			case name == "MULTI", name == "EXEC", name == "DISCARD", name == "RESET":
				open[s.Conn] = name == "MULTI"
			case open[s.Conn]:
				queued[name]++
			default:
				alone[name]++
			}
		}
	}
	for _, category := range []string{"string", "bitmap", "hash", "set", "sortedset", "geo", "hyperloglog", "list", "keyspace"} {
		theirs := commandsOf(t, pair.Redis, category)
		for _, name := range commandsOf(t, pair.Rondo, category) {
			// A rare command may need many epochs.
			for ; slices.Contains(theirs, name) && (alone[name] == 0 || queued[name] == 0) && epochs < 40; epochs++ {
				draw(epochs)
			}
			if slices.Contains(theirs, name) && (alone[name] == 0 || queued[name] == 0) {
				t.Errorf("%s: %d times alone, %d times in a transaction", name, alone[name], queued[name])
			}
		}
	}
}

// commandsOf lists the commands of a category, without subcommands.
func commandsOf(t *testing.T, addr, category string) (names []string) {
	t.Helper()
	reply, err := parse([]byte(harness.Dial(t, addr).Do("COMMAND", "LIST", "FILTERBY", "ACLCAT", category)))
	if err != nil || len(reply.Elems) == 0 {
		t.Fatalf("commands of %s at %s: %+v, %v", category, addr, reply, err)
	}
	for _, e := range reply.Elems {
		name, _, _ := strings.Cut(strings.ToUpper(e.Text), "|")
		names = append(names, name)
	}
	return names
}
