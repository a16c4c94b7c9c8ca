package engine

import (
	"fmt"
	"io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/damage"
)

// makePrivate takes all access to a data directory away from other users: it holds the rows, and the secret in the identity file. The entries
// are restricted too, because the directory itself may belong to somebody else, as the root of a mounted volume often does. A mode that
// cannot be changed is logged and does not stop the store.
func makePrivate(o Options, dir string) {
	for _, name := range []string{".", identityName, rowsDir, damage.TornDir, BackupsDir} {
		if err := restrict(o.FS, o.FS.PathJoin(dir, name)); err != nil && !isNotExist(err) {
			o.Log(fmt.Sprintf("cannot take access away from other users: %v", err))
		}
	}
}

// restrict removes the permissions of the group and of others. It leaves a sticky directory such as /tmp alone: that is shared on purpose.
func restrict(disk vfs.FS, path string) error {
	if vfs.Root(disk) != vfs.Default {
		return nil // its names are not paths of the operating system
	}
	const shared = 0o077
	info, err := os.Stat(path)
	if err != nil || info.Mode()&shared == 0 || info.Mode()&fs.ModeSticky != 0 {
		return err
	}
	return os.Chmod(path, info.Mode()&^shared)
}
