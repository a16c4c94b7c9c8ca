package engine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/verify"
)

// inspector checks a data directory at Open. It may cut off the end of a log or correct a flipped bit, and changes nothing else.
type inspector struct {
	fs            vfs.FS
	dir, rows     string
	pebbleOptions func() *pebble.Options
	acceptLoss    bool
	log           func(string)

	last     identity // as the last run left it
	wasClean bool
	// sameBoot: the kernel has run since the store was last open. Then no power was lost, and every written byte must be there.
	sameBoot bool

	recovery *Recovery // takes the findings
}

// run verifies what Pebble does not check well enough, before Pebble may change anything:
//
//   - The manifest. After a bad record Pebble goes on with an older set of tables and removes the others.
//   - The logs. Pebble tells damage from the end by marks of what was synced. These lag by up to a block or a batch. Under
//     EverySec and No they run ahead, so that a torn tail looks like damage.
//   - The high-water mark, through a read-only open.
func (in *inspector) run() error {
	if err := in.checkFormat(); err != nil {
		return err
	}
	if err := in.checkManifest(); err != nil {
		return err
	}
	tail, err := in.checkLogs()
	if err != nil {
		return err
	}
	if err := in.probeMark(); err != nil || tail == nil {
		return err
	}
	// Pebble too takes this for the end of the log. But the file may still exist after the next crash, when it is not the last
	// log any more, and must not look damaged then.
	in.recovery.TornTail = true
	return in.cut([]layout.LogFile{tail.LogFile}, tail.Log)
}

// logTail is a log with bytes after its last whole record.
type logTail struct {
	layout.LogFile
	verify.Log
}

func (in *inspector) checkManifest() error {
	fs, dir := in.fs, in.rows
	desc, err := pebble.Peek(dir, fs)
	if err != nil {
		return openError(in.rows, err)
	}
	if !desc.Exists {
		return &CorruptError{File: dir, Offset: -1, Err: errors.New("the store's manifest is missing")}
	}
	sc, err := verify.ScanLog(fs, desc.ManifestFilename, 0)
	if err != nil {
		return err
	}
	// An edit that was being written at a power failure is no damage: nothing relies on it before it is synced.
	torn := sc.End == verify.EndShort || sc.End == verify.EndBad && sc.Upto == sc.Size && !in.sameBoot
	if sc.End == verify.EndClean || torn && !in.wasClean {
		return nil
	}
	return &CorruptError{File: desc.ManifestFilename, Offset: sc.At, Err: fmt.Errorf("manifest: %s", sc.End)}
}

// checkLogs judges the first log that does not end cleanly, of those that Pebble will read. If that is neither clean nor
// damaged, it is returned as tail.
func (in *inspector) checkLogs() (tail *logTail, err error) {
	logs, err := layout.ListLogs(in.fs, in.rows)
	if err != nil {
		return nil, err
	}
	if logs, err = in.liveLogs(logs); err != nil {
		return nil, err
	}
	if err := in.requireLogs(in.last.First); err != nil {
		return nil, err
	}
	for i, l := range logs {
		sc, err := verify.ScanLog(in.fs, l.Name, l.Num)
		if err != nil {
			return nil, err
		}
		last := i == len(logs)-1
		switch in.judge(sc, logfs.Position{Num: l.Num, Offset: uint64(sc.At)}, last) {
		case logWhole:
			continue
		case logEnds:
			tail = &logTail{l, sc}
			continue
		case logTorn:
			in.recovery.TornTail = true
		case logDamaged:
			if !in.acceptLoss {
				return nil, &CorruptError{File: l.Name, Offset: sc.At, Err: fmt.Errorf("log: %s, %d bytes follow; "+
					"restore a backup, or start with --accept-data-loss to go on without them", sc.End, sc.Size-sc.At)}
			}
			in.recovery.DamagedLog = true
		}
		return nil, in.cut(logs[i:], sc)
	}
	return tail, nil
}

type verdict uint8

const (
	logWhole verdict = iota
	logEnds          // Pebble decides; if it opens, this is the end
	logTorn
	logDamaged
)

// judge decides what it means that a log has no whole record at a position, in this order:
//
//   - Before Synced, or after a clean close, it is damage.
//   - If the last log is cut off within a record, it is the end.
//   - Under the same boot no power was lost, so it is damage.
//   - After a power failure it is a torn tail. Under Always Pebble decides, since its marks are exact then.
func (in *inspector) judge(sc verify.Log, at logfs.Position, last bool) verdict {
	if sc.End == verify.EndClean {
		return logWhole
	}
	if in.wasClean || at.Before(in.last.Synced) {
		return logDamaged
	}
	if sc.End == verify.EndShort && last {
		return logEnds
	}
	if in.sameBoot {
		return logDamaged
	}
	if in.last.Durability == Always {
		return logEnds
	}
	return logTorn
}

// probeMark checks the high-water mark and the list of logs without changing anything.
func (in *inspector) probeMark() error {
	db, err := pebble.Open(in.rows, in.readOnly(in.fs))
	if err != nil {
		return openError(in.rows, err)
	}
	if err := in.correctBorders(db); err != nil {
		in.log("check the blocks of the node's state: " + oneLine(err)) // the start may not need them
	}
	mark, err := readMark(db)
	_, logs, neededErr := layout.ReadNeeded(db)
	if err = errors.Join(err, neededErr, db.Close()); err != nil {
		return openError(in.rows, err)
	}
	if mark < in.last.Mark && !in.acceptLoss {
		in.recovery.Recovered, in.recovery.Expected = mark, in.last.Mark
		return truncatedError(in.dir, in.recovery)
	}
	return in.requireLogs(logs...)
}

// correctBorders corrects a flipped bit in each block that crosses a border. Such a block has the only copy of some state beside a client's
// value, which is a far larger target.
func (in *inspector) correctBorders(db *pebble.DB) error {
	levels, err := db.SSTables()
	for _, border := range layout.Borders() {
		for _, number := range layout.Crossing(levels, border) {
			err = errors.Join(err, in.correctBlock(in.fs.PathJoin(in.rows, fmt.Sprintf("%06d.sst", number)), border))
		}
	}
	return err
}

func (in *inspector) correctBlock(name string, key []byte) error {
	t, err := verify.OpenTable(in.fs, name, in.pebbleOptions())
	if err != nil {
		return err
	}
	c, err := t.FlippedBit(key)
	t.Close()
	if c == nil {
		return err
	}
	f, err := in.fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	in.log(fmt.Sprintf("correcting a flipped bit at byte %d of %s: check the disk", c.Offset, name))
	_, err = f.WriteAt([]byte{c.Value}, c.Offset)
	return errors.Join(err, f.Sync(), f.Close())
}

// requireLogs refuses to go on if one of some logs is missing that the write buffer needs, and that was on the disk for sure.
func (in *inspector) requireLogs(numbers ...uint64) error {
	logs, err := layout.ListLogs(in.fs, in.rows)
	if err != nil {
		return err
	}
	for _, num := range numbers {
		sure := in.last.First != 0 && in.last.First <= num && num < in.last.Synced.Num
		if !sure || slices.ContainsFunc(logs, func(l layout.LogFile) bool { return l.Num == num }) {
			continue
		}
		if !in.acceptLoss {
			return &CorruptError{File: in.fs.PathJoin(in.rows, fmt.Sprintf("%06d.log", num)), Offset: -1, Err: errors.New(
				"log: the file is missing; restore a backup, or start with --accept-data-loss to go on without it")}
		}
		in.recovery.DamagedLog = true
	}
	return nil
}
