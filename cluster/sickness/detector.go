package sickness

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/internal/backoff"
)

// Interval is the time that one Sample covers. The constants below count samples.
const Interval = time.Second

const (
	// A node is slow if slowSamples of the last window samples say so. One long pause is a single sample.
	window, slowSamples = 5, 4
	// stuckSamples is how many samples in a row must show a full or hanging disk. Equal nodes fill up within that time.
	stuckSamples = 2
	// tierSamples is the same for an unreachable tier. Peers need up to 3 seconds to notice a shared outage, and 5 to notice its end.
	tierSamples = 5
	// A node recovers after firstCalm samples without a symptom. Each relapse within relapseWithin doubles that, up to longestCalm,
	// because a node may look well only while it is avoided.
	firstCalm, longestCalm, relapseWithin = 5, 320, 600
	// longestCatchUp limits CatchingUp. Partitions that still have hints keep their primaries after that.
	longestCatchUp = 300
)

const (
	// A delay is a symptom if it reaches its threshold, and is factor times that of the peers.
	slowSync, hangingSync, starvedLag = 50 * time.Millisecond, 2 * time.Second, 25 * time.Millisecond
	factor                            = 5
	// workingCPU is the Sample.CPU from which late timers are due to the node's own work. That work would make the next primary as slow.
	workingCPU = 0.25
	// queuesPerSync is a generous count of how often a synced write waits behind other goroutines: after each system call and handover.
	queuesPerSync = 30
	// unknownDelay is assumed for peers that do not answer, so that only a severe symptom counts.
	unknownDelay = 100 * time.Millisecond
)

// Tier says whether a node can read its cold keys. Peers exchange the values, so they are permanent.
type Tier uint8

// The states of a storage tier.
const (
	TierUnknown Tier = iota // the node has not reported yet
	TierUp                  // also on a node that has no tier
	TierDown
)

// Vitals are the measurements of one node.
type Vitals struct {
	Full bool          // the store refuses writes
	Sync time.Duration // of a small synced write; if one is under way, at least its age
	Log  time.Duration // of a write to the log. It usually needs no sync, so a stall stands out more than in Sync
	Lag  time.Duration // how late a timer wakes a goroutine, on average
	Tier Tier
}

// Suspicious reports whether the vitals could show a symptom, so that those of the peers are needed.
func (v Vitals) Suspicious() bool {
	return v.Full || v.Tier == TierDown || max(v.Sync, v.Log) >= slowSync || v.Lag >= starvedLag
}

// Sample is what a node knows after one Interval.
type Sample struct {
	Vitals
	Peers  []Vitals      // the Detector.Recent of some peers
	Queue  time.Duration // how long a goroutine waits behind the node's own work, on average
	CPU    float64       // the share of its processors that the process has used, 0 to 1
	Busy   bool          // a large operation explains delays
	Behind bool          // a peer knows of writes that this node lacks, or has not answered
}

// Detector judges one node. The zero Detector is Healthy.
type Detector struct {
	state    State
	recent   [window]Vitals // the latest first
	symptoms [window]State  // the latest first
	age      int            // samples since the state has changed
	calm     int            // samples since the last symptom
	needCalm int            // 0: the node was never sick
}

// State returns the result of the last Step.
func (d *Detector) State() State { return d.state }

// Recent returns the vitals that peers compare themselves with. A delay shows at once and fades slowly, which favours "all are slow".
func (d *Detector) Recent() Vitals {
	var sum Vitals
	for _, v := range d.recent {
		sum.Sync, sum.Log, sum.Lag = sum.Sync+v.Sync, sum.Log+v.Log, sum.Lag+v.Lag
	}
	last := d.recent[0]
	return Vitals{Full: last.Full, Tier: last.Tier, Sync: max(last.Sync, sum.Sync/window), Log: max(last.Log, sum.Log/window), Lag: max(last.Lag, sum.Lag/window)}
}

