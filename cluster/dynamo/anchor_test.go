package dynamo

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
)

// However the rows of a stream travel, no replica ever stores an entry without its writer row. The sender could lose its disk at that moment.
func TestEntriesTravelWithTheirWriterRow(t *testing.T) {
	for path, story := range map[string]string{
		"hints":            "unthrottled a",
		"read of the type": "down c, b: TTL s",
		"sync by fetches":  "down c, b: HLEN s",
		"sync by pushes":   "down c, a: HLEN s",
		"new replica":      "down c, plan copying abc>abd, adopt all",
		"former replica":   "plan stable bcd, adopt all",
	} {
		t.Run(path, func(t *testing.T) {
			s, err := newStage(4, 3, nil, local.Limits{TellRecent: 10})
			if err != nil {
				t.Fatal(err)
			}
			mustRun(t, s, "quiet", "throttled a", "split a | b c d")
			for range 1200 {
				mustRun(t, s, "a: XADD s ONE")
			}
			if path != "hints" {
				hints := object.Write{Key: []byte{object.SpaceHint}, End: []byte{object.SpaceHint + 1}}
				if _, err := s.nodes[0].store.Apply([]object.Write{hints}); err != nil {
					t.Fatal(err)
				}
			}
			mustRun(t, s, "heal", "hold")
			mustRun(t, s, strings.Split(story, ", ")...)
			if n := untilAnEntryArrives(t, s); !storesSub(t, n, stream.StateRows().From) {
				t.Errorf("%s has entries, and no writer row", n.name)
			}
		})
	}
}

// untilAnEntryArrives delivers the held messages one by one, until a node other than a has an entry. It returns that node.
func untilAnEntryArrives(t *testing.T, s *stage) *actor {
	for range 2000 {
		if len(s.held) == 0 {
			mustRun(t, s, "advance 10ms", "move a 1", "move d 1")
			continue
		}
		l := s.held[0]
		s.held = s.held[1:]
		s.deliver(l)
		if l.to != s.nodes[0] && storesSub(t, l.to, []byte{object.SubStreamEntry}) {
			return l.to
		}
	}
	t.Fatal("no entry has arrived")
	return nil
}

// storesSub reports whether a node has an element whose sub begins with a prefix.
func storesSub(t *testing.T, n *actor, prefix []byte) (found bool) {
	lo, hi := n.p.en.Place.Bounds()
	err := rows.Scan(n, lo, hi, func(key, _ []byte) bool {
		k, err := object.ParseRowKey(key)
		found = err == nil && strings.HasPrefix(string(k.Sub), string(prefix))
		return !found
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}
