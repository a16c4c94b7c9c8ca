package span

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Transaction is one operation on keys of several slots.
type Transaction struct {
	Op                    request.Op
	Write                 bool
	ReadLevel, WriteLevel quorum.Choice
	SlotOf                func(object.KeyRef) object.Slot
	Limits                Limits
	Options               *local.Options // of the node's partitions
	Timeout               timing.Time    // of a call
	// Detach begins calls and returns at once. When they have ended, it calls then on another goroutine. If Detach is nil, Run waits for Finish.
	Detach func(calls []*Call, then func(Host))
	// Memory is nil, or empty memory for the first attempt.
	Memory *Memory
	// Home is set for the transaction of a dynamo.HomeBatch.
	Home *Home
	// Finds is called before keys are locked, except for the first keys of the first attempt. An error ends Run, and nothing was stored.
	// Finds may be nil, and must not keep the keys.
	Finds func([]object.KeyRef) error
	// Confirm is called before the commit, while all keys are locked. An error ends the attempt, and nothing was stored. Confirm may be nil,
	// and must not wait for a lock.
	Confirm func() error
	// Validation may be nil. REQUIRES: Validation or Home is nil.
	Validation *Validation

	// Results of Run:
	Touched, Written []object.Slot // the slots that the last attempt has read or changed, and those that it has changed
	Attempts         int
	Rivals           map[object.Slot]wire.Home // see wire.StepReply.Rival

	courier  Courier
	lost     bool        // the previous attempt has lost its keys
	mostKeys int         // that an attempt has asked for
	queued   timing.Time // how long its locks have waited for their turn, as far as that is known
}

// Validation makes a commit depend on keys that the transaction has not locked. Unlike Confirm, it runs when plain reads wait for the
// changed keys. See docs/design/node.md#mixed-stages.
type Validation struct {
	// Holds is called between Prepare and Commit. It must not wait for a lock. If it returns false, Run returns ErrInvalid.
	Holds func() bool
	// HomeSlot stores the decision, even if it does not change. It has no prepared entry, so plain reads do not wait for its keys.
	// REQUIRES: the operation declares a key in this slot.
	HomeSlot object.Slot
}

// Limits bound a transaction. A zero field has no limit.
type Limits struct {
	Keys  int
	Bytes int // of the rows that it reads and writes
	Time  timing.Time
}

// Limit names a field of Limits.
type Limit uint8

// The limits.
const (
	LimitKeys Limit = iota + 1
	LimitBytes
	LimitTime
)

// LimitError says that a transaction has gone past a limit. Nothing was stored.
type LimitError struct {
	Limit Limit
	Most  int64 // the value in Limits
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("span: the transaction needs more than %d %s", e.Most, [...]string{LimitKeys: "keys", LimitBytes: "bytes", LimitTime: "ns"}[e.Limit])
}

// Errors that say that nothing was stored.
var (
	// ErrAlone says that the node has become standalone.
	ErrAlone = errors.New("span: the node is standalone")
	// ErrDissolved says that the operation is a batch without members.
	ErrDissolved = errors.New("span: the batch is dissolved")
	// ErrInvalid says that the Validation has failed.
	ErrInvalid = errors.New("span: the validation has failed")
)

const (
	// patience is for how many timeouts a transaction is tried again after failures, and how long an unknown outcome is asked for.
	patience = 4
	// leastAttempts is how often it is tried in any case. An attempt of a large transaction may take longer than all patience.
	leastAttempts = 4
	// unavailableAttempts is how often it is tried while replicas are missing. Nodes notice that one is back at different times.
	unavailableAttempts = 6
)

// Run runs the transaction, in as many attempts as it takes. After a request.TimeoutError whose Progress is Unknown it may still take
// effect. After any other error nothing was stored.
func (t *Transaction) Run(h Host) error {
	began := h.Time()
	failing := began // since when all attempts have failed for other reasons than a conflict
	var age object.Stamp
	var failures pauses
	discoverer := t.Op.Needs().Discovery
	t.courier = h
	for {
		t.Attempts++
		a := newAttempt(t, metered(h, t.Options), began, discoverer)
		err := a.begin(age)
		if err == nil {
			age, err = a.age, a.run()
		}
		if discoverer != nil && t.Home == nil && mayBeOfGuess(err) { // the next attempts load only the rows that the operation asks for
			discoverer.Forget()
			discoverer = nil
			continue
		}
		if !mayPass(err, failures.tries) {
			return err
		}
		// A conflict uses up no patience. The transaction keeps its age, so it gets its turn after the older transactions.
		now := h.Time()
		t.lost = errors.Is(err, errLost)
		if t.lost {
			failing = min(now, began+timing.MaxBusyWait)
		} else if t.Home.overdue(now) {
			return err
		}
		if t.Attempts >= leastAttempts && now > failing+patience*t.Timeout {
			return givenUp(err)
		}
		if late := a.checkTime(); late != nil {
			return late
		}
		if (!t.lost || t.Attempts >= leastAttempts) && !failures.sleep(h) {
			return givenUp(err)
		}
	}
}

// mayPass reports whether an attempt has stored nothing, and the next one may succeed.
func mayPass(err error, failures int) bool {
	if timeout, ok := errors.AsType[*request.TimeoutError](err); ok {
		return timeout.Progress == request.NotStarted
	}
	if unavailable, ok := errors.AsType[*quorum.UnavailableError](err); ok {
		return unavailable.Have >= unavailable.Need || failures < unavailableAttempts
	}
	return errors.Is(err, errLost) || errors.Is(err, request.ErrOverloaded) || errors.Is(err, request.ErrClockCeiling)
}

func givenUp(err error) error {
	if errors.Is(err, errLost) {
		return timeout(request.NotStarted)
	}
	return err
}

func timeout(p request.Progress) error {
	return &request.TimeoutError{Acks: quorum.Count{Need: 1, Of: 1}, Progress: p}
}

// level returns the level by which the transaction is judged.
func (t *Transaction) level() quorum.Choice {
	if t.Write {
		return t.WriteLevel
	}
	return t.ReadLevel
}

// lockLevel returns the level at which keys are read. Primaries raise it to a majority, and the locks make that linearizable.
func (t *Transaction) lockLevel() quorum.Choice {
	if t.ReadLevel.Level == quorum.Linear {
		return atQuorum()
	}
	return t.ReadLevel
}
