package certs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/rondokv/rondo/internal/disk"
)

const (
	public fs.FileMode = 0o644
	secret fs.FileMode = 0o600
)

// file is a file to write.
type file struct {
	path    string
	content []byte
	mode    fs.FileMode
}

// writeNew writes files that must not exist yet, and makes their directories. After an error it removes all that it has made.
func writeNew(files []file) (err error) {
	var made []string
	defer func() {
		if err != nil {
			for _, path := range slices.Backward(made) {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}()
	for _, f := range files {
		if made, err = makeDir(filepath.Dir(f.path), made); err != nil {
			return err
		}
		out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s exists already, and nothing was written", f.path)
		}
		if err != nil {
			return err
		}
		made = append(made, f.path)
		if err := fill(out, f.content); err != nil {
			return err
		}
	}
	return nil
}

// makeDir makes dir and its parents, and appends those that were missing to made.
func makeDir(dir string, made []string) ([]string, error) {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return made, err
	}
	made, err := makeDir(filepath.Dir(dir), made)
	if err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return made, err
	}
	return append(made, dir), nil
}

func fill(out *os.File, content []byte) error {
	_, err := out.Write(content)
	return errors.Join(err, out.Sync(), out.Close())
}

// replace writes a file in one step, so that a running node never reads half of it.
func replace(f file) error { return disk.ReplaceWithMode(f.path, f.content, f.mode) }
