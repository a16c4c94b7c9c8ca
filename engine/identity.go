package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/internal/disk"
)

const (
	identityName = "RONDO"
	slotStride   = 4096 // two slots never share a sector or a page
	slotLen      = 112
)

var identityMagic = [8]byte{'R', 'O', 'N', 'D', 'O', 'D', 'I', 'R'}

const (
	flagClean     = 1 << iota // the last Close finished
	flagStoreMade             // Pebble's directory was made completely
)

// identity is what one slot holds: see the package comment for the bytes.
type identity struct {
	Seq         uint64
	Node        object.NodeID
	Secret      object.Secret
	Incarnation object.Incarnation
	Ceiling     object.HLC
	Mark        uint64         // high-water mark: the counter of a marker row known to be on the disk
	Synced      logfs.Position // everything before it is on the disk
	First       uint64         // the first log that may have rows which only the write buffer had; 0: none has
	Boot        uint64         // hash of the kernel's boot id, 0 = unknown
	Durability  Durability
	Flags       uint8
	Sides       bool // the side rows match the data rows
}

func (id *identity) appendTo(dst []byte) []byte {
	b := append(make([]byte, 0, slotLen), identityMagic[:]...)
	b = binary.BigEndian.AppendUint32(b, upgrade.Latest)
	b = binary.BigEndian.AppendUint32(b, slotLen)
	for _, v := range [...]uint64{
		id.Seq, uint64(id.Node), id.Secret.K0, id.Secret.K1, uint64(id.Incarnation), uint64(id.Ceiling),
		id.Mark, id.Synced.Num, id.Synced.Offset, id.Boot,
	} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	var sides byte // not among the flags, which older builds preserve
	if id.Sides {
		sides = 1
	}
	b = append(b, byte(id.Durability), id.Flags, sides, 0)
	b = binary.BigEndian.AppendUint64(b, id.First)
	return append(dst, layout.AppendCRC(b)...)
}

var (
	errSlot  = errors.New("bad slot")
	errBlank = errors.New("nothing was written to it")
)

// parseIdentity reads one slot, and returns its format. It also returns a format above upgrade.Latest, together with an error.
func parseIdentity(b []byte) (id identity, format uint32, err error) {
	if len(b) < slotLen || [8]byte(b[:8]) != identityMagic {
		return id, 0, errSlot
	}
	format = binary.BigEndian.Uint32(b[8:])
	if format > upgrade.Latest {
		return id, format, errSlot
	}
	if err := upgrade.Slot(b).Upgrade(); err != nil {
		return id, 0, err
	}
	if _, ok := layout.CutCRC(b[:slotLen]); !ok {
		return id, 0, errSlot
	}
	u := func(i int) uint64 { return binary.BigEndian.Uint64(b[16+8*i:]) }
	id = identity{
		Seq: u(0), Node: object.NodeID(u(1)), Secret: object.Secret{K0: u(2), K1: u(3)},
		Incarnation: object.Incarnation(u(4)), Ceiling: object.HLC(u(5)),
		Mark: u(6), Synced: logfs.Position{Num: u(7), Offset: u(8)}, Boot: u(9),
		Durability: Durability(b[96]), Flags: b[97], Sides: b[98] == 1,
		First: binary.BigEndian.Uint64(b[100:]),
	}
	return id, format, nil
}

// identityFile keeps the identity in two slots that are written in turn. Each write is one write in place and one fsync. A new
// file would need a rename, and an fsync of the directory too.
type identityFile struct {
	latch *logfs.Latch
	// damaged is set when one of two slots that should both be there could not be read.
	damaged bool
	// format is that of the latest slot when the file was opened. Each update writes upgrade.Latest.
	format uint32
	// wanted is a ceiling that the next update stores, whoever makes it; 0: none.
	wanted atomic.Uint64

	mu  sync.Mutex
	f   vfs.File
	cur identity
}

// readIdentity opens the file; ok is false when there is none.
func readIdentity(fs vfs.FS, dir string, l *logfs.Latch) (f *identityFile, ok bool, err error) {
	name := fs.PathJoin(dir, identityName)
	if _, err := fs.Stat(name); err != nil {
		if errors.Is(err, os.ErrNotExist) {
			return nil, false, nil
		}
		return nil, false, fmt.Errorf("engine: %s: %w", name, err)
	}
	file, err := fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, false, fmt.Errorf("engine: open %s: %w", name, err)
	}
	f = &identityFile{f: file, latch: l}
	if err := f.load(name); err != nil {
		return nil, false, errors.Join(err, file.Close())
	}
	return f, true, nil
}

// NodeIn returns the id of the node whose data directory is dir. It changes nothing, so the node may be running.
func NodeIn(dir string) (object.NodeID, error) {
	name := vfs.Default.PathJoin(dir, identityName)
	file, err := vfs.Default.Open(name)
	if err != nil {
		return 0, fmt.Errorf("engine: open %s: %w", name, err)
	}
	f := identityFile{f: file}
	err = errors.Join(f.load(name), f.close())
	return f.cur.Node, err
}

