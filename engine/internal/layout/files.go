package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/statefile"
)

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
		if err := statefile.SyncDirIn(fs.OpenDir, parent); err != nil {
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
