package sweep

import "time"

// Interval is the pause between passes while the sweep keeps up.
const Interval = 100 * time.Millisecond

const (
	// maxLag is the lag above which the sweep is behind.
	maxLag = time.Second
	// drainShare is the share of the removed expiries that writers may not replace while the sweep is behind.
	drainShare = 0.25
	// fade is the time constant with which the debt falls after the sweep has caught up. Writers would otherwise return at full speed.
	fade = 2 * time.Second

	// hurryDebt is the debt at which the sweep works hardest, and above which writers wait.
	hurryDebt = 10_000
	// milliDebt is the further debt at which an expiry costs its writer a millisecond.
	milliDebt = 50_000
	// maxDebt keeps the delay of one expiry below a second.
	maxDebt = hurryDebt + 30*milliDebt

	leastPause            = 10 * time.Millisecond // without debt
	leastCalls, mostCalls = 128, 512
)

// Pass is the result of one pass. Its counts are entries of the expiry index. Only Removed includes partitions with another primary.
type Pass struct {
	Elapsed time.Duration // since the end of the previous pass
	Lag     time.Duration // the age of the oldest entry that no pass has read
	Added   int64         // during Elapsed
	Deleted int64         // during Elapsed, by clients too
	Due     int           // entries that the pass has tried to remove
	Removed int           // entries whose removal has succeeded, even if it has changed nothing
	Failed  bool          // the sweep rests for a while
}

// Pace is the state between passes. The zero value is a sweep that keeps up.
type Pace struct {
	behind bool
	debt   float64
}

// After returns the pace that follows a pass.
func (p Pace) After(pass Pass) Pace {
	if pass.Failed || 2*pass.Removed < pass.Due { // neither more CPU time nor fewer writes would help
		return Pace{}
	}
	swept := min(int64(pass.Removed), pass.Deleted)
	behind, change := pass.Lag > maxLag, float64(pass.Added-pass.Deleted)+drainShare*float64(swept)
	if !behind || !p.behind { // the entries may be from a time in which the sweep kept up or rested
		change = min(change, 0) - p.debt*pass.Elapsed.Seconds()/fade.Seconds()
	}
	return Pace{behind: behind, debt: min(max(p.debt+change, 0), maxDebt)}
}

// Behind reports whether the sweep is late, and able to catch up.
func (p Pace) Behind() bool { return p.behind }

// Pause returns how long the sweep rests after a pass that has left work.
func (p Pace) Pause(took time.Duration) time.Duration {
	return time.Duration((1 - p.hurry()) * float64(min(max(took, leastPause), Interval)))
}

// Calls returns how many removals share one wait. After each wait the sweep queues behind the clients, so this is its weight on a busy node.
func (p Pace) Calls() int { return leastCalls + int(p.hurry()*(mostCalls-leastCalls)) }

func (p Pace) hurry() float64 { return min(p.debt/hurryDebt, 1) }

// Delay returns how long a connection waits for each expiry that it sets.
func (p Pace) Delay() time.Duration {
	excess := max(p.debt-hurryDebt, 0) / milliDebt
	return time.Duration(excess * excess * float64(time.Millisecond))
}
