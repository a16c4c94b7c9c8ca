package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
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

// Limits restrict the processes of a Cgroup.
type Limits struct {
	Memory int64 // in bytes, including the page cache. The processes do not swap
	Disk   Disk  // zero: unlimited
}

// Disk limits the device of a directory. Reads and writes each get the full rates.
type Disk struct {
	Dir                 string
	OperationsPerSecond int64
	BytesPerSecond      int64
}

// Cgroup is a group of processes with Limits. Version 1 of cgroups has a directory for each controller.
type Cgroup struct{ dirs []string }

// CheckMemoryCgroup returns an error if this process cannot create a Cgroup.
func CheckMemoryCgroup() error {
	g, err := NewCgroup(Limits{Memory: 1 << 30})
	if err != nil {
		return fmt.Errorf("limiting the page cache needs Linux, root and a writable memory cgroup in %s: %w", mount, err)
	}
	return g.Remove()
}

// NewCgroup creates a group. The caller must call Remove.
func NewCgroup(l Limits) (*Cgroup, error) {
	g := new(Cgroup)
	unified, err := g.limitMemory(l.Memory)
	if err == nil && l.Disk != (Disk{}) {
		err = g.limitDisk(l.Disk, unified)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create a cgroup: %w", err), g.Remove())
	}
	return g, nil
}

// add creates the directory of a controller.
func (g *Cgroup) add(controller string) (unified bool, err error) {
	parent, unified, err := OwnCgroup(controller)
	if err != nil {
		return false, err
	}
	if unified && parent != mount { // in version 2, a group with processes cannot limit its subgroups
		parent = filepath.Dir(parent)
	}
	dir, err := os.MkdirTemp(parent, "rondo-")
	if err == nil {
		g.dirs = append(g.dirs, dir)
	}
	return unified, err
}

func (g *Cgroup) limitMemory(bytes int64) (unified bool, err error) {
	if unified, err = g.add("memory"); err != nil {
		return false, err
	}
	limit, swap := "memory.limit_in_bytes", "memory.swappiness"
	if unified {
		limit, swap = "memory.max", "memory.swap.max"
	}
	if err := g.set(swap, "0"); err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel without swap lacks the file
		return false, err
	}
	return unified, g.set(limit, strconv.FormatInt(bytes, 10))
}

func (g *Cgroup) limitDisk(d Disk, unified bool) error {
	device, err := diskOf(d.Dir)
	if err != nil {
		return fmt.Errorf("find the disk of %s: %w", d.Dir, err)
	}
	if unified {
		return g.set("io.max", fmt.Sprintf("%s riops=%[2]d wiops=%[2]d rbps=%[3]d wbps=%[3]d", device, d.OperationsPerSecond, d.BytesPerSecond))
	}
	if _, err := g.add("blkio"); err != nil {
		return err
	}
	operations, bytes := fmt.Sprint(device, " ", d.OperationsPerSecond), fmt.Sprint(device, " ", d.BytesPerSecond)
	return errors.Join(
		g.set("blkio.throttle.read_iops_device", operations), g.set("blkio.throttle.write_iops_device", operations),
		g.set("blkio.throttle.read_bps_device", bytes), g.set("blkio.throttle.write_bps_device", bytes),
	)
}

// diskOf returns major:minor of the whole disk that holds a directory, because cgroups cannot limit a partition.
func diskOf(dir string) (string, error) {
	out, err := exec.Command("findmnt", "--noheadings", "--output", "MAJ:MIN", "--target", dir).Output()
	if err != nil {
		return "", err
	}
	device := "/sys/dev/block/" + strings.TrimSpace(string(out))
	if _, err := os.Stat(device + "/partition"); err == nil {
		device += "/.."
	}
	number, err := os.ReadFile(device + "/dev")
	return strings.TrimSpace(string(number)), err
}

// set writes a file of the newest directory. It never creates the file, so it fails in a directory that is no cgroup.
func (g *Cgroup) set(name, value string) error {
	f, err := os.OpenFile(filepath.Join(g.dirs[len(g.dirs)-1], name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

// Command returns a command that enters the group before its program starts, because a server sizes its caches at the start.
func (g *Cgroup) Command(argv ...string) *exec.Cmd {
	for _, dir := range g.dirs {
		argv = append([]string{"/bin/sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(dir, "cgroup.procs")}, argv...)
	}
	return exec.Command(argv[0], argv[1:]...)
}

// Remove deletes the group. REQUIRES: its processes have exited.
func (g *Cgroup) Remove() (err error) {
	for _, dir := range g.dirs {
		err = errors.Join(err, os.Remove(dir))
	}
	return err
}