func (f *identityFile) load(name string) error {
	good, blank := 0, true
	for slot := range 2 {
		b := make([]byte, slotLen)
		if _, err := f.f.ReadAt(b, int64(slot)*slotStride); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("engine: read %s: %w", name, err)
		}
		blank = blank && len(bytes.TrimLeft(b, "\x00")) == 0
		id, format, err := parseIdentity(b)
		if format > upgrade.Latest {
			return &damage.NewerFormatError{Path: name, Found: format, Known: upgrade.Latest}
		}
		if err != nil {
			continue
		}
		good++
		if id.Seq >= f.cur.Seq {
			f.cur, f.format = id, format
		}
	}
	if blank {
		return &damage.CorruptError{File: name, Offset: -1, Err: errBlank}
	}
	if good == 0 {
		return &damage.CorruptError{File: name, Offset: -1, Err: errors.New("no slot of the identity can be read")}
	}
	f.damaged = good == 1
	return nil
}

// createIdentity writes both slots of a new file and makes its name durable.
func createIdentity(fs vfs.FS, dir string, id identity, l *logfs.Latch) (*identityFile, error) {
	name := fs.PathJoin(dir, identityName)
	file, err := fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fmt.Errorf("engine: create %s: %w", name, err)
	}
	_ = restrict(fs, name) // before it holds the secret. Open logs a mode that cannot be changed
	f := &identityFile{f: file, latch: l, cur: id, format: upgrade.Latest}
	for range 2 {
		if err := f.update(func(*identity) {}); err != nil {
			return nil, errors.Join(err, file.Close())
		}
	}
	if err := disk.SyncDirIn(fs.OpenDir, dir); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return f, nil
}

// update changes the identity durably. A failure stops the store.
func (f *identityFile) update(change func(*identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.updateLocked(change)
}

// raiseCeiling makes a ceiling of at least h durable. All operations of the node may wait for it, so it shares the sync of an update that is
// ahead of it in the queue.
func (f *identityFile) raiseCeiling(h object.HLC) error {
	f.wanted.Store(uint64(h))
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cur.Ceiling >= h {
		return nil
	}
	return f.updateLocked(func(id *identity) { id.Ceiling = max(id.Ceiling, h) })
}

func (f *identityFile) updateLocked(change func(*identity)) error {
	if err := f.latch.Err(); err != nil {
		return err
	}
	next := f.cur
	next.Ceiling = max(next.Ceiling, object.HLC(f.wanted.Swap(0)))
	change(&next)
	next.Seq++
	b := next.appendTo(make([]byte, 0, slotLen))
	if _, err := f.f.WriteAt(b, int64(next.Seq%2)*slotStride); err != nil {
		return f.latch.Fail("write identity", err)
	}
	if err := f.f.SyncData(); err != nil {
		return f.latch.Fail("sync identity", err)
	}
	f.cur = next
	return nil
}

func (f *identityFile) get() identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cur
}

func (f *identityFile) close() error { return f.f.Close() }

func bootHash(id string) uint64 {
	if id == "" {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(id))
	return h.Sum64() | 1
}

// Identity returns the node's id, the incarnation of this start, and the cluster's hash secret.
func (s *Store) Identity() (object.NodeID, object.Incarnation, object.Secret) {
	return s.start.Node, s.start.Incarnation, s.start.Secret
}

// Ceiling returns the clock ceiling as read at Open: above every stamp that this node ever issued.
func (s *Store) Ceiling() object.HLC { return s.start.Ceiling }

// RaiseCeiling makes h the ceiling, durable when it returns. A lower ceiling than the present one changes nothing.
func (s *Store) RaiseCeiling(h object.HLC) error {
	if err := s.refuse(); err != nil {
		return err
	}
	s.ceilingStall.beginRaise()
	defer s.ceilingStall.raise.End()
	return s.id.raiseCeiling(h)
}

// WasClean reports whether the last Close finished, so that saved state derived from the rows is still valid.
func (s *Store) WasClean() bool { return s.wasClean }

// ErrHasRows is why a directory keeps its secret: the order of its rows depends on it.
var ErrHasRows = errors.New("engine: the directory holds rows")

// SetSecret replaces the secret of a directory without rows by that of the cluster which admits the node. It is durable on
// return. REQUIRES: no other calls are under way.
func (s *Store) SetSecret(secret object.Secret) error {
	if err := s.refuse(); err != nil {
		return err
	}
	if s.start.Secret == secret {
		return nil
	}
	rows, err := s.HasRows()
	if err != nil {
		return err
	}
	if rows {
		return ErrHasRows
	}
	if err := s.id.update(func(id *identity) { id.Secret = secret }); err != nil {
		return err
	}
	s.start.Secret = secret
	return nil
}

// HasRows reports whether the directory holds rows or hints. An unreachable table counts as rows.
func (s *Store) HasRows() (some bool, err error) {
	for _, space := range []byte{object.SpaceData, object.SpaceHint} {
		err := s.Scan([]byte{space}, []byte{space + 1}, func(_, _ []byte) bool {
			some = true
			return false
		})
		if errors.Is(err, ErrUnreachable) {
			return true, nil
		}
		if err != nil || some {
			return some, err
		}
	}
	return false, nil
}
