package logfs

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	spareName = "spare" // in Pebble's directory, which knows no such name
	probeName = "probe"
)

// creator creates files for Pebble, which panics if it cannot create a log, and gives up if it cannot create a manifest.
//
// An empty log is kept ready, open and named, so that the next rotation needs neither a file descriptor nor an inode. If no other
// can be created after it, writes are refused until that works again.
type creator struct {
	fs      vfs.FS
	dir     string
	logSize int64           // disk space that Pebble reserves for a log
	ending  <-chan struct{} // closed when the store closes, which ends all waits
	cause   atomic.Pointer[error]

	mu    sync.Mutex
	spare vfs.File // under mu
	bare  bool     // under mu: spare has no disk space yet
}

// isTemporary reports whether err is a shortage that may end while the process runs: of room, inodes, quota, open files or memory.
func isTemporary(err error) bool {
	for _, want := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM} {
		if errors.Is(err, want) {
			return true
		}
	}
	return false
}

// refuses returns nil as long as files can be created.
func (m *creator) refuses() error {
	if cause := m.cause.Load(); cause != nil {
		return fmt.Errorf("%w in %s: %w", ErrNoFiles, m.dir, *cause)
	}
	return nil
}

func (m *creator) note(err error) {
	if err == nil {
		m.cause.Store(nil)
	} else {
		m.cause.Store(&err)
	}
}

// file creates a file. With again it tries until that works, unless the error is permanent. Pebble itself tries again for tables
// only.
func (m *creator) file(name string, c vfs.DiskWriteCategory, again bool) (vfs.File, error) {
	for {
		f, err := m.fs.Create(name, c)
		m.note(err)
		if err == nil {
			return f, nil
		}
		select {
		case <-time.After(RetryPause): // also without again: Pebble would try again at once
		case <-m.ending:
			return nil, err
		}
		if !again || !isTemporary(err) {
			return nil, err
		}
	}
}

// log creates the log called name from the spare one, if there is one. It makes the next spare log at once, since the very next
// write may need it.
func (m *creator) log(name string, again bool) (vfs.File, error) {
	m.mu.Lock()
	f := m.spare
	m.spare = nil
	if f != nil {
		if err := m.fs.Rename(m.fs.PathJoin(m.dir, spareName), name); err != nil {
			_, f = f.Close(), nil // it is empty
		} else {
			m.provideLocked()
		}
	}
	m.mu.Unlock()
	if f != nil {
		return f, nil
	}
	return m.file(name, LogCategory, again)
}

// provide makes a spare log if there is none, and checks whether files can be created again.
func (m *creator) provide() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.spare == nil || m.cause.Load() != nil {
		m.provideLocked()
	}
	if m.spare != nil && m.bare {
		// Finding the space may read the disk. Pebble would do so at the first write, while all writers wait.
		_, m.bare = m.spare.Preallocate(0, m.logSize), false // without it the log grows as it is written
	}
}

func (m *creator) provideLocked() {
	name := m.fs.PathJoin(m.dir, spareName)
	if m.spare != nil {
		name = m.fs.PathJoin(m.dir, probeName)
	}
	f, err := m.fs.Create(name, LogCategory)
	m.note(err)
	switch {
	case err != nil:
	case m.spare != nil:
		_, _ = f.Close(), m.fs.Remove(name) // errors do not matter: a leftover does no harm
	default:
		m.spare, m.bare = f, true
	}
}

// close removes the spare log.
func (m *creator) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.spare != nil {
		_, _ = m.spare.Close(), m.fs.Remove(m.fs.PathJoin(m.dir, spareName)) // it is empty
		m.spare = nil
	}
}

// lostFile replaces a log that could not be created, in a store that has failed. Pebble would panic without one. Writes to it are
// never acknowledged.
func lostFile() (vfs.File, error) { return vfs.NewMem().Create("lost", LogCategory) }
