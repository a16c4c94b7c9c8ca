package engine

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Shares of a busy processor that sorting, flushes and compactions get together, in ratio to the time of requests.
const (
	usualShare  = 0.4
	urgentShare = 3 // just before writes would have to wait
)

// How they divide it. The write buffer is full within a second, level 0 within a minute.
const (
	flushWeight      = 4
	compactionWeight = 1
)

func tableWeight(c vfs.DiskWriteCategory) int {
	if c == "pebble-memtable-flush" {
		return flushWeight
	}
	return compactionWeight
}

func (s *Store) backgroundShare() float64 {
	return shareAt(float64(s.buffer.used())/float64(s.buffer.size), int(s.sublevels.Load()))
}

// shareAt lets the share grow as the write buffer or level 0 fills: a little more for each request is better than a stop of all writes.
func shareAt(buffered float64, sublevels int) float64 {
	const calm = 0.88
	buffer := max((buffered-calm)/(1-calm), 0)
	level0 := max(float64(sublevels-l0Compaction)/(l0Stop-l0Compaction), 0)
	return usualShare + (urgentShare-usualShare)*min(max(buffer*buffer*buffer, level0*level0), 1)
}

// flushDelay slows flushes, and so writes, while compactions are far behind. At l0Stop Pebble would stop them for seconds.
func flushDelay(sublevels int) time.Duration {
	return time.Duration(max(sublevels-2*l0Compaction, 0)) * 25 * time.Millisecond
}

// Background returns a function for one goroutine that reads many rows in the background. Called between its steps, with no lock held, it
// lets requests have their share of the processor.
func (s *Store) Background() (yield func()) {
	w := s.pacer.Worker(compactionWeight)
	return w.Yield
}
