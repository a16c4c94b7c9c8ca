//go:build !unix

package disk

import (
	"io/fs"
	"os"
)

// ReplaceWithMode is neither atomic nor durable here, because renameio does not support Windows.
func ReplaceWithMode(path string, contents []byte, mode fs.FileMode) error {
	return os.WriteFile(path, contents, mode)
}
