package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

var small = engine.Options{RowCacheBytes: -1, BlockCacheBytes: 1 << 20, MemTableBytes: 1 << 20, DiskReserve: -1}

func open(t *testing.T, dir string) *engine.Store {
	t.Helper()
	s, err := engine.Open(dir, small)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func put(t *testing.T, s *engine.Store, ws ...object.Write) {
	t.Helper()
	c, err := s.Apply(ws)
	if err == nil {
		err = c.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// hint returns a hint for a node: a key, and a row as package object encodes it.
func hint(to object.NodeID, name string) object.Write {
	row := object.KeyRow{Tombstone: object.Stamp{HLC: 7, Node: 1, Inc: 1}}
	ref := object.KeyRef{Name: []byte(name)}
	return object.Write{Key: object.AppendRowKey(object.AppendHintPrefix(nil, to), object.Secret{}, 3, ref, nil), Row: row.AppendRow(nil)}
}

// ringOf makes a ring of a store's node and two others, with what a voter has promised.
func ringOf(t *testing.T, s *engine.Store, others ...ring.NodeID) *founding.Document {
	t.Helper()
	id, _, _ := s.Identity()
	var members []ring.Member
	for _, id := range append(others, ring.NodeID(id)) {
		members = append(members, ring.Member{Node: ring.Node{ID: id, Weight: 1}, Client: "h:1", Gossip: "h:3"})
	}
	d, err := founding.Found(founding.Charter{Name: "rondo", Founders: []string{"a:1"}, Replicas: 3, Slots: 1024}, members)
	if err != nil {
		t.Fatal(err)
	}
	d.Phase, d.Register = founding.Formed, []byte("a promise")
	b, err := d.EncodeStored()
	if err == nil {
		err = s.SaveState("ring", b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func none(int64, int64) {}

// What a restored node must not repeat is gone, and what was acknowledged is there, hints too.
func TestRestoredNode(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	was := ringOf(t, s, 11, 12)
	put(t, s, hint(11, "a"), hint(11, "b"), hint(12, "c"))
	for _, name := range []string{"kept", "forgotten"} {
		if err := s.SaveState(name, []byte(name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.RaiseCeiling(object.HLCOf(9000)); err != nil {
		t.Fatal(err)
	}
	asked := false
	take := Taking{Name: "one", Dir: dir, Progress: none}
	registers := register.Span()
	put(t, s, object.Write{Key: append(registers.Lo, 0, 0), Row: []byte("a promise")})
	take.Settle = func(context.Context) error { return s.SaveState("settled", []byte("settled")) }
	if _, err := take.Take(t.Context(), s, func(d *founding.Document) { asked = d.Hash() == was.Hash() }); err != nil || !asked {
		t.Fatal(err)
	}
	self, inc, secret := s.Identity()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	to := filepath.Join(t.TempDir(), "new")
	restore := Restoring{From: Where(dir, "one"), Dir: to, To: founding.Restore{Word: "w"}, Forget: []string{"forgotten"}, Progress: none}
	out, err := restore.Restore(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r := open(t, to)
	defer func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}()
	if settled, err := r.LoadState("settled"); err != nil || len(settled) == 0 {
		t.Errorf("the copy lacks what Settle has stored: %v", err)
	}
	if err := r.Scan(registers.Lo, registers.Hi, func(key, _ []byte) bool {
		t.Errorf("a row of a register is left: %q", key)
		return true
	}); err != nil {
		t.Error(err)
	}
	id, again, same := r.Identity()
	if id == self || id != out.Node || again <= inc || same != secret || r.Ceiling() < object.HLCOf(9000) || r.WasClean() {
		t.Errorf("node %d, incarnation %d, ceiling %d, clean %v", id, again, r.Ceiling(), r.WasClean())
	}
	d, err := member.RingOf(r)
	if err != nil || d.Register != nil || d.Holds(id) == nil || d.Holds(id).Gossip != "" || d.Hash() != out.Ring.Hash() {
		t.Fatalf("ring %+v: %v", d, err)
	}
	for name, want := range map[string]string{"kept": "kept", "forgotten": ""} {
		if v, err := r.LoadState(name); err != nil || string(v) != want {
			t.Errorf("state %s is %q: %v", name, v, err)
		}
	}
	_, became, err := founding.Restored(was, founding.Restore{Word: "w"})
	if err != nil {
		t.Fatal(err)
	}
	var got, want [][]byte
	for _, w := range []object.Write{hint(became[11], "a"), hint(became[11], "b"), hint(became[12], "c")} {
		want = append(want, w.Key)
	}
	slices.SortFunc(want, slices.Compare)
	if err := r.Scan([]byte{object.SpaceHint}, []byte{object.SpaceHint + 1}, func(key, _ []byte) bool {
		got = append(got, slices.Clone(key))
		return true
	}); err != nil || !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("hints %x, want %x: %v", got, want, err)
	}
}

// A node that stops gives up its backup, and leaves nothing that looks like one.
func TestBackupsAndRestoresStayInTheOpenDirectory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems refuse the work instead")
	}
	dir, o := filepath.Join(t.TempDir(), "data"), small
	o.SyncInterval = time.Hour // the store does not notice the change
	s, err := engine.Open(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := errors.Join(os.Rename(dir, dir+".old"), os.MkdirAll(Staging(dir), 0o700)); err != nil {
		t.Fatal(err)
	}
	take := func(taking Taking) error {
		taking.Name, taking.Dir, taking.Progress = "one", dir, none
		_, err := taking.Take(t.Context(), s, func(*founding.Document) {})
		return err
	}
	standby := Standby{Dir: dir, Pinned: engine.DirOf(s)}
	fill := func(building string) error { return os.WriteFile(filepath.Join(building, "file"), nil, 0o600) }
	if err := errors.Join(take(Taking{}), take(Taking{Staged: true}), standby.Build(fill), standby.Choose(), standby.Tidy()); err != nil {
		t.Fatal(err)
	}
	if err := Check(t.Context(), Where(dir+".old", "one"), none); err != nil {
		t.Error(err)
	}
	if found, _ := filepath.Glob(filepath.Join(dir, "*", "*")); len(found) != 1 || found[0] != Staging(dir) {
		t.Errorf("the other directory has %q", found)
	}
	if err := take(Taking{}); err == nil || !strings.Contains(err.Error(), " in "+filepath.Join(dir, engine.BackupsDir)+":") {
		t.Errorf("the error does not name the operator's path: %v", err)
	}
}

func TestTakeIsGivenUp(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	ctx, cancel := context.WithCancel(t.Context())
	take := Taking{Name: "one", Dir: dir, Rate: 1, Progress: func(int64, int64) { cancel() }}
	if _, err := take.Take(ctx, s, func(*founding.Document) {}); !errors.Is(err, context.Canceled) {
		t.Errorf("given up: %v", err)
	}
	if left, err := os.ReadDir(filepath.Join(dir, engine.BackupsDir)); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	// What a killed node has left is no backup, and in nobody's way.
	if err := os.MkdirAll(filepath.Join(Where(dir, "one"), rowsName), 0o700); err != nil {
		t.Fatal(err)
	}
	take = Taking{Name: "one", Dir: dir, Progress: none}
	if _, err := take.Take(t.Context(), s, func(*founding.Document) {}); err != nil {
		t.Error(err)
	}
	if _, err := take.Take(t.Context(), s, func(*founding.Document) {}); err == nil {
		t.Error("a backup was replaced")
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
