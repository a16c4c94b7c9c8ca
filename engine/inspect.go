package engine

import (
	"errors"
	"fmt"
	"sort"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/verify"
)

// inspect verifies what Pebble does not check well enough, before Pebble may change anything:
//
//   - The manifest. After a bad record Pebble goes on with an older set of tables and removes the others.
//   - The logs. Pebble tells damage from the end by marks of what was synced. These lag by up to a block or a batch. Under
//     EverySec and No they run ahead, so that a torn tail looks like damage.
//   - The high-water mark, through a read-only open.
func (s *Store) inspect() error {
	if err := s.inspectFormat(); err != nil {
		return err
	}
	if err := s.inspectManifest(); err != nil {
		return err
	}
	tail, err := s.inspectLogs()
	if err != nil {
		return err
	}
	if err := s.probeMark(); err != nil || tail == nil {
		return err
	}
	// Pebble too takes this for the end of the log. But the file may still exist after the next crash, when it is not the last
	// log any more, and must not look damaged then.
	s.recovery.TornTail = true
	return s.cut([]logFile{tail.logFile}, tail.Log)
}

// logTail is a log with bytes after its last whole record.
type logTail struct {
	logFile
	verify.Log
}

// sameBoot reports that the kernel has run since the store was last open. Then no power was lost, and every written byte must be
// there.
func (s *Store) sameBoot() bool {
	return s.start.Boot != 0 && s.start.Boot == bootHash(s.opts.BootID())
}

func (s *Store) inspectManifest() error {
	fs, dir := s.opts.FS, s.rowsPath()
	desc, err := pebble.Peek(dir, fs)
	if err != nil {
		return s.openError(err)
	}
	if !desc.Exists {
		return &CorruptError{File: dir, Offset: -1, Err: errors.New("the store's manifest is missing")}
	}
	sc, err := verify.ScanLog(fs, desc.ManifestFilename, 0)
	if err != nil {
		return err
	}
	// An edit that was being written at a power failure is no damage: nothing relies on it before it is synced.
	torn := sc.End == verify.EndShort || sc.End == verify.EndBad && sc.Upto == sc.Size && !s.sameBoot()
	if sc.End == verify.EndClean || torn && !s.wasClean {
		return nil
	}
	return &CorruptError{File: desc.ManifestFilename, Offset: sc.At, Err: fmt.Errorf("manifest: %s", sc.End)}
}

type logFile struct {
	name string
	num  uint64
}

// listLogs returns the logs in a directory of Pebble, in ascending order.
func listLogs(fs vfs.FS, dir string) ([]logFile, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("engine: list %s: %w", dir, err)
	}
	var logs []logFile
	for _, n := range names {
		if num, ok := logfs.LogNumber(n); ok {
			logs = append(logs, logFile{name: fs.PathJoin(dir, n), num: num})
		}
	}
	sort.Slice(logs, func(i, j int) bool { return logs[i].num < logs[j].num })
	return logs, nil
}

// inspectLogs judges the first log that does not end cleanly, of those that Pebble will read. If that is neither clean nor
// damaged, it is returned as tail.
func (s *Store) inspectLogs() (tail *logTail, err error) {
	logs, err := listLogs(s.opts.FS, s.rowsPath())
	if err != nil {
		return nil, err
	}
	if logs, err = s.liveLogs(logs); err != nil {
		return nil, err
	}
	if err := s.requireLogs(s.start.First); err != nil {
		return nil, err
	}
	for i, l := range logs {
		sc, err := verify.ScanLog(s.opts.FS, l.name, l.num)
		if err != nil {
			return nil, err
		}
		last := i == len(logs)-1
		switch s.judge(sc, logfs.Position{Num: l.num, Offset: uint64(sc.At)}, last) {
		case logWhole:
			continue
		case logEnds:
			tail = &logTail{l, sc}
			continue
		case logTorn:
			s.recovery.TornTail = true
		case logDamaged:
			if !s.opts.AcceptDataLoss {
				return nil, &CorruptError{File: l.name, Offset: sc.At, Err: fmt.Errorf("log: %s, %d bytes follow; "+
					"restore a backup, or start with --accept-data-loss to go on without them", sc.End, sc.Size-sc.At)}
			}
			s.recovery.DamagedLog = true
		}
		return nil, s.cut(logs[i:], sc)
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
func (s *Store) judge(sc verify.Log, at logfs.Position, last bool) verdict {
	if sc.End == verify.EndClean {
		return logWhole
	}
	if s.wasClean || at.Before(s.start.Synced) {
		return logDamaged
	}
	if sc.End == verify.EndShort && last {
		return logEnds
	}
	if s.sameBoot() {
		return logDamaged
	}
	if s.start.Durability == Always {
		return logEnds
	}
	return logTorn
}

// probeMark checks the high-water mark and the list of logs without changing anything.
func (s *Store) probeMark() error {
	db, err := pebble.Open(s.rowsPath(), s.readOnly(s.opts.FS))
	if err != nil {
		return s.openError(err)
	}
	mark, err := readMark(db)
	_, logs := readNeeded(db)
	if err = errors.Join(err, db.Close()); err != nil {
		return s.openError(err)
	}
	if mark < s.start.Mark && !s.opts.AcceptDataLoss {
		s.recovery.Recovered, s.recovery.Expected = mark, s.start.Mark
		return s.truncatedError()
	}
	return s.requireLogs(logs...)
}
