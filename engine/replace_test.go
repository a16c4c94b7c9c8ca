package engine

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
)

var errNoMoreRenames = errors.New("the process ends here")

// limitedRenames fails all renames after the first few.
type limitedRenames struct {
	vfs.FS
	left int
}

func (f *limitedRenames) Rename(from, to string) error {
	if f.left--; f.left < 0 {
		return errNoMoreRenames
	}
	return f.FS.Rename(from, to)
}

// labelledStore makes a closed store whose saved state "label" is its directory.
func labelledStore(t *testing.T, dir string) object.NodeID {
	t.Helper()
	s, err := Open(dir, small(Options{}))
	if err != nil {
		t.Fatal(err)
	}
	id, _, _ := s.Identity()
	if err := errors.Join(s.SaveState("label", []byte(dir)), s.Close()); err != nil {
		t.Fatal(err)
	}
	return id
}

func wantLabelledStore(t *testing.T, dir, label string, id object.NodeID) {
	t.Helper()
	s := mustOpen(t, dir, small(Options{}))
	defer func() { _ = s.Close() }() // it was only read
	got, err := s.LoadState("label")
	if node, _, _ := s.Identity(); err != nil || string(got) != label || node != id {
		t.Errorf("%s has the rows of %s and the id %d, want %s and %d: %v", dir, got, node, label, id, err)
	}
}

// A replacement that is interrupted at any step is completed by the next, and loses neither store.
func TestReplacementResumes(t *testing.T) {
	t.Parallel()
	for renames, interrupted := 0, true; interrupted; renames++ {
		dir := t.TempDir()
		r := Replacement{Dir: dir, With: filepath.Join(dir, BackupsDir, "new"), Aside: filepath.Join(dir, BackupsDir, "old")}
		oldID := labelledStore(t, r.Dir)
		newID := labelledStore(t, r.With)
		first := r
		first.FS = &limitedRenames{vfs.Default, renames}
		err := first.Run()
		if interrupted = errors.Is(err, errNoMoreRenames); !interrupted && (err != nil || renames < 4) {
			t.Fatalf("with %d renames: %v", renames, err)
		}
		if err := errors.Join(r.Run(), r.Run()); err != nil {
			t.Fatalf("after %d renames: %v", renames, err)
		}
		wantLabelledStore(t, r.Dir, r.With, newID)
		wantLabelledStore(t, r.Aside, r.Dir, oldID)
	}
}

func TestReplacementRefusesAnOpenStore(t *testing.T) {
	r := Replacement{Dir: t.TempDir(), With: t.TempDir(), Aside: t.TempDir()}
	labelledStore(t, r.With)
	s := mustOpen(t, r.Dir, small(Options{}))
	defer func() { _ = s.Close() }() // only its lock matters
	if err := r.Run(); !errors.Is(err, ErrLocked) {
		t.Errorf("got %v, want %v", err, ErrLocked)
	}
}
