package conf

import (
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
	if n, ok := numberIn(root, "proc/meminfo", "MemTotal:"); ok {
		total = n * kb
	}
	for _, dir := range machine.CgroupDirs(root, "memory") {
		for _, limit := range []struct{ file, label string }{
			{"memory.max", ""},
			{"memory.high", ""},
			{"memory.limit_in_bytes", ""},
			{"memory.stat", "hierarchical_memory_limit"}, // includes the groups above a container, such as that of an ECS task
		} {
			// "max" and the huge number of version 1 both mean no limit.
			if n, ok := numberIn(root, path.Join(dir, limit.file), limit.label); ok {
				total = min(total, n)
			}
		}
	}
	return total
}

// numberIn returns the positive number that follows a label at the start of a line of a file.
func numberIn(root fs.FS, file, label string) (int64, bool) {
	text, _ := fs.ReadFile(root, file) // a missing file has no lines
	for line := range strings.Lines(string(text)) {
		if rest, found := strings.CutPrefix(line, label); found {
			digits, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			n, err := strconv.ParseInt(digits, 10, 64)
			return n, err == nil && n > 0
		}
	}
	return 0, false
}
