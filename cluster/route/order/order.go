package order

import "github.com/rondokv/rondo/datatype/object"

// Mode is a value of the setting pipeline-order. The zero Mode acts as Strict.
type Mode string

// The modes.
const (
	// Strict lets nothing overlap that could share a transaction over several slots. Weaker steps overlap as with Normal.
	Strict Mode = "strict"
	// Normal lets consecutive reads overlap, and consecutive uses of the same plain overwrite. Nothing overlaps at LINEAR.
	Normal Mode = "normal"
	// Off lets all commands overlap whose slots are known, and that need no two-phase commit.
	Off Mode = "off"
)

// Reach says which slots a step touches.
type Reach uint8

const (
	// OneSlot is Step.Slot only.
	OneSlot Reach = iota
	// BySlot is several slots, each in an operation of its own.
	BySlot
	// Unknown is for a script that begins in Step.Slot, and may touch any other slot.
	Unknown
	// Spanning is several slots, with two-phase commit.
	Spanning
)

// Step describes a command, or consecutive writes of one key that run as one operation.
type Step struct {
	Write, Linear bool
	// Overwrite is the name of the command if it is a plain overwrite, such as SET without a condition. Otherwise it is empty.
	Overwrite string
	Reach     Reach
	Slot      object.Slot
	// MaySpan says that two-phase commit needs no more replicas than the step's level does.
	MaySpan bool

	// Only Next uses the fields below.

	// Class is equal for consecutive steps that can share a transaction or a snapshot. 0 means that the step runs by itself.
	Class int
	// Commands and Bytes are the size of the step.
	Commands, Bytes int
	// Key is a hash of the step's only key. 0 means that the step joins no mixed stage.
	Key uint64
}

// Overlaps reports whether a step may begin while an earlier step on another slot is under way. The relation is transitive.
func Overlaps(m Mode, earlier, next *Step) bool {
	switch {
	case earlier.Reach >= Unknown || next.Reach >= Unknown:
		return false
	case m == Off:
		return true
	case earlier.Linear || next.Linear:
		return false
	case m != Normal && (earlier.MaySpan || next.MaySpan):
		return false
	case earlier.Write || next.Write:
		return next.Overwrite != "" && next.Overwrite == earlier.Overwrite
	}
	return true
}

// Stage is the first Len steps of a pipeline. They run as one transaction if Shared is set, and otherwise overlap.
type Stage struct {
	Len    int
	Shared bool
	// Snapshot qualifies Shared: the stage has only reads, which lock no key unless it keeps changing.
	Snapshot bool
	// Mixed qualifies Shared: the stage has reads. The slot of its last step must store the decision, and its Unlocked reads must be validated.
	Mixed bool
}

// The limits of a shared transaction. Other clients of its keys wait for it.
const (
	MaxCommands = 128
	MaxBytes    = 256 << 10
)

const (
	// spanCost is roughly how many writes of one slot, one after the other, take as long as a two-phase commit.
	spanCost = 3
	// longStage is from how many steps on a stage is cheaper by itself than within a two-phase commit.
	longStage = 8
)

// Next returns the first stage of some steps. REQUIRES: there is at least one step.
func Next(m Mode, steps []Step) Stage {
	writes := 0
	for writes < len(steps) && steps[writes].Write {
		writes++
	}
	if writes == 0 {
		return ofReads(m, steps)
	}
	if n := mixedLen(m, steps); n > 0 {
		return Stage{Len: n, Shared: true, Mixed: true}
	}
	return ofWrites(m, steps[:writes])
}

// Gathers reports whether a read gains from waiting for the next reads, with which it could not overlap.
func Gathers(m Mode, read *Step) bool {
	return read.Class != 0 && read.MaySpan && !Overlaps(m, read, read)
}

// ofReads returns the first stage of steps that begin with a read.
func ofReads(m Mode, steps []Step) Stage {
	n, fit := 0, max(fitting(steps), 1)
	for n < fit && !steps[n].Write && Gathers(m, &steps[n]) {
		n++
	}
	switch first := &steps[0]; {
	case n == 0, n == 1 && first.Reach == OneSlot:
	case first.Linear && n <= spanCost: // at LINEAR, a snapshot is a two-phase commit
	default:
		return Stage{Len: n, Shared: true, Snapshot: true}
	}
	return Stage{Len: 1}
}

// ofWrites returns the first stage of some writes.
func ofWrites(m Mode, steps []Step) Stage {
	first, fit := withoutSpan(m, steps), fitting(steps)
	n, cost := 0, 0
	for stage := first; stage.Len < longStage && n+stage.Len <= fit && maySpan(steps[n:n+stage.Len]); {
		if steps[n].Reach == Spanning {
			cost += spanCost
		} else {
			cost++
		}
		n += stage.Len
		if n == fit {
			break
		}
		stage = withoutSpan(m, steps[n:])
	}
	if cost > spanCost {
		return Stage{Len: n, Shared: true}
	}
	return first
}

// withoutSpan returns the first stage if no transaction is shared between slots.
func withoutSpan(m Mode, steps []Step) Stage {
	overlapping, inSlot := 1, 0
	for overlapping < len(steps) && Overlaps(m, &steps[0], &steps[overlapping]) {
		overlapping++
	}
	for inSlot < len(steps) && steps[inSlot].beginsIn(steps[0].Slot) {
		inSlot++
	}
	inSlot = fitting(steps[:inSlot])
	if inSlot > 1 && inSlot >= min(overlapping, longStage) {
		return Stage{Len: inSlot, Shared: true}
	}
	return Stage{Len: overlapping}
}

func (s *Step) beginsIn(slot object.Slot) bool {
	return s.Slot == slot && (s.Reach == OneSlot || s.Reach == Unknown)
}

// fitting returns how many of the first steps fit into one transaction.
func fitting(steps []Step) int {
	commands, bytes := 0, 0
	for i := range steps {
		s := &steps[i]
		commands, bytes = commands+s.Commands, bytes+s.Bytes
		if s.Class == 0 || s.Class != steps[0].Class || commands > MaxCommands || bytes > MaxBytes {
			return i
		}
	}
	return len(steps)
}

func maySpan(steps []Step) bool {
	for i := range steps {
		if !steps[i].MaySpan && steps[i].Reach != Spanning {
			return false
		}
	}
	return true
}
