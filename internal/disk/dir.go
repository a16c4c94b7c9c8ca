package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"syscall"
)

// A Dir keeps file operations inside an open directory, wherever its path leads later.
//
// A mount, a rename or a changed symbolic link gives a path another meaning. A Dir therefore replaces the path by an anchor: Linux's name
// for the open directory, /proc/self/fd/N. Unlike an os.Root, an anchor works with every library that takes paths, and follows symbolic
// links from the directory to other disks.
//
// Without /proc, as on macOS, a Dir uses the path, and checks before each operation that it still leads to the directory.

// Dir is an open directory. It is safe for concurrent use. A nil Dir pins nothing, so Do passes every name on unchanged.
type Dir struct {
	name    string // as given to Open, cleaned
	self    entry
	handle  *os.File
	anchor  string         // empty: the system has none
	mention *regexp.Regexp // finds the anchor in a message

	inner   atomic.Pointer[Dir]
	watched atomic.Pointer[entry]
}

// entry is a path, and the file that it must lead to.
type entry struct {
	path string // absolute, since the process may change its working directory
	info fs.FileInfo
}

// MovedError reports that a path no longer leads to the file that was opened by that path.
type MovedError struct {
	Path    string
	Missing bool // the path leads nowhere
}

func (e *MovedError) Error() string {
	if e.Missing {
		return e.Path + " was deleted, renamed or unmounted"
	}
	return e.Path + " was replaced, or a disk was mounted over it"
}

func (e *entry) check() error {
	now, err := os.Stat(e.path)
	switch {
	case err == nil && !os.SameFile(now, e.info):
		return &MovedError{Path: e.path}
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ESTALE):
		return &MovedError{Path: e.path, Missing: true}
	}
	return nil // other errors do not say where the path leads
}

// OpenDir opens an existing directory.
func OpenDir(name string) (*Dir, error) {
	path, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	return open(name, path, filepath.Clean(name))
}

func open(name, path, through string) (*Dir, error) {
	handle, err := os.Open(through)
	if err != nil {
		return nil, err
	}
	info, err := handle.Stat()
	if err != nil {
		return nil, errors.Join(err, handle.Close())
	}
	d := &Dir{name: filepath.Clean(name), self: entry{path, info}, handle: handle}
	anchor := fmt.Sprintf("/proc/self/fd/%d", handle.Fd())
	if seen, err := os.Stat(anchor + "/."); err == nil && os.SameFile(seen, info) {
		d.anchor, d.mention = anchor, regexp.MustCompile(anchor+`\b`)
	}
	return d, nil
}

// Include pins one subdirectory too, and returns it. Closing d closes the subdirectory.
func (d *Dir) Include(base string) (inner *Dir, err error) {
	if d == nil {
		return nil, nil
	}
	name := filepath.Join(d.name, base)
	err = d.Do(name, func(through string) error {
		inner, err = open(name, filepath.Join(d.self.path, base), through)
		return err
	})
	d.inner.Store(inner)
	return inner, err
}

// Watch adds one file of the directory to Check. REQUIRES: the file stays open, so that no other file can get its inode.
func (d *Dir) Watch(base string) error {
	if d == nil {
		return nil
	}
	return d.Do(filepath.Join(d.name, base), func(through string) error {
		info, err := os.Stat(through)
		if err == nil {
			d.watched.Store(&entry{filepath.Join(d.self.path, base), info})
		}
		return err
	})
}

// Check returns a *MovedError if the path of the directory, its watched file or its included subdirectory leads elsewhere or nowhere.
func (d *Dir) Check() error {
	if d == nil {
		return nil
	}
	err := d.self.check()
	if file := d.watched.Load(); err == nil && file != nil {
		err = file.check()
	}
	if err != nil {
		return err
	}
	return d.inner.Load().Check()
}

// Do calls op with a name that reaches the file through the open directory. That name is valid until op returns. A name outside the
// directory stays as it is. Do passes the error of op through Explain, and fails with fs.ErrClosed after Close.
func (d *Dir) Do(name string, op func(name string) error) error {
	rest, inside := d.cut(name)
	if !inside {
		return op(name)
	}
	inner := d.inner.Load()
	if _, inside := inner.cut(name); inside {
		return inner.Do(name, op)
	}
	var err error
	held, closed := d.handle.SyscallConn()
	if closed == nil {
		closed = held.Control(func(uintptr) { // meanwhile no other file can get the number of the descriptor
			if d.anchor == "" {
				err = d.self.check()
			}
			if err == nil {
				err = op(filepath.Join(d.Anchor(), rest))
			}
		})
	}
	if closed != nil {
		return &fs.PathError{Op: "use", Path: name, Err: fs.ErrClosed}
	}
	return d.Explain(err)
}

// cut returns a name relative to the directory.
func (d *Dir) cut(name string) (rest string, inside bool) {
	if d == nil {
		return "", false
	}
	rest, err := filepath.Rel(d.name, name)
	return rest, err == nil && filepath.IsLocal(rest)
}

// Anchor returns a name of the open directory that is valid until Close. Prefer Do. A nil Dir has an empty anchor.
func (d *Dir) Anchor() string {
	if d == nil {
		return ""
	}
	if d.anchor == "" {
		return d.self.path
	}
	return d.anchor
}

// Explain puts the name of the directory in place of its anchor in the text of an error. It returns other errors unchanged.
func (d *Dir) Explain(err error) error {
	if err == nil || d == nil || d.anchor == "" {
		return err
	}
	err = d.inner.Load().Explain(err)
	rename := func(text string) string { return d.mention.ReplaceAllLiteralString(text, d.name) }
	if e, ok := err.(*fs.PathError); ok { //nolint:errorlint // os.IsNotExist needs this very type
		return &fs.PathError{Op: e.Op, Path: rename(e.Path), Err: e.Err}
	}
	if text := err.Error(); d.mention.MatchString(text) {
		return explainedError{rename(text), err}
	}
	return err
}

type explainedError struct {
	text  string
	cause error
}

func (e explainedError) Error() string { return e.text }
func (e explainedError) Unwrap() error { return e.cause }

// Close closes the directory.
func (d *Dir) Close() error {
	if d == nil {
		return nil
	}
	return errors.Join(d.inner.Load().Close(), d.handle.Close())
}
