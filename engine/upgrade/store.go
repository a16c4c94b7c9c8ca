package upgrade

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Slot is one slot of the identity file, with the length of the latest format. Package engine draws its bytes.
type Slot []byte

// addFirstLog inserts the first log of the write buffer, as 0, before the checksum of a slot of format 1. A damaged slot stays damaged.
func addFirstLog(s Slot) error {
	const formatAt, firstLogAt = 8, 100
	if binary.BigEndian.Uint32(s[formatAt:]) == 1 && bytes.HasPrefix(s, withChecksum(s[:firstLogAt])) {
		clear(s[firstLogAt:])
		copy(s, withChecksum(s[:firstLogAt+8]))
	}
	return nil
}

func withChecksum(b []byte) []byte {
	return binary.BigEndian.AppendUint32(slices.Clip(b), crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// Older is a store of an earlier format, before a start has changed it.
type Older struct {
	Format int
	Node   object.NodeID
	// Held says that an operator has kept the way back to release 0.8 open, with a manual upgrade that is unfinished.
	Held bool
}

// HoldState names the saved state in which release 0.9 noted a manual upgrade. The finish left that state in place, and raised the format.
// So the state counts only in a store of HoldFormat.
const (
	HoldState  = "upgrade-held"
	HoldFormat = 15
)

// StateSince follows object.SpaceState in the key of the row that stores Logs.ElementsSince.
const StateSince = 0x04

// ErrElementsSince reports that this row is damaged.
var ErrElementsSince = errors.New("bad checksum of the first log with elements")

// Logs are the logs of a store before their replay.
type Logs struct {
	Load    func(dst, key []byte) ([]byte, error) // returns nil for a missing row
	Save    func(key, row []byte) error           // writes to the current log
	Current uint64                                // the log that this start has begun

	// ElementsSince is the first log in which rows of elements are entries of the write buffer. Upgrade sets it.
	ElementsSince uint64
}

// findElementLogs reads ElementsSince. Formats 1 and 2 gave elements to Pebble at once, so their stores get the current log.
func findElementLogs(l *Logs) error {
	key := []byte{object.SpaceState, StateSince}
	row, err := l.Load(nil, key)
	if err != nil {
		return err
	}
	if row == nil {
		row = withChecksum(binary.BigEndian.AppendUint64(nil, l.Current))
		if err := l.Save(key, row); err != nil {
			return fmt.Errorf("engine: note the format of the log: %w", err)
		}
	}
	if len(row) < 8 || !bytes.Equal(row, withChecksum(row[:8])) {
		return ErrElementsSince
	}
	l.ElementsSince = binary.BigEndian.Uint64(row)
	return nil
}

// LibrarySetState names the saved state in which release 0.2 kept its function libraries. The state begins with a big-endian stamp.
const LibrarySetState = "functions"

// Catalog is the loaded catalog of a store.
type Catalog struct {
	LoadState       func(name string) ([]byte, error)
	ImportLibraries func(set []byte) error // does nothing if the catalog's libraries are as new as the set
}

func importLibraries(c Catalog) error {
	set, err := c.LoadState(LibrarySetState)
	if err != nil || len(set) == 0 {
		return err
	}
	return c.ImportLibraries(set)
}

// Tables are the tables of an open store.
type Tables struct {
	Borders [][]byte                          // the keys that no new table crosses
	Crossed func(border []byte) (bool, error) // reports whether a table has keys on both sides
	Split   func(border []byte) error         // rewrites those tables; it fails if the disk lacks space
}

// splitAtBorders rewrites the tables that cross a border. Compactions alone might never reach them.
func splitAtBorders(t Tables) error {
	for _, border := range t.Borders {
		crossed, err := t.Crossed(border)
		if crossed {
			err = t.Split(border)
		}
		if err != nil {
			return fmt.Errorf("move the node's state into its own tables: %w", err)
		}
	}
	return nil
}
