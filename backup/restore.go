package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/internal/disk"
)

// Restoring is a data directory that is being made of a backup.
type Restoring struct {
	From string // the backup
	Dir  string // the data directory: empty, or missing
	To   founding.Restore
	// Download, unless nil, first puts the backup into From. It passes each file to the Overflow. The caller deletes From.
	Download func(dir string, o *Overflow) error
	// Tier is the storage tier that the node will run with; it may be nil. A Standby uses the tier of its node instead.
	Tier *tier.Options
	// Forget names saved state that is not valid any more.
	Forget []string
	// States is saved state that the restored node starts with, by name.
	States map[string][]byte
	// Check may refuse the restored store; it may be nil.
	Check func(*engine.Store) error
	// CheckRing may refuse the restored ring, or return warnings; it may be nil. It is not called for a backup without a ring.
	CheckRing func(*engine.Store, *founding.Document) (warnings []string, err error)
	// Later has the records that have followed the catalog of the backup; it may be nil.
	Later *catalog.Snapshot
	// Adopt completes the catalog of the restored store, and returns more warnings; it may be nil. It gets Later.
	Adopt func(s *engine.Store, later *catalog.Snapshot) (warnings []string, err error)
	// Progress is told how many bytes of all are in place.
	Progress func(done, all int64)
}

// Restored is a node that can be started.
type Restored struct {
	Node     object.NodeID
	Ring     *founding.Document // nil: it will make one of its own
	Manifest *Manifest
	Renamed  bool     // the ring has another name than in the backup, and does not dial the old addresses
	Warnings []string // of Restoring.Adopt and CheckRing

	ids map[object.NodeID]object.NodeID // the new ids of the members
}

// Restore makes the data directory. A node refuses the rows that an interrupted Restore has left. So does the next Restore, unless both
// have a tier.
func (r *Restoring) Restore(ctx context.Context) (out *Restored, err error) {
	if r.Download == nil {
		_, err = Read(r.From)
	}
	if err := cmp.Or(err, r.CheckEmpty()); err != nil {
		return nil, err
	}
	if r.Tier == nil {
		return r.restoreBeside(ctx, nil)
	}
	err = offlineTier{r.Dir, r.Tier}.restore(ctx,
		func(t *tier.Tier) (err error) { out, err = r.gather(ctx, newOverflow(t)); return err },
		func() error { return r.adopt(out, engine.Options{Tier: r.Tier}) })
	return out, err
}

// restoreBeside makes a store that shares the tier of a running store. t may be nil.
func (r *Restoring) restoreBeside(ctx context.Context, t *tier.Tier) (*Restored, error) {
	out, err := r.gather(ctx, newOverflow(t))
	if err != nil {
		return nil, err
	}
	var o engine.Options
	if t != nil {
		o.FS = t.FS()
	}
	return out, r.adopt(out, o)
}

// gather chooses the node's id and ring, and puts the files in place.
func (r *Restoring) gather(ctx context.Context, overflow *Overflow) (*Restored, error) {
	if r.Download != nil {
		if err := r.Download(r.From, overflow); err != nil {
			return nil, err
		}
		if err := r.CheckEmpty(); err != nil { // a node may have started there meanwhile
			return nil, err
		}
	}
	m, err := Read(r.From)
	if err != nil {
		return nil, err
	}
	was, err := m.Document()
	if err != nil {
		return nil, err
	}
	out := &Restored{Manifest: m}
	if was != nil {
		if out.Ring, out.ids, err = founding.Restored(was, r.To); errors.Is(err, founding.ErrMoving) {
			return nil, unusable("the backup %s cannot be restored: %v when it was made. Use another one", r.From, err)
		} else if err != nil {
			return nil, err
		}
		out.Renamed = out.Ring.Name != was.Name && r.To.Site == nil
	}
	if out.Node = out.ids[m.Node]; out.Node == 0 {
		out.Node = newID()
	}
	if out.Ring != nil && out.Ring.Holds(out.Node) == nil {
		return nil, unusable("the backup %s is of a node that was no member of its ring any more: restore those that were", r.From)
	}
	if err := r.fetch(ctx, m, overflow); err != nil {
		return nil, errors.Join(err, os.RemoveAll(engine.RowsPath(r.Dir)))
	}
	return out, nil
}

func (r *Restoring) adopt(out *Restored, o engine.Options) error {
	o.RowCacheBytes, o.BlockCacheBytes, o.DiskReserve = -1, 8<<20, -1
	m := out.Manifest
	a := engine.Adoption{Node: out.Node, Secret: m.Secret, Ceiling: m.Ceiling, Change: func(s *engine.Store) error { return r.change(s, out) }}
	return engine.Adopt(r.Dir, a, o)
}

