package machine

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCgroupLimitsTheDisk(t *testing.T) {
	dir := t.TempDir()
	device, err := diskOf(dir)
	if err != nil || CheckMemoryCgroup() != nil {
		t.Skip("it needs root, cgroups, and a temporary directory on a disk")
	}
	g, err := NewCgroup(Limits{Memory: 1 << 30, Disk: Disk{Dir: dir, OperationsPerSecond: 1234, BytesPerSecond: 1 << 30}})
	if err != nil {
		t.Fatal(err)
	}
	last := g.dirs[len(g.dirs)-1]
	groups, err := g.Command("cat", "/proc/self/cgroup").Output()
	if err != nil || !strings.Contains(string(groups), filepath.Base(last)) {
		t.Errorf("the command is not in %s: %v\n%s", last, err, groups)
	}
	limit, err := os.ReadFile(filepath.Join(last, "io.max"))
	if err != nil {
		limit, err = os.ReadFile(filepath.Join(last, "blkio.throttle.read_iops_device"))
	}
	if err != nil || !strings.HasPrefix(string(limit), device+" ") || !strings.Contains(string(limit), "1234") {
		t.Errorf("the limit of %s is %q: %v", device, limit, err)
	}
	if err := g.Remove(); err != nil {
		t.Error(err)
	}
}
