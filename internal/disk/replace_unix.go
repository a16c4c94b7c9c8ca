//go:build unix

package disk

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// ReplaceWithMode is Replace for a file with other permissions. The umask does not apply.
func ReplaceWithMode(path string, contents []byte, mode fs.FileMode) error {
	// The temporary file stays beside path, which may lead through a node's open directory. By default it would be in /tmp.
	f, err := renameio.TempFile(filepath.Dir(path), path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Cleanup() }() // the error that is returned matters more
	_, err = f.Write(contents)
	if err = errors.Join(err, f.Chmod(mode)); err != nil {
		return err
	}
	if err := f.CloseAtomicallyReplace(); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}