// change replaces what the store says of itself and of the ring.
func (r *Restoring) change(s *engine.Store, out *Restored) error {
	if r.Check != nil {
		if err := r.Check(s); err != nil {
			return err
		}
	}
	for _, name := range r.Forget {
		if err := s.SaveState(name, nil); err != nil {
			return err
		}
	}
	if err := errors.Join(r.SaveStates(s), dropRegisters(s)); err != nil {
		return err
	}
	for old, id := range out.ids {
		if err := moveHints(s, old, id); err != nil {
			return err
		}
	}
	if r.Adopt != nil {
		warnings, err := r.Adopt(s, r.Later)
		if err != nil {
			return err
		}
		out.Warnings = warnings
	}
	if out.Ring == nil {
		return nil
	}
	if r.CheckRing != nil {
		warnings, err := r.CheckRing(s, out.Ring)
		if err != nil {
			return err
		}
		out.Warnings = append(out.Warnings, warnings...)
	}
	return member.Restore(s, out.Ring, out.Node, out.Renamed)
}

// SaveStates saves States in a restored store.
func (r *Restoring) SaveStates(s *engine.Store) (err error) {
	for name, state := range r.States {
		err = errors.Join(err, s.SaveState(name, state))
	}
	return err
}

// dropRegisters deletes the promises and entries of all partitions. The nodes were copied at different times, so their votes do not fit together.
func dropRegisters(s *engine.Store) error {
	span := register.Span()
	c, err := s.DropRange(span.Lo, span.Hi, nil)
	if err != nil {
		return fmt.Errorf("drop the registers: %w", err)
	}
	return c.Wait()
}

// hintBatch is how many bytes of hints are moved at once.
const hintBatch = 1 << 20

// moveHints gives the hints for a member to the node that it has become: they may be the only copies of writes that were acknowledged.
func moveHints(s *engine.Store, old, id object.NodeID) error {
	lo, hi := object.AppendHintPrefix(nil, old), object.AppendHintPrefix(nil, old+1)
	for {
		var batch []object.Write
		size := 0
		err := s.Scan(lo, hi, func(key, row []byte) bool {
			to := append(object.AppendHintPrefix(nil, id), key[object.HintPrefixLen:]...)
			batch = append(batch, object.Write{Key: to, Row: append([]byte(nil), row...)}, object.Write{Key: append([]byte(nil), key...)})
			size += 2*len(key) + len(row)
			return size < hintBatch
		})
		if err != nil || len(batch) == 0 {
			return err
		}
		c, err := s.Apply(batch)
		if err != nil {
			return err
		}
		if err := c.Wait(); err != nil {
			return err
		}
	}
}

// CheckEmpty refuses a data directory that holds anything.
func (r *Restoring) CheckEmpty() error {
	entries, err := os.ReadDir(r.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var found []string
	offline := offlineTier{r.Dir, r.Tier}
	for _, e := range entries {
		if n := e.Name(); n != engine.BackupsDir && n != "lost+found" && !offline.leftBehind(n) {
			found = append(found, n)
		}
	}
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("data directory %s is not empty, it holds %s: a backup is restored into an empty or a new one. If the data there is not "+
		"needed, or is what an interrupted restore has left, remove it first", r.Dir, strings.Join(found[:min(3, len(found))], ", "))
}

// fetch puts the rows of the backup into the data directory, and checks every byte. Tables, which no store changes, are hard links if they
// can be.
func (r *Restoring) fetch(ctx context.Context, m *Manifest, overflow *Overflow) error {
	to := engine.RowsPath(r.Dir)
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	p := fileReader{ctx: ctx, all: m.Bytes(), tell: r.Progress}
	err := m.check(r.From, func(from string, f *File) (string, error) {
		name := filepath.Join(to, f.Name)
		if r.Download != nil && overflow != nil {
			return p.placeDownloaded(from, name)
		}
		sum, err := p.place(from, name) // a stub of another store does not match the checksum
		if err == nil && sum == f.SHA256 {
			err = overflow.Arrived(ctx, m, name)
		}
		return sum, err
	})
	return errors.Join(err, disk.SyncDir(to), disk.SyncDir(r.Dir))
}

// placeDownloaded is like place, for a file that the download may have replaced by a stub.
func (p *fileReader) placeDownloaded(from, to string) (string, error) {
	table, is, err := describeStub(from)
	if err != nil || !is {
		return p.place(from, to)
	}
	return table.SHA256, errors.Join(vfs.LinkOrCopy(vfs.Default, from, to), p.advance(table.Bytes))
}

// place links or copies a file, and returns its checksum.
func (p *fileReader) place(from, to string) (string, error) {
	if strings.HasSuffix(from, ".sst") && os.Link(from, to) == nil {
		return p.sum(from, nil)
	}
	f, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return "", err
	}
	sum, err := p.sum(from, f)
	return sum, errors.Join(err, f.Sync(), f.Close())
}

func newID() object.NodeID {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return object.NodeID(max(binary.BigEndian.Uint64(b[:]), 1))
}
