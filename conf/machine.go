package conf

import (
	"bufio"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/internal/machine"
)

// Machine is what "auto" is a share of.
type Machine struct {
	MemoryBytes int64 // the smaller of the machine's memory and the control group's limit
	DiskBytes   int64 // size of the file system that holds the data directory
	Cores       int   // that the process may use
}

// assumedMemory stands in where the system does not tell its memory.
const assumedMemory = 2 * gb

// Probe asks the system for its cores, its memory and the size of the file system
// that holds dir, or the nearest parent of it that exists.
func Probe(dir string) Machine {
	m := Machine{MemoryBytes: memoryBytes(os.DirFS("/")), Cores: machine.LimitCores()}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return m
	}
	for {
		if n, ok := diskBytes(abs); ok {
			m.DiskBytes = n
			return m
		}
		parent := filepath.Dir(abs)
		if parent == abs {
			return m
		}
		abs = parent
	}
}

// memoryBytes reads the memory and the limits from the proc and sys trees
// under root.
func memoryBytes(root fs.FS) int64 {
	total := assumedMemory
	if b, err := fs.ReadFile(root, "proc/meminfo"); err == nil {
		if n, ok := memTotal(string(b)); ok {
			total = n
		}
	}
	for _, dir := range machine.CgroupDirs(root, "memory") {
		for _, file := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
			b, err := fs.ReadFile(root, path.Join(dir, file))
			if err != nil {
				continue
			}
			// "max" and the huge number of version 1 both mean no limit.
			if n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64); err == nil && n > 0 {
				total = min(total, n)
			}
		}
	}
	return total
}

// memTotal reads "MemTotal:  24684020 kB".
func memTotal(meminfo string) (int64, bool) {
	lines := bufio.NewScanner(strings.NewReader(meminfo))
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		if len(f) == 3 && f[0] == "MemTotal:" && f[2] == "kB" {
			n, err := strconv.ParseInt(f[1], 10, 64)
			return n * kb, err == nil && n > 0
		}
	}
	return 0, false
}
