package damage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/internal/disk"
)

// Inspector checks a data directory at Open. It may cut off the end of a log or correct a flipped bit, and changes nothing else.
type Inspector struct {
	FS            vfs.FS
	Dir, Rows     string // the data directory, and Pebble's directory in it
	PebbleOptions func() *pebble.Options
	AcceptLoss    bool
	Log           func(string)
	Last          LastRun
	Recovery      *Recovery // takes the findings
}

// LastRun is what the identity file says about the last run of a store.
type LastRun struct {
	First      uint64         // the first log that the write buffer needs; 0: none
	Mark       uint64         // the high-water mark
	Synced     logfs.Position // everything before it is on the disk
	SyncedEach bool           // each commit was synced
	Clean      bool           // Close has finished
	SameBoot   bool           // the kernel has run ever since. Then no power was lost, and every written byte must be there
}

// Recovery says what Open found.
type Recovery struct {
	// Fresh: the directory was made by this Open.
	Fresh bool
	// TornTail: bytes at the end of the log, never promised to be durable, were incomplete and cut off, as after a power
	// loss under EverySec or No.
	TornTail bool
	// TruncatedLog: rows that had been durable are gone, and AcceptDataLoss was set. Recovered is the high-water mark found,
	// Expected the one that was known to be on the disk.
	TruncatedLog        bool
	Recovered, Expected uint64
	// DamagedLog: a log was damaged before its durable end, and AcceptDataLoss was set.
	DamagedLog bool
	// LostRows: rows were damaged and not fetched yet (see Store.Lose), and AcceptDataLoss was set. They are absent from now on.
	LostRows bool
	// LogFile and LogOffset say where the log was cut; Dropped counts the bytes behind.
	LogFile   string
	LogOffset int64
	Dropped   int64
	// IdentityDamaged: one of the two slots of the identity file was unreadable, and the other one was used.
	IdentityDamaged bool
}

// Run verifies what Pebble does not check well enough, before Pebble may change anything:
//
//   - The manifest. After a bad record Pebble goes on with an older set of tables and removes the others.
//   - The logs. Pebble tells damage from the end by marks of what was synced. These lag by up to a block or a batch. Under
//     EverySec and No they run ahead, so that a torn tail looks like damage.
//   - The high-water mark, through a read-only open.
func (in *Inspector) Run() error {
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
	in.Recovery.TornTail = true
	return in.cut([]layout.LogFile{tail.LogFile}, tail.Log)
}

// logTail is a log with bytes after its last whole record.
type logTail struct {
	layout.LogFile
	Log
}

func (in *Inspector) checkManifest() error {
	fs, dir := in.FS, in.Rows
	desc, err := pebble.Peek(dir, fs)
	if err != nil {
		return OpenError(in.Rows, err)
	}
	if !desc.Exists {
		return &CorruptError{File: dir, Offset: -1, Err: errors.New("the store's manifest is missing")}
	}
	sc, err := ScanLog(fs, desc.ManifestFilename, 0)
	if err != nil {
		return err
	}
	// An edit that was being written at a power failure is no damage: nothing relies on it before it is synced.
	torn := sc.End == EndShort || sc.End == EndBad && sc.Upto == sc.Size && !in.Last.SameBoot
	if sc.End == EndClean || torn && !in.Last.Clean {
		return nil
	}
	return &CorruptError{File: desc.ManifestFilename, Offset: sc.At, Err: fmt.Errorf("manifest: %s", sc.End)}
}

