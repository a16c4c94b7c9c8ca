package gossip

import (
	"strings"
	"testing"
)

// A node whose wish did not arrive would join as a further member. So the field is announced whole, or the node does not start.
func TestReplacesIsNeverCut(t *testing.T) {
	for _, d := range []Description{{}, {Name: strings.Repeat("n", maxPlace), Version: "v1", Admin: "other:2"}} {
		for length := 1; length < 300; length++ {
			a := announcement{Meta: Meta{Client: "host:1", Weight: 1, Description: d, Replaces: strings.Repeat("r", length)}}
			if err := a.Check(); err != nil {
				if length < 200 {
					t.Fatalf("%d bytes: %v", length, err)
				}
				continue
			}
			for a.unheard = append(a.unheard, 1); len(a.unheard) < maxUnheard; {
				a.unheard = append(a.unheard, a.unheard[len(a.unheard)-1]+1)
			}
			if got, err := parseAnnouncement(a.appendTo(nil)); err != nil || got.Meta != a.Meta {
				t.Fatalf("%d bytes: %+v, %v", length, got, err)
			}
		}
	}
}
