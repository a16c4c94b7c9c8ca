package transfer

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// withAnchors inserts the missing anchors into a page of this node's rows: see rows.AnchorOf. The page stays in the order of its keys.
func withAnchors(en *local.Env, page []wire.KeyedRow) ([]wire.KeyedRow, error) {
	named, seen := namedRows{en: en}, map[string]bool{}
	order := func(r wire.KeyedRow, key []byte) int { return bytes.Compare(en.KeyOf(nil, &r), key) }
	for i := 0; i < len(page); i++ { // an anchor is inserted behind i
		anchor := page[i]
		anchor.Sub = rows.AnchorOf(anchor.Sub, anchor.Bytes)
		if anchor.Sub == nil {
			continue
		}
		key := en.KeyOf(nil, &anchor)
		if seen[string(key)] {
			continue
		}
		seen[string(key)] = true
		at, found := slices.BinarySearchFunc(page, key, order)
		if found {
			continue
		}
		var err error
		anchor.Bytes, err = named.sent(key, &object.RowKey{Slot: anchor.Slot, Ref: anchor.Ref, Sub: anchor.Sub})
		if err != nil {
			return nil, fmt.Errorf("read an anchor: %w", err)
		}
		if anchor.Bytes != nil {
			page = slices.Insert(page, at, anchor)
		}
	}
	return page, nil
}

// trimAnchors returns a page without the anchors at its end, which may lie behind the page's range.
func trimAnchors(page []wire.KeyedRow) []wire.KeyedRow {
	needsLast := func(r wire.KeyedRow) bool {
		last := &page[len(page)-1]
		return len(last.Sub) > 0 && r.Slot == last.Slot && local.SameRef(r.Ref, last.Ref) && bytes.Equal(rows.AnchorOf(r.Sub, r.Bytes), last.Sub)
	}
	for slices.ContainsFunc(page, needsLast) {
		page = page[:len(page)-1]
	}
	return page
}
