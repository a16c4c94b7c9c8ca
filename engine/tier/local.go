package tier

import (
	"errors"
	"io"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// DirName is the directory, inside the data directory, that has the claim and the cache.
const DirName = "tier"

// draftSuffix marks a file that will replace the file of the shorter name.
const draftSuffix = ".draft"

// Site is a data directory. The caller holds its lock.
type Site struct {
	FS        vfs.FS
	Dir, Rows string // Rows is Pebble's directory, which need not exist yet
	Node      uint64
	BootID    string // names this run of the kernel; may be empty
}

func (s Site) path(name string) string { return s.FS.PathJoin(s.Dir, DirName, name) }

// stubs returns the stubs of the store by their paths, and removes the drafts that a crash has left.
func (s Site) stubs() (map[string]Stub, error) {
	stubs := map[string]Stub{}
	names, err := s.FS.List(s.Rows)
	if err != nil {
		return stubs, unlessGone(err)
	}
	for _, base := range names {
		name := s.FS.PathJoin(s.Rows, base)
		stub, is, err := ReadStub(s.FS, name)
		if strings.HasSuffix(name, draftSuffix) {
			err = s.FS.Remove(name)
		}
		if err != nil {
			return nil, err
		}
		if is {
			stubs[name] = stub
		}
	}
	return stubs, nil
}

// maxDepth ends a loop of symbolic links. Copies of the store lie at most four directories deep.
const maxDepth = 8

// eachCopiedStub calls found for the stubs at or below a path, except those of the store itself.
func (s Site) eachCopiedStub(name string, depth int, found func(name string, stub Stub)) error {
	stub, is, err := ReadStub(s.FS, name)
	if is {
		found(name, stub)
	}
	if isTable(name) && err == nil || name == s.Rows || depth > maxDepth || s.FS.PathBase(name) == "lost+found" {
		return nil
	}
	info, statErr := s.FS.Stat(name)
	if statErr != nil || !info.IsDir() {
		return unlessGone(errors.Join(err, statErr))
	}
	names, err := s.FS.List(name)
	for i := 0; i < len(names) && err == nil; i++ {
		err = s.eachCopiedStub(s.FS.PathJoin(name, names[i]), depth+1, found)
	}
	return unlessGone(err)
}

func unlessGone(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// writeDraft writes and syncs the draft of a file. After an error nothing is left.
func writeDraft(fs vfs.FS, name string, content io.Reader) error {
	f, err := fs.Create(name+draftSuffix, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		_ = fs.Remove(name + draftSuffix) // or the next start does
	}
	return err
}
