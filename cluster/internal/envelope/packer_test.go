package envelope

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

type links map[object.NodeID][]wire.Message

func (l links) Send(to object.NodeID, m wire.Message) bool {
	l[to] = append(l[to], m)
	return true
}

func TestPackerKeepsOrderAndLimits(t *testing.T) {
	for name, c := range map[string]struct{ sizes, want []int }{ // want has the parts of each frame, and 0 for a bare message
		"one":   {[]int{1}, []int{0}},
		"few":   {[]int{1, 1, 1}, []int{3}},
		"large": {[]int{1, 1, wire.MaxPartSize, 1}, []int{2, 0, 0}},
		"many":  {make([]int, 300), []int{128, 128, 44}},
		"bytes": {slices.Repeat([]int{4000}, 10), []int{8, 2}},
	} {
		var p Packer
		l := links{1: nil, 2: nil}
		for i, size := range c.sizes {
			for to := range l {
				m := &wire.Notice{Header: wire.Header{ID: uint64(i)}, Body: make([]byte, size)}
				if held := p.Add(l, to, m); !held {
					l.Send(to, m)
				}
			}
		}
		p.Flush(l)
		p.Flush(l)
		for to, frames := range l {
			got, all := make([]int, len(frames)), []wire.Message(nil)
			for i, m := range frames {
				if e, ok := m.(*wire.Envelope); ok {
					got[i], all = len(e.Parts), append(all, e.Parts...)
				} else {
					all = append(all, m)
				}
			}
			sorted := slices.IsSortedFunc(all, func(a, b wire.Message) int { return int(a.Head().ID) - int(b.Head().ID) })
			if !slices.Equal(got, c.want) || !sorted {
				t.Errorf("%s: node %d got %v, in order: %v", name, to, got, sorted)
			}
		}
	}
}
