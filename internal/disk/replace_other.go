//go:build !unix

package disk

import (
	"io/fs"
	"os"
)

// ReplaceWithMode is not durable here. It cannot use renameio, which does not support Windows.
func ReplaceWithMode(path string, contents []byte, mode fs.FileMode) error {
	if err := os.WriteFile(path+".new", contents, mode); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
