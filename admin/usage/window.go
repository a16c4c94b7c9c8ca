package usage

import (
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
)

const (
	// peakSpan is over how long the peak is averaged. It is also the longest interval between samples.
	peakSpan = 10 * time.Second
	// fewestSamples make up a short window.
	fewestSamples = 15
	// longWait for admission counts as a backlog. The alert RondoOverloaded has the same limit.
	longWait = 100 * time.Millisecond
	// strainMemory is how long an overload is remembered.
	strainMemory = 24 * time.Hour
)

// reading is the state of a node at one moment. Counts are totals since its start.
type reading struct {
	at         time.Time
	busy       time.Duration
	operations []uint64 // by partition
	overloaded uint64
	wait       time.Duration // for admission
	epoch      ring.Epoch
	moving     bool // the node copies data, or deletes data that has moved
	diskLimit  bool // commands wait for the disk's queue
}

// sample is the difference between two readings.
type sample struct {
	took, busy            time.Duration
	done, overloaded      uint64
	backlog, diskLimit    bool
	hotPartition, hotDone uint64
}

func (r reading) since(old reading) sample {
	s := sample{took: r.at.Sub(old.at), busy: r.busy - old.busy, overloaded: r.overloaded - old.overloaded, backlog: r.wait > longWait}
	s.diskLimit = r.diskLimit
	for p := range min(len(r.operations), len(old.operations)) {
		done := r.operations[p] - min(r.operations[p], old.operations[p])
		s.done += done
		if done > s.hotDone {
			s.hotPartition, s.hotDone = uint64(p), done
		}
	}
	return s
}

// window holds the latest samples.
type window struct {
	length  time.Duration
	samples []sample // oldest first
	last    reading
	calm    int // readings since the start, or since the last move
	moved   bool

	strain     float64 // the most cores that were busy during an overload
	strainedAt time.Time
}

func (w *window) interval() time.Duration { return min(peakSpan, w.length/fewestSamples) }

// enter restarts the window if the ring has changed since the last reading.
func (w *window) enter(epoch ring.Epoch) {
	if w.calm > 0 && epoch != w.last.epoch {
		w.restart()
	}
}

func (w *window) restart() { w.samples, w.calm, w.moved = nil, 0, true }

func (w *window) add(r reading) {
	w.enter(r.epoch)
	if r.moving {
		w.restart()
		return
	}
	w.calm++
	if w.calm > 2 { // in the first interval, caches fill and clients connect
		w.samples = append(w.samples, r.since(w.last))
	}
	w.last = r
	full := int(w.length / w.interval())
	if len(w.samples) > full {
		w.samples = slices.Delete(w.samples, 0, 1)
	}
	var u cluster.Usage
	w.report(&u)
	switch {
	case u.Strained() && len(w.samples) >= full/3:
		w.strain, w.strainedAt = max(w.strain, busyCores(w.samples)), r.at
	case r.at.Sub(w.strainedAt) > strainMemory:
		w.strain = 0
	}
}

// report fills in the figures of the window. Its shares are of out.Cores.
func (w *window) report(out *cluster.Usage) {
	out.FullWindowMillis, out.StrainMillicores = natural(w.length.Milliseconds()), uint64(1000*w.strain)
	if w.moved {
		out.AfterMove = 1
	}
	if len(w.samples) == 0 {
		return
	}
	var took time.Duration
	backlogs, diskLimits, hot := 0, 0, map[uint64]uint64{}
	for _, s := range w.samples {
		took += s.took
		out.Operations, out.Overloaded = out.Operations+s.done, out.Overloaded+s.overloaded
		if s.backlog {
			backlogs++
		}
		if s.diskLimit {
			diskLimits++
		}
		hot[s.hotPartition] += s.hotDone
		if done := hot[s.hotPartition]; done > out.HotOperations {
			out.HotPartition, out.HotOperations = s.hotPartition, done
		}
	}
	mille := func(cores float64) uint64 { return uint64(math.Round(1000 * min(1, cores/float64(max(1, out.Cores))))) }
	out.WindowMillis, out.BacklogMille = natural(took.Milliseconds()), uint64(1000*backlogs/len(w.samples))
	out.DiskLimitMille = uint64(1000 * diskLimits / len(w.samples))
	out.BusyMille, out.PeakMille = mille(busyCores(w.samples)), mille(w.peakCores())
}

func (w *window) peakCores() (peak float64) {
	span := min(len(w.samples), int(math.Round(float64(peakSpan)/float64(w.interval()))))
	for i := range len(w.samples) - span + 1 {
		peak = max(peak, busyCores(w.samples[i:i+span]))
	}
	return peak
}

// busyCores returns how many cores were busy on average.
func busyCores(samples []sample) float64 {
	var took, busy time.Duration
	for _, s := range samples {
		took, busy = took+s.took, busy+s.busy
	}
	return float64(max(busy, 0)) / float64(max(took, 1))
}
