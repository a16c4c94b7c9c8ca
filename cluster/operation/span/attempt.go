package span

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// attempt is one try to run a transaction. It has locks of its own, and is committed or aborted as a whole.
type attempt struct {
	*Transaction
	loans
	discovery discovery
	leases    leases
	assembly  *dynamo.Assembly
	view      *object.View
	stamp     object.Stamp // of the latest evaluation
	ticks     int          // how many readings of the clock that evaluation has

	// Of the running evaluation:
	failed error // of a load
	void   bool  // it has locked keys after its stamp, and so does not count
}

func newAttempt(t *Transaction, h Host, began timing.Time, d request.Discoverer) *attempt {
	memory := t.Memory
	if memory == nil || t.Attempts > 1 {
		memory = new(Memory)
	}
	a := &attempt{Transaction: t, loans: loans{t: t, host: h, began: began, memory: memory}, assembly: &memory.assembly}
	a.assembly.Init(t.Options, t.Op, t.Write, t.level())
	a.discovery.enabled = d != nil
	if d != nil && d.Programs() > 0 {
		a.ends = listEnds(d.Programs() + 1)
	}
	return a
}

// begin names the attempt. age is that of the earlier attempts, or zero.
func (a *attempt) begin(age object.Stamp) (err error) {
	a.id, err = a.issue(0, 1)
	if a.age = age; age.IsZero() {
		a.age = a.id
	}
	return err
}

func (a *attempt) issue(above object.HLC, n int) (object.Stamp, error) {
	hlc, ok := a.host.Tick(above, n)
	if !ok {
		return object.Stamp{}, request.ErrClockCeiling
	}
	return object.Stamp{HLC: hlc, Node: a.Options.ID, Inc: a.Options.Inc}, nil
}

func (a *attempt) run() error {
	a.Touched, a.Written = nil, nil
	var likely []object.KeyRef
	if g := a.Op.Needs().Guess; g != nil && a.Attempts == 1 { // a later attempt knows what the operation has touched
		likely = g.Likely()
	}
	for {
		counts, err := a.evaluate(likely)
		if o := a.Op.Outcome(); o.Batch && o.Members == 0 && err == nil {
			err = ErrDissolved
		}
		if err == nil && counts && a.Confirm != nil {
			err = a.Confirm()
		}
		if err == nil {
			err = a.checkTime()
		}
		if err != nil {
			a.release(a.parts)
			return err
		}
		if likely = nil; counts {
			return commit(a)
		}
	}
}

// evaluate locks all that the operation is known to read, and runs it once. It reports whether that evaluation counts.
func (a *attempt) evaluate(likely []object.KeyRef) (counts bool, err error) {
	reads := a.assembly.Reads()
	a.overwrites = onlyOverwrites(&reads, a.Options)
	a.heads = reads.HeadsSuffice() && !reads.Open
	a.unread = a.overwrites && reads.OnlyOverwrites() && a.Home == nil // a batch on hot keys may take further members
	wants := wantsOf(&reads, 0)
	if err := a.borrow(wants, likely); err != nil {
		return false, err
	}
	a.assembly.Reserve(len(a.keys))
	a.view = a.assembly.Begin(len(reads.Keys))
	latest := object.HLC(0)
	for i := range wants {
		k := &a.view.Keys[i]
		if err := a.open(k, &wants[i]); err != nil {
			return false, err
		}
		latest = max(latest, k.Latest().HLC)
	}
	if a.stamp, a.ticks = (object.Stamp{HLC: a.host.Now()}), max(reads.Ticks, len(a.parts), 1); a.Write {
		if a.stamp, err = a.issue(latest, a.ticks); err != nil {
			return false, err
		}
	}
	in := object.Input{Stamp: a.stamp, Rand: a.host.Random(), First: !slices.ContainsFunc(a.parts, func(p *part) bool { return !p.first })}
	if reads.Open {
		in.Load = a.load
	}
	a.failed, a.void, a.leases.kept = nil, false, nil
	for i := range wants {
		a.keepLease(&wants[i])
	}
	a.discovery.beginEvaluation()
	more, err := a.assembly.Evaluate(in)
	if a.failed != nil && !errors.Is(a.failed, errLate) {
		return false, a.failed
	}
	if a.discovery.guesses > 0 {
		return false, nil // a real error comes again
	}
	if more || a.void || a.failed != nil || err != nil {
		return false, err
	}
	return !a.endChangedLeases(), nil
}

// errLate says that a load does not fit the running evaluation. The next evaluation has all of it from its start.
var errLate = errors.New("span: a loaded key is later than the evaluation")

// load is object.Input.Load.
func (a *attempt) load(more *object.ReadSet) error {
	guesses := a.discovery.guesses
	if a.failed == nil {
		a.failed = a.grow(more)
	}
	if a.failed == nil && a.discovery.guesses > guesses {
		return object.ErrGuessed
	}
	return a.failed
}

func (a *attempt) grow(more *object.ReadSet) error {
	known := len(a.view.Keys)
	wants := slices.DeleteFunc(wantsOf(more, known), func(w want) bool {
		return w.key < known && a.view.Keys[w.key].AllElements && !a.view.Keys[w.key].LiveOnly && !w.text
	})
	if err := a.checkTime(); err != nil {
		return err
	}
	if slices.ContainsFunc(wants, func(w want) bool { return w.key < known && a.keys[nameOf(w.ref)].merged }) {
		return errLate
	}
	if a.discovery.exhausted(a.bytes) {
		return errLate
	}
	for i := range wants {
		w := &wants[i]
		l := a.keys[nameOf(w.ref)]
		w.guessed = !l.serves(w) && a.discovery.guess(w, l, a.void)
	}
	locked := len(a.keys)
	if err := a.borrow(wants, nil); err != nil {
		return err
	}
	// The stamp may be below a write that the primary of a new key knows of, or before an expiry that a reader has seen there.
	a.void = a.void || len(a.keys) > locked
	a.view.Keys = append(a.view.Keys, make([]object.KeyState, len(more.Keys)-known)...)
	for i := range wants {
		if err := a.show(&wants[i], wants[i].key < known); err != nil {
			return err
		}
	}
	return nil
}

// show adds the rows of a want to the view. known says that the view has the key already.
func (a *attempt) show(w *want, known bool) error {
	k := &a.view.Keys[w.key]
	if !known || !w.guessed {
		var loan object.KeyState
		if err := a.open(&loan, w); err != nil {
			return err
		}
		switch {
		case a.Write && loan.Latest().HLC >= a.stamp.HLC:
			return errLate
		case !known:
			*k = loan
			a.keepLease(w)
			k.Look(a.stamp.HLC)
		case !object.Extend(k, &loan):
			return errLate
		}
	}
	if w.guessed && slices.ContainsFunc(w.elements, func(e object.ElementRef) bool { return e.Whole() }) {
		k.AllElements, k.LiveOnly = true, false
	}
	return nil
}
