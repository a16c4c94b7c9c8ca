package dropin

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

func ownerOf(path string) (account, error) {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return account{}, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	return account{int(stat.Uid), int(stat.Gid)}, nil
}

// hasCapabilities reports whether the process has all the capabilities in a mask. A container may have dropped them.
func hasCapabilities(mask uint32) bool {
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[0].Effective&mask == mask
}

const changeUser = 1<<unix.CAP_SETUID | 1<<unix.CAP_SETGID

func mayHandOver() bool { return hasCapabilities(changeUser | 1<<unix.CAP_CHOWN) }

// become changes the user of all threads for good. Without the capabilities for that, the process stays root.
func become(a account) error {
	if a.uid == 0 || !hasCapabilities(changeUser) {
		return nil
	}
	groups, err := syscall.Getgroups()
	if err == nil {
		groups = slices.DeleteFunc(groups, func(gid int) bool { return gid == 0 }) // the rest is from docker run --group-add
		err = errors.Join(syscall.Setgroups(groups), syscall.Setgid(a.gid), syscall.Setuid(a.uid))
	}
	if err == nil {
		err = unix.Prctl(unix.PR_SET_DUMPABLE, 1, 0, 0, 0) // or the files in /proc/self would stay root's
	}
	if err != nil {
		return fmt.Errorf("change to user %d: %w", a.uid, err)
	}
	return nil
}
