package machine

import "time"

// Loads are in cores.
const (
	// One core takes over at a load between idleLoad and lightLoad, and keeps the work up to fullLoad. An idle process has all cores,
	// because it then needs fewer samples.
	idleLoad, lightLoad, fullLoad = 0.03, 0.7, 0.85
	// loadMemory is about how far back the load is averaged.
	loadMemory = 100 * time.Millisecond
	// longWait is how long a goroutine may wait for the only core.
	longWait = 25 * time.Millisecond
	// starvedFor is how long such waits must go on if the process has not used that core. Its thread has then waited for the machine, and
	// more threads would usually wait longer. But a process that lacks CPU time for good needs them to get its share.
	starvedFor = 500 * time.Millisecond
	// patience is how long a need for all cores lasts, and how long the load may pause before the process counts as idle.
	patience = time.Second
)

// sample is what the process has done since the previous sample.
type sample struct {
	took, used time.Duration // of the clock, and of CPU time
	waited     time.Duration // the sampling goroutine, for its turn
	longWork   bool          // UseAll was called
}

// policy decides between one core and all cores. The zero value has all cores.
type policy struct {
	one  bool
	load float64
	// For how long the process has not needed all cores, and has had no load.
	calm, idle time.Duration
	late       time.Duration // for how long each sample has waited for longWait
}

func (p *policy) observe(s sample) {
	weight := min(1, float64(s.took)/float64(loadMemory))
	p.load += weight * (float64(s.used)/float64(s.took) - p.load)
	p.calm, p.idle = p.calm+s.took, p.idle+s.took
	if p.load >= idleLoad {
		p.idle = 0
	}
	p.late += s.took
	if s.waited <= longWait {
		p.late = 0
	}
	blocked := p.late > 0 && float64(s.used) > lightLoad*float64(s.took)
	switch {
	case s.longWork || blocked || p.late >= starvedFor || p.load > fullLoad:
		p.one, p.calm = false, 0
	case p.one:
		p.one = p.idle < patience
	default:
		p.one = p.calm >= patience && p.idle == 0 && p.load < lightLoad
	}
}

// interval returns the time until the next sample.
func (p *policy) interval() time.Duration {
	if p.one {
		return 20 * time.Millisecond
	}
	return 250 * time.Millisecond
}
