//go:build blackbox && linux

package scale

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/internal/cgroup"
	"github.com/rondokv/rondo/internal/test/harness"
)

// capPeriodMicros is short, so that a throttled node misses no deadline.
const capPeriodMicros = 20_000

// capCPU limits a process to a share of one core until the test ends. The process gets a control group under the test's own.
func capCPU(t *testing.T, pid int, share float64) error {
	parent, unified, err := cgroup.Own("cpu")
	if err != nil {
		return err
	}
	group := filepath.Join(parent, fmt.Sprint("rondo-test-", pid))
	if err := os.Mkdir(group, 0o755); err != nil {
		return err
	}
	set := func(dir, name, value string) error { return os.WriteFile(filepath.Join(dir, name), []byte(value), 0) }
	t.Cleanup(func() {
		_ = set(parent, "cgroup.procs", strconv.Itoa(pid)) // the process may have ended
		harness.Must(t, os.Remove(group))
	})
	quota, period := strconv.Itoa(int(share*capPeriodMicros)), strconv.Itoa(capPeriodMicros)
	if unified {
		err = set(group, "cpu.max", quota+" "+period)
	} else {
		err = errors.Join(set(group, "cpu.cfs_period_us", period), set(group, "cpu.cfs_quota_us", quota))
	}
	if err != nil {
		return err
	}
	return set(group, "cgroup.procs", strconv.Itoa(pid))
}
