package keyspace

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// headsOf shows the rows of a node, and counts the scans of data rows.
type headsOf struct {
	rowsOf
	dataScans  *int
	unreadable bool
}

func (h headsOf) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	err := h.rowsOf.Scan(lo, hi, fn)
	if _, isHead := object.CutHeadKey(lo); !isHead {
		*h.dataScans++
	} else if h.unreadable {
		return object.ErrCorrupt
	}
	return err
}

// The heads of a slot replace its rows only if they are the heads of exactly its keys.
func TestHeadsReplaceRows(t *testing.T) {
	const slot, keys = 16, 9 // the first slot of a partition begins a run, even if the counts are incomplete
	other := string(object.AppendRowKey(nil, object.Secret{}, slot, object.KeyRef{Name: []byte("other")}, nil))
	for name, spoil := range map[string]func(n *node, key string){
		"whole":      func(*node, string) {},
		"unreadable": func(*node, string) {},
		"missing":    func(n *node, key string) { delete(n.rows, object.HeadPrefix+key) },
		"damaged":    func(n *node, key string) { n.rows[object.HeadPrefix+key][5]++ },
		"lost rows": func(n *node, _ string) {
			n.o.Lost = func(first, end object.Slot) bool { return first <= slot && slot < end }
		},
		"of a key that was created after the count": func(n *node, key string) {
			n.rows[object.HeadPrefix+other] = n.rows[key]
			delete(n.rows, object.HeadPrefix+key)
		},
		"of the keys that are counted so far": func(n *node, key string) {
			n.counts.BeginRecount()
			n.counts.Add(slot, 0, Tally{Keys: -1})
			n.counts.AddName([]byte(key), false)
			delete(n.rows, object.HeadPrefix+key)
		},
	} {
		t.Run(name, func(t *testing.T) {
			all, dataScans := newNodes(t, 1), 0
			all.store("key", keys, true, func(int) object.Slot { return slot })
			n := all[0]
			n.counts.Add(slot, 0, Tally{Bytes: keys * object.MinHeadString})
			for i, key := range n.keys {
				var r object.KeyRow
				if err := r.DecodeRow(n.rows[key]); err != nil {
					t.Fatal(err)
				}
				n.rows[object.HeadPrefix+key] = r.AppendHead(nil, i%2 == 0)
			}
			spoil(n, n.keys[keys/2])
			n.keys = slices.Sorted(maps.Keys(n.rows))
			n.o.ReadRange = func(_, _ []byte, read func(object.Scanner) error) error {
				return read(headsOf{rowsOf{n}, &dataScans, name == "unreadable"})
			}
			var names []string
			err := n.Keys(All, 0, func(name []byte) bool {
				names = append(names, string(name))
				return true
			})
			slices.Sort(names)
			if got := strings.Join(names, " "); got != "key0 key1 key2 key3 key4 key5 key6 key7 key8" || err != nil {
				t.Errorf("listed %s: %v", got, err)
			}
			if (dataScans == 0) != (name == "whole") {
				t.Errorf("%d scans of data rows", dataScans)
			}
		})
	}
}