// checkLogs judges the first log that does not end cleanly, of those that Pebble will read. If that is neither clean nor
// damaged, it is returned as tail.
func (in *Inspector) checkLogs() (tail *logTail, err error) {
	logs, err := layout.ListLogs(in.FS, in.Rows)
	if err != nil {
		return nil, err
	}
	if logs, err = in.liveLogs(logs); err != nil {
		return nil, err
	}
	if err := in.requireLogs(in.Last.First); err != nil {
		return nil, err
	}
	for i, l := range logs {
		sc, err := ScanLog(in.FS, l.Name, l.Num)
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
			in.Recovery.TornTail = true
		case logDamaged:
			if !in.AcceptLoss {
				return nil, &CorruptError{File: l.Name, Offset: sc.At, Err: fmt.Errorf("log: %s, %d bytes follow; "+
					"restore a backup, or start with --accept-data-loss to go on without them", sc.End, sc.Size-sc.At)}
			}
			in.Recovery.DamagedLog = true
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
func (in *Inspector) judge(sc Log, at logfs.Position, last bool) verdict {
	if sc.End == EndClean {
		return logWhole
	}
	if in.Last.Clean || at.Before(in.Last.Synced) {
		return logDamaged
	}
	if sc.End == EndShort && last {
		return logEnds
	}
	if in.Last.SameBoot {
		return logDamaged
	}
	if in.Last.SyncedEach {
		return logEnds
	}
	return logTorn
}

// probeMark checks the high-water mark and the list of logs without changing anything.
func (in *Inspector) probeMark() error {
	db, err := pebble.Open(in.Rows, in.ReadOnly(in.FS))
	if err != nil {
		return OpenError(in.Rows, err)
	}
	if err := in.correctBorders(db); err != nil {
		in.Log("check the blocks of the node's state: " + OneLine(err)) // the start may not need them
	}
	mark, err := ReadMark(db)
	_, logs, neededErr := layout.ReadNeeded(db)
	if err = errors.Join(err, neededErr, db.Close()); err != nil {
		return OpenError(in.Rows, err)
	}
	if mark < in.Last.Mark && !in.AcceptLoss {
		in.Recovery.Recovered, in.Recovery.Expected = mark, in.Last.Mark
		return TruncatedError(in.Dir, in.Recovery)
	}
	return in.requireLogs(logs...)
}

// correctBorders corrects a flipped bit in each block that crosses a border. Such a block has the only copy of some state beside a client's
// value, which is a far larger target.
func (in *Inspector) correctBorders(db *pebble.DB) error {
	levels, err := db.SSTables()
	for _, border := range layout.Borders() {
		for _, number := range layout.Crossing(levels, border) {
			err = errors.Join(err, in.correctBlock(in.FS.PathJoin(in.Rows, fmt.Sprintf("%06d.sst", number)), border))
		}
	}
	return err
}

func (in *Inspector) correctBlock(name string, key []byte) error {
	t, err := OpenTable(in.FS, name, in.PebbleOptions())
	if err != nil {
		return err
	}
	c, err := t.FlippedBit(key)
	t.Close()
	if c == nil {
		return err
	}
	f, err := in.FS.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	in.Log(fmt.Sprintf("correcting a flipped bit at byte %d of %s: check the disk", c.Offset, name))
	_, err = f.WriteAt([]byte{c.Value}, c.Offset)
	return errors.Join(err, f.Sync(), f.Close())
}

// requireLogs refuses to go on if one of some logs is missing that the write buffer needs, and that was on the disk for sure.
func (in *Inspector) requireLogs(numbers ...uint64) error {
	logs, err := layout.ListLogs(in.FS, in.Rows)
	if err != nil {
		return err
	}
	for _, num := range numbers {
		sure := in.Last.First != 0 && in.Last.First <= num && num < in.Last.Synced.Num
		if !sure || slices.ContainsFunc(logs, func(l layout.LogFile) bool { return l.Num == num }) {
			continue
		}
		if !in.AcceptLoss {
			return &CorruptError{File: in.FS.PathJoin(in.Rows, fmt.Sprintf("%06d.log", num)), Offset: -1, Err: errors.New(
				"log: the file is missing; restore a backup, or start with --accept-data-loss to go on without it")}
		}
		in.Recovery.DamagedLog = true
	}
	return nil
}

// checkFormat refuses rows of a newer format, with a better message than that of Pebble.
func (in *Inspector) checkFormat() error {
	text, err := atomicfs.ReadMarker(in.FS, in.Rows, "format-version")
	if err != nil {
		return OpenError(in.Rows, err)
	}
	if found, err := strconv.ParseUint(text, 10, 32); err == nil && found > uint64(layout.RowsFormat) {
		return &NewerFormatError{Path: in.Rows, Found: uint32(found), Known: uint32(layout.RowsFormat)}
	}
	return nil // Pebble refuses other text
}

// liveLogs returns the logs that Pebble or the write buffer will read; logs ascend. Pebble keeps older ones too, whose rows are in tables. The
// manifest says which log is the first to be read, in a format of Pebble's own. So Pebble is asked: it opens read-only, up to the
// first log that it wants.
func (in *Inspector) liveLogs(logs []layout.LogFile) ([]layout.LogFile, error) {
	fs := &firstLogFS{FS: in.FS}
	db, err := pebble.Open(in.Rows, in.ReadOnly(fs))
	first := fs.first.Load()
	found := first != 0
	switch {
	case err == nil:
		err = db.Close()
	case found:
		err = nil
	}
	if err != nil {
		return nil, OpenError(in.Rows, err)
	}
	if in.Last.First != 0 && (!found || in.Last.First < first) {
		first, found = in.Last.First, true // the write buffer needs more of them
	}
	for i, l := range logs {
		if found && l.Num >= first {
			return logs[i:], nil
		}
	}
	return nil, nil
}

// ReadOnly returns the options of an open that changes nothing.
func (in *Inspector) ReadOnly(fs vfs.FS) *pebble.Options {
	o := in.PebbleOptions()
	o.FS, o.ReadOnly, o.ErrorIfNotExists, o.CacheSize = fs, true, true, 1<<20
	return o
}

var errFirstLog = errors.New("engine: the first log is known")

// firstLogFS refuses to open logs, and remembers the first one that was requested.
type firstLogFS struct {
	vfs.FS
	first atomic.Uint64 // 0: none; Pebble numbers its files from 1
}

func (f *firstLogFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	num, ok := logfs.LogNumber(f.PathBase(name))
	if !ok {
		return f.FS.Open(name, o...)
	}
	f.first.CompareAndSwap(0, num)
	return nil, errFirstLog
}

// TornDir is the folder of the data directory that has copies of the ends of logs that were cut off.
const TornDir = "torn"

// cut ends the log after the last whole record of its first file, and keeps copies of the rest in TornDir.
//
// If it is interrupted, the next start judges the same record and cuts again. First the copies are made durable. Then the later
// files are removed, because their rows must not follow a gap. Then the first file is shortened, in one rename.
func (in *Inspector) cut(logs []layout.LogFile, sc Log) error {
	fs, first := in.FS, logs[0]
	aside := fs.PathJoin(in.Dir, TornDir)
	if err := in.clearAside(aside, first.Num); err != nil {
		return err
	}
	in.Recovery.LogFile, in.Recovery.LogOffset, in.Recovery.Dropped = first.Name, sc.At, sc.Size-sc.At
	for i, l := range logs {
		if info, err := fs.Stat(l.Name); err == nil && i > 0 {
			in.Recovery.Dropped += info.Size()
		}
		if err := copyAside(fs, l.Name, fs.PathJoin(aside, fs.PathBase(l.Name))); err != nil {
			return fmt.Errorf("engine: keep a copy of %s: %w", l.Name, err)
		}
	}
	prefix := fs.PathJoin(aside, "prefix")
	if err := vfs.LimitedCopy(fs, first.Name, prefix, sc.At); err != nil { // it syncs the copy
		return fmt.Errorf("engine: cut %s: %w", first.Name, err)
	}
	if err := disk.SyncDirIn(fs.OpenDir, aside); err != nil {
		return err
	}
	for _, l := range slices.Backward(logs[1:]) { // last one first, so that no gap appears
		if err := errors.Join(fs.Remove(l.Name), disk.SyncDirIn(fs.OpenDir, in.Rows)); err != nil {
			return fmt.Errorf("engine: set %s aside: %w", l.Name, err)
		}
	}
	if err := fs.Rename(prefix, first.Name); err != nil {
		return fmt.Errorf("engine: cut %s: %w", first.Name, err)
	}
	return errors.Join(disk.SyncDirIn(fs.OpenDir, in.Rows), disk.SyncDirIn(fs.OpenDir, aside))
}

// clearAside makes the directory for the copies, and removes those of earlier cuts. Copies of logs from first on are of this cut,
// which was interrupted, and may be the only ones.
func (in *Inspector) clearAside(aside string, first uint64) error {
	fs := in.FS
	if err := layout.MakeDir(fs, aside); err != nil {
		return err
	}
	names, err := fs.List(aside)
	for _, n := range names {
		if num, ok := logfs.LogNumber(n); !ok || num < first {
			err = errors.Join(err, fs.Remove(fs.PathJoin(aside, n)))
		}
	}
	if err != nil {
		return fmt.Errorf("engine: clear %s: %w", aside, err)
	}
	return nil
}

func copyAside(fs vfs.FS, from, to string) error {
	if err := fs.Remove(to); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return vfs.LinkOrCopy(fs, from, to)
}

// The high-water mark detects a log that has lost its end. About once a second, while there are writes, a row with the next number is
// written like any other. Once it is on the disk, the identity file records the number. If the row has a lower number than the
// file, durable rows are gone.

// MarkKey returns the key of the marker row.
func MarkKey() []byte { return []byte{object.SpaceState, layout.StateMark} }

// ReadMark returns the number in the marker row, 0 when there is none.
func ReadMark(db *pebble.DB) (uint64, error) {
	v, closer, err := db.Get(MarkKey())
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("engine: read high-water mark: %w", err)
	}
	b, ok := layout.CutCRC(v)
	if !ok || len(b) != 8 {
		return 0, errors.Join(&CorruptError{File: "high-water mark", Offset: -1, Err: errors.New("bad checksum")}, closer.Close())
	}
	n := binary.BigEndian.Uint64(b)
	return n, closer.Close()
}
