package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
)

// neededLogs says for each stripe in which log its rows begin that are in no table.
type neededLogs [stripes]uint64

// neededLogs gives an empty stripe the log in use, which present returns.
func (w *writeBuffer) neededLogs(present func() uint64) (needed neededLogs) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n := range needed {
		needed[n] = present()
	}
	for n, t := range w.parts.allStripes {
		if len(t.gens) > 0 {
			needed[n] = min(needed[n], t.gens[0].since)
		}
	}
	return needed
}

// firstNeeded returns the first log that a stripe or a register needs.
func (s *Store) firstNeeded() uint64 {
	needed := s.buffer.neededLogs(s.fs.CurrentLog)
	return min(slices.Min(needed[:]), s.registers.firstNeeded())
}

func neededKey() []byte { return []byte{object.SpaceState, stateNeeded} }

// neededSidesKey is the note for the stripes of side rows, for which older builds have no place under neededKey.
func neededSidesKey() []byte { return []byte{object.SpaceState, stateSides} }

// notedSides returns the order of the stripes in that note. Store format 12 has no stripe of heads.
func notedSides() []int { return []int{expiryStripe, countsStripe, journalStripe, headStripe} }

// saveNeeded notes which logs the next start has to read for each stripe, and which there are. A note that is lost or out of date only lets
// it read more and check less. It is written once a second, not with each flush, since each table with this row adds a sublevel to level 0.
func (s *Store) saveNeeded(o *pebble.WriteOptions) error {
	needed := s.buffer.neededLogs(s.fs.CurrentLog)
	if s.buffer.fixing.Load() > 0 { // a copy could get the note without the tables of the last flush
		return nil
	}
	var sides []uint64
	for _, n := range notedSides() {
		sides = append(sides, needed[n])
	}
	b := s.db.NewBatch()
	err := errors.Join(
		b.Set(neededKey(), encodeLogs(slices.Concat(needed[:dataStripes], s.fs.Kept().Numbers())), nil),
		b.Set(neededSidesKey(), encodeLogs(sides), nil),
		s.db.Apply(b, o), b.Close())
	if err != nil {
		return fmt.Errorf("engine: note which logs are needed: %w", err)
	}
	return nil
}

func encodeLogs(logs []uint64) (row []byte) {
	for _, log := range logs {
		row = binary.BigEndian.AppendUint64(row, log)
	}
	return appendCRC(row)
}

// readNeeded returns what saveNeeded has noted; zeros if the note is missing or damaged.
func readNeeded(db *pebble.DB) (needed neededLogs, logs []uint64, err error) {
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
	n := copy(needed[:dataStripes], logs)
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
	for v, _ := cutCRC(row); len(v) >= 8; v = v[8:] {
		logs = append(logs, binary.BigEndian.Uint64(v))
	}
	return logs, nil
}
