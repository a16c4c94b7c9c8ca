package damage

import (
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The files verify*.go check Pebble's files against their checksums, as they are on the disk and without Pebble's caches.
//
// ScanLog finds where the whole records of a log or manifest end. Table checks the blocks of a table, and finds the keys that a damaged block
// may hold. It also samples rows. None of them changes a file.

// ErrUnreadable is in the chain of every error that the file system has returned. Such an error says nothing about the file's bytes, and may
// be temporary. The exception is an error that the file system itself marks as damage.
var ErrUnreadable = errors.New("the file cannot be read")

// OpenUncached opens a file whose errors wrap ErrUnreadable, so that they can be told from the errors of the file's parser.
func OpenUncached(fs vfs.FS, name string) (vfs.File, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, unreadable(err)
	}
	return file{f}, nil
}

type file struct{ vfs.File }

func (f file) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	return n, unreadable(err)
}

func (f file) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	return n, unreadable(err)
}

func (f file) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	return info, unreadable(err)
}

func unreadable(err error) error {
	if err == nil || err == io.EOF || pebble.IsCorruptionError(err) { //nolint:errorlint // a wrapped EOF is a broken connection, not the end of the file
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnreadable, err)
}
