package migrate

import "time"

// Phase is a step of an import.
type Phase uint8

// The phases, in the order in which they come. An import from a cluster is in the earliest phase of any of its masters.
const (
	Connecting Phase = iota
	Receiving        // the source makes and sends its snapshot
	Loading          // the snapshot is written to the target
	Following        // the source's changes are written to the target
	Scanning         // instead of the phases above
	Comparing
	Checking // the types of the keys, before any other phase
)

func (p Phase) String() string {
	return [...]string{"connecting", "receiving the snapshot", "loading the snapshot", "following", "copying", "comparing", "checking"}[p]
}

// Progress is the state of an import.
type Progress struct {
	Phase Phase
	// Done and Total count bytes of the snapshot, or keys while checking, scanning and comparing. Total is 0 while it is not known.
	Done, Total int64

	Keys    int64         // of the snapshot that were loaded
	Changes int64         // commands of the stream that were applied
	Behind  int64         // bytes of the stream that are not applied
	Lag     time.Duration // the age of the oldest change that the target lacks
	Stale   int64         // keys that wait to be copied again
	Trouble error         // why a source is unreachable, or endpoint.ErrCutOff
}

// lagMeter turns offsets of a stream into time.
type lagMeter struct{ seen []sighting }

// sighting says that the source had reached an offset at some time.
type sighting struct {
	offset int64
	at     time.Time
}

// lag records the source's offset, and returns how long the source has been beyond the target's offset.
func (m *lagMeter) lag(source, target int64, now time.Time) time.Duration {
	if n := len(m.seen); n == 0 || m.seen[n-1].offset < source && now.Sub(m.seen[n-1].at) >= time.Second {
		m.seen = append(m.seen, sighting{source, now})
	}
	for len(m.seen) > 0 && m.seen[0].offset <= target {
		m.seen = m.seen[1:]
	}
	if len(m.seen) == 0 {
		return 0
	}
	return now.Sub(m.seen[0].at)
}
