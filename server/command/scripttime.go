package command

import "github.com/rondokv/rondo/engine/object"

// Scripts name things by the microseconds of TIME, so each script takes its own reading of the hybrid clock. That clock has milliseconds and
// a counter, and the counter stands for the microseconds. Every message carries the clock, so the readings also ascend from node to node.

// maxOvertakes is how often a script takes a new time because another write came first. A new time can give new names to elements,
// which the replicas must be asked for. Without a limit, a script on a busy key might never end. At the limit its time is still unique.
const maxOvertakes = 4

// ticksPerMicro returns how far two readings must be apart to show different microseconds.
func ticksPerMicro(near object.HLC) int { return int(near.PerMilli()/1000) + 1 }

// scriptTime is the TIME of one script. Later evaluations keep it for as long as it is in order.
type scriptTime struct {
	reading   object.HLC // 0 until the script calls TIME
	under     int64      // Steps.Now when the reading was taken
	ordered   bool       // it was taken by an evaluation that may write
	overtakes int
	shown     bool // the running evaluation has returned it
}

// micros returns the time in µs since the Unix epoch. services may be nil.
func (t *scriptTime) micros(s *Steps, services *Services) int64 {
	if !t.shown {
		t.choose(s, services)
		t.shown, s.latest = true, max(s.latest, t.reading)
	}
	perMilli := t.reading.PerMilli()
	return t.reading.UnixMilli()*1000 + int64(t.reading%perMilli*1000/perMilli)
}

// choose takes a new reading, unless that of an earlier evaluation still serves.
func (t *scriptTime) choose(s *Steps, services *Services) {
	if s.latest == 0 {
		for i := range s.v.Keys {
			s.latest = max(s.latest, s.v.Keys[i].Latest().HLC)
		}
	}
	ordered := s.in.Stamp.Node != 0
	switch {
	case t.reading == 0, t.under != s.Now(), ordered && !t.ordered:
	case t.reading < s.latest && t.overtakes < maxOvertakes:
		t.overtakes++
	default:
		return
	}
	t.reading, t.under, t.ordered = s.in.Stamp.HLC, s.Now(), ordered
	if services != nil && services.SkipClock != nil {
		t.reading = services.SkipClock(t.reading, ticksPerMicro(t.reading))
	}
}
