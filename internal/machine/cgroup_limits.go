package machine

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// find returns where a controller is mounted, and this process's group below that. Both are empty without control groups.
func find(root fs.FS, controller string) (base, group string) {
	for line := range strings.Lines(read(root, "proc/self/cgroup")) {
		switch f := strings.SplitN(strings.TrimSpace(line), ":", 3); {
		case len(f) != 3:
		case slices.Contains(strings.Split(f[1], ","), controller):
			return path.Join(mount, controller), f[2]
		case f[1] == "":
			base, group = mount, f[2]
		}
	}
	return base, group
}

// CgroupDirs returns the directories in root whose limits apply to this process: its own group, and then each ancestor.
// In a container, only the last directory may exist.
func CgroupDirs(root fs.FS, controller string) (dirs []string) {
	base, group := find(root, controller)
	if base == "" {
		return nil
	}
	for dir := path.Clean("/" + group); ; dir = path.Dir(dir) {
		dirs = append(dirs, path.Join(base, dir)[1:])
		if dir == "/" {
			return dirs
		}
	}
}

// CPULimit returns the lowest CPU limit of this process, and the directory of the outermost group with that limit.
// It returns 0 cores if there is no limit.
func CPULimit(root fs.FS) (cores float64, group string) {
	for _, dir := range CgroupDirs(root, "cpu") {
		text := read(root, dir+"/cpu.max")
		if text == "" {
			text = read(root, dir+"/cpu.cfs_quota_us") + " " + read(root, dir+"/cpu.cfs_period_us")
		}
		var quota, period int64
		_, err := fmt.Sscan(text, &quota, &period)
		if err != nil || quota <= 0 || period <= 0 { // "max" and -1 mean no limit
			continue
		}
		if limit := float64(quota) / float64(period); cores == 0 || limit <= cores {
			cores, group = limit, dir
		}
	}
	return cores, group
}

// read returns "" for a file that is missing or unreadable.
func read(root fs.FS, name string) string {
	b, _ := fs.ReadFile(root, name)
	return string(b)
}
