package engine

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/disk"
)

// swaps put the store in other where the open store was. The open store's path is link, which leads to dir.
func swaps() map[string]func(link, dir, other string) error {
	swap := func(old, other string) error { return errors.Join(os.Rename(old, old+".old"), os.Rename(other, old)) }
	return map[string]func(link, dir, other string) error{
		"directory": func(_, dir, other string) error { return swap(dir, other) },
		"link":      func(link, _, other string) error { return errors.Join(os.Remove(link), os.Symlink(other, link)) },
		"rows":      func(_, dir, other string) error { return swap(RowsPath(dir), RowsPath(other)) },
	}
}

// twoStores opens a store through a symbolic link, beside a closed store.
func twoStores(t *testing.T, o Options) (s *Store, link, dir, other string) {
	t.Helper()
	top := t.TempDir()
	link, dir, other = filepath.Join(top, "link"), filepath.Join(top, "dir"), filepath.Join(top, "other")
	labelledStore(t, other)
	noError(t, errors.Join(os.Mkdir(dir, 0o700), os.Symlink(dir, link)))
	s, err := Open(link, o)
	noError(t, err)
	return s, link, dir, other
}

func contentsOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	noError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(filepath.Join(dir, name)) // a directory has none
		all[name] = string(content)
		return err
	}))
	return all
}

func TestStoreLeavesAnotherDirectoryAlone(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems refuse the work instead")
	}
	for name, swap := range swaps() {
		t.Run(name, func(t *testing.T) {
			o := small(Options{})
			o.SyncInterval = time.Hour // the store does not notice the change
			s, link, dir, other := twoStores(t, o)
			before := contentsOf(t, RowsPath(other))
			noError(t, swap(link, dir, other))
			for n := range 5 {
				put(t, s, n, "row")
				if !s.flushAll() {
					t.Fatal("no flush")
				}
			}
			_, err := s.Copy(filepath.Join(link, BackupsDir, "copy"))
			noError(t, errors.Join(err, s.Close()))
			if !maps.Equal(before, contentsOf(t, RowsPath(link))) {
				t.Error("the other store has changed")
			}
			if _, err := os.Stat(filepath.Join(link, BackupsDir)); (err == nil) != (name == "rows") {
				t.Errorf("the copy is in the wrong directory: %v", err)
			}
		})
	}
}

func TestStoreStopsWhenItsPathChanges(t *testing.T) {
	changes := swaps()
	changes["renamed"] = func(_, dir, _ string) error { return os.Rename(dir, dir+".old") }
	changes["lock deleted"] = func(_, dir, _ string) error { return os.Remove(filepath.Join(dir, lockName)) }
	changes["lock of the rows deleted"] = func(_, dir, _ string) error { return os.Remove(filepath.Join(RowsPath(dir), lockName)) }
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			o, fatal := small(Options{}), make(chan error, 1)
			o.SyncInterval, o.OnFatal = 10*time.Millisecond, func(err error) { fatal <- err }
			s, link, dir, other := twoStores(t, o)
			put(t, s, 1, "row")
			noError(t, change(link, dir, other))
			select {
			case err := <-fatal:
				if !errors.As(err, new(*disk.MovedError)) || !strings.Contains(err.Error(), link) {
					t.Errorf("the reason is %v", err)
				}
			case <-time.After(time.Minute):
				t.Fatal("the store goes on")
			}
			_, err := s.Apply([]object.Write{{Key: rowKey("late")}})
			if !errors.Is(err, ErrFatal) || !errors.Is(s.Close(), ErrFatal) {
				t.Errorf("a write gets %v", err)
			}
		})
	}
}

// Operators link backups or rows to another disk.
func TestLinksMayLeadOutOfTheDirectory(t *testing.T) {
	dir, disk := t.TempDir(), t.TempDir()
	labelledStore(t, dir)
	noError(t, errors.Join(os.Rename(RowsPath(dir), RowsPath(disk)), os.Symlink(RowsPath(disk), RowsPath(dir)), os.Symlink(disk, filepath.Join(dir, BackupsDir))))
	s := mustOpen(t, dir, small(Options{}))
	_, err := s.Copy(filepath.Join(dir, BackupsDir, "copy"))
	noError(t, errors.Join(err, DirOf(s).Check(), s.Close()))
	_, err = os.Stat(filepath.Join(disk, "copy"))
	noError(t, err)
}
