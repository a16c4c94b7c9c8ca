package conflict

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// NoKeyspace is the name under which keys without a rule are counted.
const NoKeyspace = "(none)"

// logEvery is the least time between two samples of one keyspace.
const logEvery = 10 * time.Second

// maxSamples is how many samples may wait for the log: more than a node has keyspaces.
const maxSamples = 512

// Monitor counts and logs the conflicts of one node. Its methods may be called concurrently.
type Monitor struct {
	log       *slog.Logger
	keyspaces atomic.Pointer[object.PrefixTable[*keyspace]] // the last has the empty prefix, so every key has a keyspace
	// samples holds at most one sample of each keyspace. While it is full, conflicts are only counted.
	samples chan sample
}

// Counts are the figures of one keyspace since the node started.
type Counts struct {
	Keyspace  string // the prefix as valid UTF-8, or NoKeyspace. No two keyspaces have the same name
	Discarded uint64 // writes that last-write-wins discarded
	Siblings  uint64 // writes and merges that left a key with more than one sibling
}

type keyspace struct {
	mu      sync.Mutex // never held across I/O
	counts  Counts
	sampled uint64    // counts.Discarded up to and including the last sample
	due     time.Time // when the next sample may be taken
	queued  bool      // the last sample is not logged yet
}

// NewMonitor returns a monitor for the keyspaces with these prefixes. A key belongs to the keyspace with the longest matching prefix.
func NewMonitor(prefixes []string, log *slog.Logger) *Monitor {
	m := &Monitor{log: log, samples: make(chan sample, maxSamples)}
	m.keyspaces.Store(new(object.PrefixTable[*keyspace]))
	m.SetPrefixes(prefixes)
	return m
}

// SetPrefixes replaces the keyspaces. A keyspace that stays keeps its counts. REQUIRES: no other call of SetPrefixes runs.
func (m *Monitor) SetPrefixes(prefixes []string) {
	known := map[string]*keyspace{}
	for _, old := range *m.keyspaces.Load() {
		known[old.Prefix] = old.Value
	}
	prefixes = append(slices.Clone(prefixes), "")
	slices.Sort(prefixes)
	keyspaces := object.NewPrefixTable(slices.Compact(prefixes), func(p string) (string, *keyspace) {
		if k := known[p]; k != nil {
			return p, k
		}
		return p, &keyspace{counts: Counts{Keyspace: nameOf(p)}}
	})
	m.keyspaces.Store(&keyspaces)
}

// nameOf returns the name of a keyspace. Two keyspaces with one name would make Prometheus refuse all metrics of the node.
func nameOf(prefix string) string {
	switch prefix {
	case "":
		return NoKeyspace
	case NoKeyspace:
		return `\x28` + NoKeyspace[1:]
	}
	return escape([]byte(prefix))
}

// Discarded counts the writes that a merge of a key discarded, and may queue the first of them for the log. It does no I/O, and
// keeps no reference to its arguments.
func (m *Monitor) Discarded(key object.KeyRef, loss *object.Loss) {
	k, now := m.keyspaces.Load().Find(key.Name), time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.counts.Discarded
	k.counts.Discarded += uint64(loss.Writes)
	if k.queued || now.Before(k.due) {
		return
	}
	select {
	case m.samples <- sample{keyspace: k, attrs: describe(k.counts.Keyspace, key, loss), skipped: before - k.sampled}:
		k.sampled, k.due, k.queued = before+1, now.Add(logEvery), true
	default:
	}
}

// Siblings counts a write or a merge that left the key with more than one sibling.
func (m *Monitor) Siblings(name []byte) {
	k := m.keyspaces.Load().Find(name)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counts.Siblings++
}

// Counts returns the figures of every keyspace, including keyspaces that have had no conflict.
func (m *Monitor) Counts() []Counts {
	keyspaces := *m.keyspaces.Load()
	all := make([]Counts, len(keyspaces))
	for i := range keyspaces {
		k := keyspaces[i].Value
		k.mu.Lock()
		all[i] = k.counts
		k.mu.Unlock()
	}
	return all
}

// Run logs the samples until ctx ends. While the log is stalled, a keyspace whose sample is waiting only counts.
func (m *Monitor) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-m.samples:
			m.log.LogAttrs(ctx, slog.LevelInfo, "last-write-wins discarded a write", append(s.attrs, slog.Uint64("skipped", s.skipped))...)
			s.keyspace.mu.Lock()
			s.keyspace.queued = false
			s.keyspace.mu.Unlock()
		}
	}
}
