package backup

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/statefile"
)

// Restoring is a data directory that is being made of a backup.
type Restoring struct {
	From string // the backup
	Dir  string // the data directory: empty, or missing
	To   founding.Restore
	// Forget names saved state that is not valid any more.
	Forget []string
	// Check may refuse the restored store; it may be nil.
	Check func(*engine.Store) error
	// Progress is told how many bytes of all are in place.
	Progress func(done, all int64)
}

// Restored is a node that can be started.
type Restored struct {
	Node     object.NodeID
	Ring     *founding.Document // nil: it will make one of its own
	Manifest *Manifest
	Renamed  bool // the ring has another name than in the backup, and does not dial the old addresses
}

// Restore makes the data directory. A directory that an interrupted Restore left behind is refused by the next one, and by a node.
func (r *Restoring) Restore(ctx context.Context) (*Restored, error) {
	m, err := Read(r.From)
	if err != nil {
		return nil, err
	}
	was, err := m.Document()
	if err != nil {
		return nil, err
	}
	if err := r.CheckEmpty(); err != nil {
		return nil, err
	}
	out := &Restored{Manifest: m}
	ids := map[object.NodeID]object.NodeID{}
	if was != nil {
		if out.Ring, ids, err = founding.Restored(was, r.To); errors.Is(err, founding.ErrMoving) {
			return nil, unusable("the backup %s cannot be restored: %v when it was made. Use another one", r.From, err)
		} else if err != nil {
			return nil, err
		}
		out.Renamed = out.Ring.Name != was.Name && r.To.Site == nil
	}
	if out.Node = ids[m.Node]; out.Node == 0 {
		out.Node = newID()
	}
	if out.Ring != nil && out.Ring.Holds(out.Node) == nil {
		return nil, unusable("the backup %s is of a node that was no member of its ring any more: restore those that were", r.From)
	}
	if err := r.fetch(ctx, m); err != nil {
		return nil, errors.Join(err, os.RemoveAll(engine.RowsPath(r.Dir)))
	}
	a := engine.Adoption{Node: out.Node, Secret: m.Secret, Ceiling: m.Ceiling, Change: func(s *engine.Store) error { return r.change(s, out, ids) }}
	return out, engine.Adopt(r.Dir, a, engine.Options{RowCacheBytes: -1, BlockCacheBytes: 8 << 20, DiskReserve: -1})
}

// change replaces what the store says of itself and of the ring.
func (r *Restoring) change(s *engine.Store, out *Restored, ids map[object.NodeID]object.NodeID) error {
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
	if err := dropRegisters(s); err != nil {
		return err
	}
	for old, id := range ids {
		if err := moveHints(s, old, id); err != nil {
			return err
		}
	}
	if out.Ring == nil {
		return nil
	}
	return member.Restore(s, out.Ring, out.Node, out.Renamed)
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
	for _, e := range entries {
		if n := e.Name(); n != engine.BackupsDir && n != "lost+found" {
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
func (r *Restoring) fetch(ctx context.Context, m *Manifest) error {
	to := engine.RowsPath(r.Dir)
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	p := pace{ctx: ctx, all: m.Bytes(), tell: r.Progress}
	err := m.check(r.From, func(name string) (string, error) { return p.place(name, filepath.Join(to, filepath.Base(name))) })
	return errors.Join(err, statefile.SyncDir(to), statefile.SyncDir(r.Dir))
}

// place links or copies a file, and returns its checksum.
func (p *pace) place(from, to string) (string, error) {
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
