package hlc

import (
	"hash/fnv"
	"os"
	"strings"
	"time"
)

// MachineUptime asks Linux. It knows nothing elsewhere.
func MachineUptime() Uptime {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return Uptime{}
	}
	up, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return Uptime{}
	}
	seconds, _, _ := strings.Cut(string(up), " ")
	since, err := time.ParseDuration(seconds + "s")
	if err != nil {
		return Uptime{}
	}
	h := fnv.New64a()
	_, _ = h.Write(boot)
	return Uptime{Boot: h.Sum64() | 1, Since: since}
}
