//go:build blackbox

package ringwide

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

// checks has, by the name of a setting, a function that changes the setting and observes its effect.
type checks map[string]func(*trial)

func TestEveryLiveSettingHasACheck(t *testing.T) {
	all := standaloneChecks()
	maps.Copy(all, clusterChecks())
	// These need a node that joins, a cluster without repairs, a client on another machine, a small disk, a storage tier, an import,
	// a backup repository, and a reader of the feed.
	elsewhere := map[string]struct{ file, test string }{
		"transfer.rate":    {"settings_test.go", "TestSettings"},
		"repair.interval":  {"settings_test.go", "TestRepairsBeginWithoutRestart"},
		"protected-mode":   {"../../server/limits_test.go", "TestProtectedMode"},
		"disk.reserve":     {"../fulldisk/commands_linux_test.go", "TestCommands"},
		"tier.local-bytes": {"../tiers/owners_test.go", "TestCopiedDirectory"},
		"import.mode":      {"../migrate/merge_test.go", "TestExclusiveImportsAndMergesKeepApart"},

		"backup.continuous": {"../backups/ending_test.go", "TestArchiveKeepsTheLastWrites"},
		"backup.schedule":   {"../backups/schedule_test.go", "TestScheduleAndKeep"},
		"backup.keep":       {"../backups/schedule_test.go", "TestScheduleAndKeep"},
	}
	for _, name := range []string{"feed.db", "feed.prefixes", "feed.events", "feed.keep", "feed.streams", "outbox.max-bytes"} {
		elsewhere[name] = struct{ file, test string }{"../manual/feed_test.go", "TestFeedOnCluster"}
	}
	for _, row := range conf.Settings() {
		if !row.Runtime || row.Inert || all[row.Name] != nil {
			continue
		}
		source, err := os.ReadFile(elsewhere[row.Name].file)
		if err != nil || !strings.Contains(string(source), "func "+elsewhere[row.Name].test+"(") {
			t.Errorf("no test shows that CONFIG SET %s takes effect: add a check to standaloneChecks or clusterChecks", row.Name)
		}
	}
}

func TestLiveSettingsOfAStandaloneNode(t *testing.T) {
	t.Parallel()
	cert, key, _ := testcert.SelfSigned(t)
	standaloneChecks().run(t, harness.StartRondo(t, patient("--tls.cert", cert, "--tls.key", key)))
}

func TestLiveSettingsOfACluster(t *testing.T) {
	t.Parallel()
	clusterChecks().run(t, harness.StartRing(t, 2, patient("--proto-max-bulk-len", "1mb")).Nodes...)
}

func (all checks) run(t *testing.T, nodes ...*harness.Node) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			x := &trial{T: t, setting: name, nodes: nodes}
			x.conn = x.dial()
			await(t, "the nodes are empty", func() bool { return x.do("FLUSHALL") == "+OK\r\n" })
			all[name](x)
		})
	}
}

// trial is the check of one setting.
type trial struct {
	*testing.T
	setting string
	nodes   []*harness.Node
	conn    *harness.Conn // to the first node, opened before any change
}

func (x *trial) dial() *harness.Conn { return harness.Dial(x, x.nodes[0].Forward) }

// do sends commands that are separated by semicolons, and returns the last reply.
func (x *trial) do(commands string) (reply string) {
	for command := range strings.SplitSeq(commands, ";") {
		reply = x.conn.Do(strings.Fields(command)...)
	}
	return reply
}

func (x *trial) set(value string) { x.configure(x.setting, value) }

// configure sets pairs of names and values at every node, until the trial ends.
func (x *trial) configure(pairs ...string) {
	for _, n := range x.nodes {
		c, undo := harness.Dial(x, n.Forward), []string{"CONFIG", "SET"}
		for pair := range slices.Chunk(pairs, 2) {
			undo = append(undo, pair[0], strings.Split(c.Do("CONFIG", "GET", pair[0]), "\r\n")[4])
		}
		want(x.T, c, "+OK", append([]string{"CONFIG", "SET"}, pairs...)...)
		x.Cleanup(func() {
			if x.setting == "timeout" { // it has closed c too
				c = harness.Dial(x, n.Forward)
			}
			await(x.T, "the setting is restored", func() bool { return c.Do(undo...) == "+OK\r\n" })
		})
	}
}

// causes expects that an effect is absent before the setting gets a value, and present afterwards.
func (x *trial) causes(value string, effect func() bool) {
	x.Helper()
	if effect() {
		x.Fatal("the effect is there without the change")
	}
	x.set(value)
	if !effect() {
		x.Fatalf("the value %q has no effect", value)
	}
}

// replies returns the check that a value makes the last reply to some commands contain a text.
func replies(value, commands, text string) func(*trial) {
	return func(x *trial) {
		x.causes(value, func() bool {
			reply := x.do(commands)
			x.Logf("%.200q", reply)
			return strings.Contains(reply, text)
		})
	}
}

// closes sends bytes on a new connection, and reports whether the node closes it without a reply.
func (x *trial) closes(request []byte) bool {
	c := x.dial()
	err := c.Send(request)
	if err == nil {
		_, err = c.Receive()
	}
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
