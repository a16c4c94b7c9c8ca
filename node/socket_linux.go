package node

import (
	"io/fs"
	"syscall"
)

// presetMode limits the permissions that a socket's file will have, so that no other user can connect before the chmod.
func presetMode(fd uintptr, mode fs.FileMode) {
	_ = syscall.Fchmod(int(fd), uint32(mode)) // some sandboxes refuse it; then the umask applies until the chmod
}
