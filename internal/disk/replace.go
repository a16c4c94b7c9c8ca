package disk

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// Replace writes a file that only its owner can read, and returns when it is durable. It replaces a symbolic link, not the link's target.
func Replace(path string, contents []byte) error { return ReplaceWithMode(path, contents, 0o600) }

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error { return SyncDirIn(os.Open, dir) }

// SyncDirIn is SyncDir in another file system, such as an os.Root or Pebble's. open opens a directory there.
func SyncDirIn[D interface {
	Sync() error
	Close() error
}](open func(string) (D, error), dir string) error {
	d, err := open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// WriteJSON replaces a file with a value as JSON.
func WriteJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return Replace(path, text)
}

// ReadJSON reads what Write wrote. A missing file is no error.
func ReadJSON(path string, value any) (found bool, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if err := json.Unmarshal(text, value); err != nil {
		return false, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return true, nil
}