// Step takes the next sample, and returns the node's state.
func (d *Detector) Step(s Sample) State {
	copy(d.recent[1:], d.recent[:])
	d.recent[0] = s.Vitals
	symptom := d.symptomOf(s)
	if s.Busy && symptom != DiskFull && symptom != TierUnreachable && symptom != Healthy {
		return d.state
	}
	copy(d.symptoms[1:], d.symptoms[:])
	d.symptoms[0], d.age, d.calm = symptom, d.age+1, d.calm+1
	if symptom != Healthy {
		d.calm = 0
	}
	switch {
	case symptom != Healthy && d.lasts():
		d.sicken(symptom)
	case d.state.Impaired() && d.calm >= d.needCalm:
		d.state, d.age = CatchingUp, 0
	case d.state == CatchingUp && (!s.Behind && symptom == Healthy || d.age >= longestCatchUp):
		d.state, d.age = Healthy, 0
	}
	return d.state
}

// symptomOf compares a sample with the peers. An impaired node must get twice as good as the limits, and must accept writes.
func (d *Detector) symptomOf(s Sample) State {
	usual := median(s.Peers)
	explained := max(factor*s.Lag, queuesPerSync*s.Queue) // a sync may take this long without any fault of the disk
	exceeds := func(own, threshold, peers time.Duration) bool {
		if d.state.Impaired() {
			own *= 2
		}
		return own >= max(threshold, factor*peers)
	}
	switch {
	case s.Full && (!usual.Full || d.state.Sick()):
		return DiskFull
	case s.Sync >= hangingSync && exceeds(s.Sync, explained, usual.Sync):
		return DiskHanging
	case s.Tier == TierDown && mostReachTier(s.Peers):
		return TierUnreachable
	case s.CPU < workingCPU && exceeds(s.Lag, starvedLag, usual.Lag):
		return CPUStarved
	case exceeds(s.Sync, max(slowSync, explained), usual.Sync), exceeds(s.Log, max(slowSync, explained), usual.Log):
		return DiskSlow
	}
	return Healthy
}

// lasts reports whether the latest symptom makes the node sick, or changes the cause of its sickness.
func (d *Detector) lasts() bool {
	latest, count := d.symptoms[0], 0
	if latest == TierUnreachable {
		return d.repeats(tierSamples)
	}
	stuck := latest == DiskFull || latest == DiskHanging
	if stuck && d.repeats(stuckSamples) {
		return true
	}
	for _, s := range d.symptoms {
		if s == latest || s != Healthy && s != TierUnreachable && !d.state.Impaired() {
			count++
		}
	}
	return count >= slowSamples
}

// repeats reports whether the last samples have all shown the same symptom.
func (d *Detector) repeats(samples int) bool {
	return !slices.ContainsFunc(d.symptoms[:samples], func(s State) bool { return s != d.symptoms[0] })
}

func (d *Detector) sicken(cause State) {
	switch {
	case d.state.Impaired():
	case d.needCalm != 0 && d.age <= relapseWithin:
		d.needCalm = backoff.Doubling[int]{First: firstCalm, Longest: longestCalm}.Next(d.needCalm)
	default:
		d.needCalm = firstCalm
	}
	d.state, d.age = cause, 0
}

// mostReachTier counts only the peers that report their tier.
func mostReachTier(peers []Vitals) bool {
	lead := 0
	for _, p := range peers {
		switch p.Tier {
		case TierUp:
			lead++
		case TierDown:
			lead--
		}
	}
	return lead > 0
}

// median returns the vitals that more than half of the peers are at least as good as.
func median(peers []Vitals) Vitals {
	if len(peers) == 0 {
		return Vitals{Sync: unknownDelay, Log: unknownDelay, Lag: unknownDelay}
	}
	var syncs, logs, lags []time.Duration
	full := 0
	for _, p := range peers {
		syncs, logs, lags = append(syncs, p.Sync), append(logs, p.Log), append(lags, p.Lag)
		if p.Full {
			full++
		}
	}
	slices.Sort(syncs)
	slices.Sort(logs)
	slices.Sort(lags)
	return Vitals{Full: 2*full >= len(peers), Sync: syncs[len(peers)/2], Log: logs[len(peers)/2], Lag: lags[len(peers)/2]}
}
