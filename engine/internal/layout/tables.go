package layout

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/tier"
)

// BlockSize is the size of a table's blocks of rows.
const BlockSize = 4 << 10

// Tables lists Pebble's tables, and knows which of them are in the storage tier.
type Tables struct {
	DB      *pebble.DB // nil until Pebble is open, and so is Options
	FS      vfs.FS
	Dir     string
	Options *pebble.Options // for reading a table
	Tier    *tier.Tier      // nil: none
	Usable  func() error    // fails once the store is closed or has failed
}

// Table is a live file with rows.
type Table struct {
	Name        string
	Size        int64
	Number      uint64
	Level       int    // of its newest part
	First, Last []byte // the least and the greatest key
	// The spans of keys that the store reads of it: after a part was cut out there may be several.
	Spans []object.Span
}

// Levels returns Pebble's tables by level.
func (ts *Tables) Levels() ([][]pebble.SSTableInfo, error) {
	if err := ts.Usable(); err != nil {
		return nil, err
	}
	levels, err := ts.DB.SSTables()
	if err != nil {
		return nil, fmt.Errorf("engine: list tables: %w", err)
	}
	return levels, nil
}

// ReaderOptions returns the options of Pebble's reader of a table.
func (ts *Tables) ReaderOptions() sstable.ReaderOptions {
	o := ts.Options.Clone()
	o.EnsureDefaults()
	return o.MakeReaderOptions()
}

// List returns the live tables.
func (ts *Tables) List() ([]Table, error) {
	levels, err := ts.Levels()
	if err != nil {
		return nil, err
	}
	byName := make(map[string]int)
	var all []Table
	for n, level := range levels {
		for i := range level {
			info := &level[i]
			name := ts.FS.PathJoin(ts.Dir, fmt.Sprintf("%06d.sst", uint64(info.BackingSSTNum)))
			at, known := byName[name]
			if !known {
				at = len(all)
				byName[name] = at
				all = append(all, Table{Name: name, Number: uint64(info.BackingSSTNum), Level: n, First: info.Smallest.UserKey})
			}
			span := object.Span{Lo: object.KeyStart(info.Smallest.UserKey), Hi: object.KeyEnd(info.Largest.UserKey)}
			if end := info.Largest; end.IsExclusiveSentinel() && object.KeyRowLen(end.UserKey) == 0 {
				span.Hi = bytes.Clone(end.UserKey) // a range deletion may end where the next space begins
			}
			all[at].First = object.MinKey(all[at].First, info.Smallest.UserKey)
			all[at].Spans = append(all[at].Spans, span)
			all[at].Last = object.MaxKey(all[at].Last, info.Largest.UserKey)
			all[at].Size += int64(info.Size)
		}
	}
	return all, nil
}

// Names returns the names of the live tables; nil if they cannot be listed.
func (ts *Tables) Names() map[string]bool {
	live, err := ts.List()
	if err != nil {
		return nil
	}
	names := make(map[string]bool, len(live))
	for _, t := range live {
		names[t.Name] = true
	}
	return names
}

// Remote reports whether a table is in the tier.
func (ts *Tables) Remote(name string) bool { return ts.Tier != nil && ts.Tier.Remote(name) }

// TierDown reports whether the tier has an outage.
func (ts *Tables) TierDown() bool { return ts.Tier != nil && ts.Tier.Outage() != nil }

// Distrust forgets the cached blocks of a damaged table. The cached blocks of a missing object are good, and are its last copy.
func (ts *Tables) Distrust(name string, damage error) {
	if ts.Remote(name) && !errors.Is(damage, tier.ErrMissing) {
		ts.Tier.Distrust(name)
	}
}

// Borders returns the keys behind the stripes at which a table must end, in ascending order. None of them is the key of a row.
// They keep the values of clients out of the tables that a start needs, so neither damage nor a move to the tier affects both.
func Borders() [][]byte {
	return [][]byte{
		{SpaceLong},                               // behind the hints
		{object.SpaceState, StateBundles},         // before the bundles
		{object.SpaceState, StateBundles, 0xff},   // behind the bundles
		{object.SpaceState, object.StateRegister}, // before the registers
		{SpacePieces},
		{SpacePieces, LocalPieces},
		{SpacePending},
	}
}

// EndTable returns where the table that begins with a key must end. Each stripe has its own tables too. Otherwise overlapping tables could chain
// all stripes into one compaction, for which a full disk has no space.
func EndTable(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	switch next := ChainOf(first)/StripeSlots + 1; {
	case !IsBuffered(first):
		end = nextBorder(first)
	case next < DataStripes:
		end = object.AppendSlotKey(nil, uint16(next*StripeSlots))
	case next == headStripe:
		end = []byte(object.HeadPrefix)
	default:
		end = []byte{first[0] + 1}
	}
	return pebble.SpanPolicy{PreferFastCompression: object.IsSide(first)}, end, nil // side rows are few, and rewritten often
}

// nextBorder returns the first border above a key, or nil.
func nextBorder(key []byte) []byte {
	for _, border := range Borders() {
		if bytes.Compare(key, border) < 0 {
			return border
		}
	}
	return nil
}

// Crossing returns the numbers of the files with keys on both sides of a border.
func Crossing(levels [][]pebble.SSTableInfo, border []byte) (files []uint64) {
	for _, level := range levels {
		for i := range level {
			if t := &level[i]; bytes.Compare(t.Smallest.UserKey, border) < 0 && bytes.Compare(border, t.Largest.UserKey) < 0 {
				files = append(files, uint64(t.BackingSSTNum))
			}
		}
	}
	return files
}
