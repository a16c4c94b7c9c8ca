package order

import "slices"

// docs/design/node.md#mixed-stages explains why a mixed stage keeps the order.

const (
	// minInterruptions is how often reads must come between writes. With fewer interruptions, separate stages are nearly as fast.
	minInterruptions = 3
	// MaxMixedSteps limits a mixed stage, since the chance of a conflict grows with the square of its length.
	MaxMixedSteps = 64
)

// mixedLen returns how many of the first steps form a mixed stage; 0 if none do. REQUIRES: the first step is a write.
func mixedLen(m Mode, steps []Step) (n int) {
	interruptions, lastRead, overlapping := 0, 0, 0
	for i := range fitting(steps[:min(len(steps), MaxMixedSteps)]) {
		s := &steps[i]
		if i > 0 && !Overlaps(m, &steps[i-1], s) {
			overlapping = 0
		}
		overlapping++
		switch {
		case s.Key == 0 || !s.MaySpan || overlapping == longStage:
			return n
		case !s.Write:
			if steps[i-1].Write {
				interruptions++
			}
			lastRead = i
		case interruptions >= minInterruptions && !writesSlotOf(steps[:lastRead], s): // the last slot's writes take effect after all reads
			n = i + 1
		}
	}
	return n
}

func writesSlotOf(steps []Step, other *Step) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return s.Write && s.Slot == other.Slot })
}

// Unlocked reports whether step i of a mixed stage is a read outside the transaction. The stage does not write the key of such a read.
func Unlocked(stage []Step, i int) bool {
	return !slices.ContainsFunc(stage, func(s Step) bool { return s.Write && s.Key == stage[i].Key })
}

// Separate keeps steps out of mixed stages.
func Separate(steps []Step) {
	for i := range steps {
		steps[i].Key = 0
	}
}

// Outcome is how a mixed stage has ended.
type Outcome uint8

const (
	// Answered says that all commands have their results.
	Answered Outcome = iota
	// Divided says that some reads must run by themselves. No key was locked.
	Divided
	// Aborted says that the transaction has failed, and has stored nothing.
	Aborted
)

// Backoff limits the work that failed mixed stages waste. A failure adds to a debt, which answered stages pay off. A failure that would
// exceed the highest debt begins a pause. The zero Backoff has no debt.
type Backoff struct {
	debt  int
	pause int // how many further stages are skipped
}

const (
	abortDebt, divisionDebt, answerCredit = 4, 1, 1
	// maxDebt lets a few failures in a row pass as chance.
	maxDebt = 8 * abortDebt
	// pauseStages is long, because a try on hot keys also turns the plain operations of other clients into transactions.
	pauseStages = 1024
)

// Try reports whether the next mixed stage may run. Otherwise it counts the stage as skipped.
func (b *Backoff) Try() bool {
	if b.pause == 0 {
		return true
	}
	b.pause--
	return false
}

// Record takes the outcome of a stage that has run.
func (b *Backoff) Record(o Outcome) {
	change := [...]int{Answered: -answerCredit, Divided: divisionDebt, Aborted: abortDebt}[o]
	b.debt = max(b.debt+change, 0)
	if b.debt > maxDebt {
		b.debt, b.pause = maxDebt, pauseStages
	}
}
