package stats

import (
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/quorum"
)

// The kinds of operations.
const (
	Read = iota
	Write
)

// levelIndexes is the number of levels that are counted separately: numbers and names, each also in its sloppy form.
const (
	firstNamed   = quorum.MaxReplicas + 1
	plainLevels  = firstNamed + int(quorum.Linear-quorum.Any) + 1
	levelIndexes = 2 * plainLevels
)

// LevelIndex returns the index of a level in Levels, or 0 for a level that is not counted.
func LevelIndex(l quorum.Choice) uint8 {
	i := int(l.Level)
	if l.Level >= quorum.Any {
		i = firstNamed + int(l.Level-quorum.Any)
	}
	if i >= plainLevels {
		return 0
	}
	if l.Sloppy {
		i += plainLevels
	}
	return uint8(i)
}

// LevelAt is the inverse of LevelIndex.
func LevelAt(i int) (l quorum.Choice) {
	l.Sloppy = i >= plainLevels
	i %= plainLevels
	l.Level = quorum.Level(i)
	if i >= firstNamed {
		l.Level = quorum.Any + quorum.Level(i-firstNamed)
	}
	return l
}

// Level counts the reads or the writes at one consistency level. Latency includes the operations that failed.
type Level struct {
	Unavailable, Timeouts, Overloaded atomic.Int64
	Latency                           Histogram
}

// Levels is indexed by Read or Write, and then by LevelIndex.
type Levels [2][levelIndexes]Level

// Reset sets all counts to zero.
func (c *Levels) Reset() {
	for kind := range c {
		for i := range c[kind] {
			l := &c[kind][i]
			l.Unavailable.Store(0)
			l.Timeouts.Store(0)
			l.Overloaded.Store(0)
			l.Latency.Reset()
		}
	}
}

// Each calls fn for every level that was used.
func (c *Levels) Each(fn func(kind string, level quorum.Choice, l *Level)) {
	for kind, name := range [2]string{Read: "read", Write: "write"} {
		for i := range c[kind] {
			if l := &c[kind][i]; l.Latency.Snapshot().Total > 0 {
				fn(name, LevelAt(i), l)
			}
		}
	}
}
