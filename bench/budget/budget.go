package budget

import (
	"strconv"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/machine"
)

// RondoPercent is Rondo's memory.limit, in percent of the cgroup. The rest is left to the page cache. The help of --cgroup repeats it.
const RondoPercent = 75

// Check returns an error if the memory is too small for a server, or if this process cannot create a cgroup.
func Check(memory int64) error {
	if err := load.Expect(memory >= 128<<20, "memory", megabytes(memory)+"mb", "at least 128mb in a cgroup"); err != nil {
		return err
	}
	return machine.CheckMemoryCgroup()
}

// RondoLimit returns Rondo's memory.limit.
func RondoLimit(memory int64) int64 { return memory * RondoPercent / 100 }

// Kvrocks has the sizes of the block cache and of each of three write buffers.
type Kvrocks struct{ Cache, WriteBuffer int64 }

// ForKvrocks returns sizes that add up to five eighths of the memory.
func ForKvrocks(memory int64) Kvrocks { return Kvrocks{Cache: memory / 4, WriteBuffer: memory / 8} }

// Args returns the arguments of the server. A worker blocks during a disk read, so there are more workers than cores.
func (k Kvrocks) Args() []string {
	return []string{
		"--workers", "8", "--rocksdb.compression", "snappy",
		"--rocksdb.block_size", "4096", "--rocksdb.block_cache_size", megabytes(k.Cache),
		"--rocksdb.write_buffer_size", megabytes(k.WriteBuffer), "--rocksdb.max_write_buffer_number", "3",
	}
}

// String describes Args for a report.
func (k Kvrocks) String() string {
	return "block cache " + megabytes(k.Cache) + " MB, 3 write buffers of " + megabytes(k.WriteBuffer) + " MB, blocks of 4 KB, snappy, 8 workers"
}

func megabytes(bytes int64) string { return strconv.FormatInt(bytes>>20, 10) }
