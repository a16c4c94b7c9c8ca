package layout

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/internal/disk"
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
		{object.SpaceOutbox},                      // behind the hints
		{SpaceLong},                               // behind the outbox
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

// RowsFormat is Pebble's format major version. It is raised on purpose, never by an upgrade of the library, because older
// versions of Rondo cannot open a newer format.
const RowsFormat = pebble.FormatValueSeparation

// privateDir is the mode of the directories that the store creates.
const privateDir = 0o700

// MakeDir makes dir, with the parents that are missing, and makes every new name durable in its directory.
func MakeDir(fs vfs.FS, dir string) error {
	parents := []string{fs.PathDir(dir)}
	for {
		last := parents[len(parents)-1]
		if _, err := fs.Stat(last); !errors.Is(err, os.ErrNotExist) || fs.PathDir(last) == last {
			break
		}
		parents = append(parents, fs.PathDir(last))
	}
	if err := fs.MkdirAll(dir, privateDir); err != nil {
		return fmt.Errorf("engine: make %s: %w", dir, err)
	}
	for _, parent := range parents {
		if err := disk.SyncDirIn(fs.OpenDir, parent); err != nil {
			return err
		}
	}
	return nil
}

// LogFile is a write-ahead log of Pebble.
type LogFile struct {
	Name string
	Num  uint64
}

// ListLogs returns the logs in a directory of Pebble, in ascending order.
func ListLogs(fs vfs.FS, dir string) ([]LogFile, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("engine: list %s: %w", dir, err)
	}
	var logs []LogFile
	for _, n := range names {
		if num, ok := logfs.LogNumber(n); ok {
			logs = append(logs, LogFile{Name: fs.PathJoin(dir, n), Num: num})
		}
	}
	sort.Slice(logs, func(i, j int) bool { return logs[i].Num < logs[j].Num })
	return logs, nil
}

// NeededLogs has, for each stripe, the first log with a row that is in no table yet. A start replays the stripe from that log on.
type NeededLogs [Stripes]uint64

func neededKey() []byte { return []byte{object.SpaceState, StateNeeded} }

// neededSidesKey has the logs of the stripes of side rows, for which older builds have no place under neededKey.
func neededSidesKey() []byte { return []byte{object.SpaceState, StateSides} }

// notedSides returns the order of the stripes in that row. Store format 12 has no stripe of heads.
func notedSides() []int { return []int{expiryStripe, countsStripe, journalStripe, headStripe} }

// AddTo adds the rows that store n to a batch. kept lists all logs that the store has.
func (n NeededLogs) AddTo(b *pebble.Batch, kept []uint64) error {
	var sides []uint64
	for _, stripe := range notedSides() {
		sides = append(sides, n[stripe])
	}
	return errors.Join(b.Set(neededKey(), encodeLogs(slices.Concat(n[:DataStripes], kept)), nil), b.Set(neededSidesKey(), encodeLogs(sides), nil))
}

func encodeLogs(logs []uint64) (row []byte) {
	for _, log := range logs {
		row = binary.BigEndian.AppendUint64(row, log)
	}
	return AppendCRC(row)
}

// ReadNeeded returns what AddTo has stored; zeros if the rows are missing or damaged.
func ReadNeeded(db *pebble.DB) (needed NeededLogs, logs []uint64, err error) {
	sides, err := readLogs(db, neededSidesKey())
	if err != nil {
		return needed, nil, err
	}
	for i, n := range notedSides() {
		if i < len(sides) {
			needed[n] = sides[i]
		}
	}
	logs, err = readLogs(db, neededKey())
	n := copy(needed[:DataStripes], logs)
	return needed, logs[n:], err
}

func readLogs(db *pebble.DB, key []byte) (logs []uint64, err error) {
	row, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) || pebble.IsCorruptionError(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("engine: read which logs are needed: %w", err)
	}
	defer func() { _ = closer.Close() }() // it was read
	for v, _ := CutCRC(row); len(v) >= 8; v = v[8:] {
		logs = append(logs, binary.BigEndian.Uint64(v))
	}
	return logs, nil
}
