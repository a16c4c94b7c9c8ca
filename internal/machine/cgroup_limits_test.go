package machine

import (
	"testing"
	"testing/fstest"
)

func TestCPULimit(t *testing.T) {
	type files = map[string]string
	for name, c := range map[string]struct {
		own   string
		files files
		want  float64
	}{
		"no groups":           {"", nil, 0},
		"no limit":            {"0::/a\n", files{"a/cpu.max": "max 100000\n"}, 0},
		"a container":         {"0::/\n", files{"cpu.max": "15000 100000\n"}, 0.15},
		"a lower parent":      {"0::/a/b\n", files{"a/b/cpu.max": "400000 100000\n", "a/cpu.max": "125000 50000\n"}, 2.5},
		"a higher parent":     {"0::/a/b\n", files{"a/b/cpu.max": "50000 100000\n", "a/cpu.max": "125000 50000\n"}, 0.5},
		"version 1":           {"3:cpuset:/\n2:cpu,cpuacct:/pod/x\n0::/\n", files{"cpu/cpu.cfs_quota_us": "20000\n", "cpu/cpu.cfs_period_us": "100000\n"}, 0.2},
		"version 1, no limit": {"1:cpu:/\n", files{"cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n"}, 0},
		"junk":                {"junk\n0::/\n", files{"cpu.max": "1 0"}, 0},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.own)}}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, _ := CPULimit(root); got != c.want {
			t.Errorf("%s: %g cores, want %g", name, got, c.want)
		}
	}
}
