package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

const mount = "/sys/fs/cgroup"

// OwnCgroup returns the directory of this process's group for a controller, such as "cpu". unified means version 2.
func OwnCgroup(controller string) (dir string, unified bool, err error) {
	base, group := find(os.DirFS("/"), controller)
	if base == "" {
		return "", false, fmt.Errorf("the process has no %s cgroup", controller)
	}
	return filepath.Join(base, group), base == mount, nil
}

// MemoryCgroup is a group with a memory limit that includes the page cache. Its processes do not swap.
type MemoryCgroup struct{ dir string }

// CheckMemoryCgroup returns an error if this process cannot create a Memory.
func CheckMemoryCgroup() error {
	m, err := NewMemoryCgroup(1 << 30)
	if err != nil {
		return fmt.Errorf("limiting the page cache needs Linux, root and a writable memory cgroup in %s: %w", mount, err)
	}
	return m.Remove()
}

// NewMemoryCgroup creates a group. The caller must call Remove.
func NewMemoryCgroup(bytes int64) (*MemoryCgroup, error) {
	parent, unified, err := OwnCgroup("memory")
	if err != nil {
		return nil, err
	}
	limit, swap := "memory.limit_in_bytes", "memory.swappiness"
	if unified {
		limit, swap = "memory.max", "memory.swap.max"
		if parent != mount { // in version 2, a group with processes cannot limit the memory of subgroups
			parent = filepath.Dir(parent)
		}
	}
	dir, err := os.MkdirTemp(parent, "rondo-")
	if err != nil {
		return nil, fmt.Errorf("create a cgroup: %w", err)
	}
	m := &MemoryCgroup{dir}
	err = m.set(swap, 0)
	if err == nil || errors.Is(err, fs.ErrNotExist) { // a kernel without swap lacks the file
		err = m.set(limit, bytes)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("limit a cgroup: %w", err), m.Remove())
	}
	return m, nil
}

// set never creates the file, so it fails in a directory that is no cgroup.
func (m *MemoryCgroup) set(name string, value int64) error {
	f, err := os.OpenFile(filepath.Join(m.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(strconv.FormatInt(value, 10))
	return errors.Join(err, f.Close())
}

// Command returns a command that enters the group before its program starts, because a server sizes its caches at the start.
func (m *MemoryCgroup) Command(argv ...string) *exec.Cmd {
	return exec.Command("/bin/sh", append([]string{"-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(m.dir, "cgroup.procs")}, argv...)...)
}

// Remove deletes the group. REQUIRES: its processes have exited.
func (m *MemoryCgroup) Remove() error { return os.Remove(m.dir) }
