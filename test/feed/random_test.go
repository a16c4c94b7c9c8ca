//go:build blackbox

package feed

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/differential"
	"github.com/rondokv/rondo/test/harness"
)

func TestRandomCommands(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		p, seed, compared := startPair(t, nodes), harness.Seed(t), 0
		names := slices.DeleteFunc(append(writeCommands(t, p.rondo), "XGROUP"), func(name string) bool { return corners()[name] != nil })
		for n := range harness.Number(t, "FEED_EPOCHS", 8, 1) {
			for _, epoch := range []differential.Epoch{
				differential.NewEpoch(differential.Ring, seed, n), differential.NewStreamEpoch(differential.Ring, seed, n),
				differential.NewLaterEpoch(differential.Redis8, differential.Ring, seed, n),
			} {
				var writes [][]string
				for _, s := range epoch.Steps {
					if len(s.Args) > 0 && !s.Scan && slices.Contains(names, strings.ToUpper(s.Args[0])) {
						writes = append(writes, s.Args)
					}
				}
				compared += p.playWrites(t, forms()[2+n%2], writes[:min(len(writes), 1000)])
			}
		}
		t.Logf("%d commands were compared", compared)
	})
}

// marker is the key whose events separate the commands.
const marker = "the-marker"

// playWrites compares the events of each command whose replies are equal, and returns the number of these commands. The form must not block.
func (p *pair) playWrites(t *testing.T, form string, writes [][]string) (compared int) {
	p.both(t, "FLUSHALL")
	replies := make([]string, len(writes))
	for i := range writes {
		theirs, ours := send(p.redis, form, writes[i:i+1]), send(p.rondo, form, writes[i:i+1])
		a, b := theirs[len(theirs)-1].Text, ours[len(ours)-1].Text
		if rough := slices.Contains(writes[i], "~"); a == b && !rough || failed(a) && failed(b) { // Rondo's trims are always exact
			replies[i] = a
		} else { // SPOP or a known difference, which package differential judges
			p.both(t, "FLUSHALL")
		}
		p.both(t, "APPEND "+marker+" .")
	}
	awaitDelivery(t, p.nodes)
	entries := p.feed.rest(t)
	slices.SortStableFunc(entries, func(a, b entry) int { return strings.Compare(a.stamp, b.stamp) })
	got, want := byCommand(entries), byCommand(p.notifications.rest(t))
	if len(got) != len(want) {
		t.Fatalf("%d markers, want %d", len(got), len(want))
	}
	for i, command := range writes {
		if replies[i] == "" {
			continue
		}
		if len(command) == 3 && strings.EqualFold(command[0], "APPEND") && command[2] == "" && len(got[i]) == 0 {
			continue // Rondo stores nothing for a long string, and only a stored write has events
		}
		compared++
		if lines := differences(got[i], want[i]); len(lines) > 0 {
			t.Errorf("%.30q = %.30q: %s", command[:min(len(command), 12)], replies[i], lines[0])
		}
	}
	return compared
}

// failed reports whether a transaction or a script has failed, or its only command has.
func failed(reply string) bool { return strings.HasPrefix(strings.TrimPrefix(reply, "*1\r\n"), "-") }

func byCommand(entries []entry) (all []map[key]string) {
	var some []entry
	for _, e := range entries {
		switch {
		case e.name == marker && e.event == "append":
			all, some = append(all, byKey(some)), nil
		case e.name != marker && e.event != "flush" && e.db != feedDB:
			some = append(some, e)
		}
	}
	return all
}
