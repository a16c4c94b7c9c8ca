package dynamo

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// A script finds out as it runs which keys and elements it has to see (object.ReadSet.Open). On a node that is alone they are loaded into
// its view on the way, and it runs once. On a ring of several it first runs on this node's own rows, and nothing of that counts. Then all that
// it has touched is gathered as for any other operation, and it runs again. Where that takes it to other keys, both happen once more.
// A transaction that writes needs less: see summary.go.

// errLate says that a row was loaded which is stamped above the operation, or has expired since it began. It runs again with a later stamp.
var errLate = errors.New("dynamo: a loaded row is later than the operation")

// exploreTries is how often an operation is run to find out what it reads, before it is gathered.
const exploreTries = 8

// explore runs an open operation on this node's own rows, to learn what it reads.
func (co *coordinator) explore(r *call, reads *object.ReadSet) {
	x := &r.exec
	x.in.Frequency, x.in.Secret, x.in.MayPage = co.opts.Frequency, &co.opts.Secret, r.mayPage(co.env)
	r.limitMemory(co.opts.HasRoom)
	for range exploreTries {
		r.steps.ReadOnly = true
		err := co.loadView(x, &r.steps, r.Slot, reads, fromData)
		if err == nil {
			if hlc, ok := co.host.Tick(x.latest(), max(reads.Ticks, 1)); ok {
				x.in.Load = co.loader(r)
				x.Step(r.Op, object.Stamp{HLC: hlc, Node: co.opts.ID, Inc: co.opts.Inc}, co.host.Random())
				x.in.Load = nil
			}
		}
		r.steps.ReadOnly = false
		*reads = r.reads()
		if err != nil || x.budget.Err() != nil || !x.mutation.WantsMore() {
			return // an error comes again when the rows are gathered
		}
	}
}

// answerIfLeft answers a transaction that has left its slot when it was explored, and reports whether it has. Nothing need be gathered: the
// operation is right over several slots, whatever the replicas have.
func (tx *transactions) answerIfLeft(op *operation) bool {
	if !OutcomeOf(op.req.Op).Left || op.req.needsEntry() {
		return false
	}
	tx.ops.answer(op.req, nil, 0)
	tx.ops.linger(op)
	return true
}

// loader returns what adds rows of this partition to the view of a request.
func (co *coordinator) loader(r *call) func(*object.ReadSet) error {
	return func(more *object.ReadSet) error {
		return r.grow(more, func(int) (*env, object.Slot) { return co.env, r.Slot })
	}
}

// grow adds keys and elements to a view. where says which partition and slot a key is of.
func (r *call) grow(more *object.ReadSet, where func(key int) (*env, object.Slot)) error {
	x, s := &r.exec, &r.steps
	if len(more.Keys) > cap(x.View.Keys) { // states are large, and append would copy them more often
		x.View.Keys = slices.Grow(x.View.Keys, len(more.Keys))
	}
	for i := len(x.View.Keys); i < len(more.Keys); i++ {
		en, slot := where(i)
		x.View.Keys = append(x.View.Keys, object.KeyState{Scope: object.ScopeType})
		if _, err := en.store.Key(&x.View.Keys[i], slot, more.Keys[i]).LoadRow(s, nil, false); err != nil {
			return err
		}
		if err := r.settleGrown(i, more, where); err != nil {
			return err
		}
	}
	for i, e := range more.Elements {
		en, slot := where(e.Key)
		one := object.ReadSet{Keys: more.Keys, Elements: more.Elements[i : i+1]}
		if err := en.store.LoadElements(x.View.Keys, s, slot, &one); err != nil {
			return fmt.Errorf("read key: %w", err)
		}
		if err := r.settleGrown(e.Key, more, where); err != nil {
			return err
		}
	}
	return nil
}

// settleGrown makes a key ready to be seen after something of it was loaded.
func (r *call) settleGrown(key int, more *object.ReadSet, where func(key int) (*env, object.Slot)) error {
	en, slot := where(key)
	k := &r.exec.View.Keys[key]
	counts := k.Row.Summaries
	if err := en.store.Key(k, slot, more.Keys[key]).Ready(); err != nil {
		return err
	}
	now, loadedUnder := r.exec.in.Stamp.HLC, k.Clear
	k.Look(now)
	// Elements are loaded and counted as of the node's clock, which goes on while a script runs. A key or a field that has expired since the
	// operation's stamp was taken for dead, though the operation sees it alive.
	keyExpired := k.Row.HasElements && k.Clear.Before(loadedUnder)
	fieldsExpired := en.host.Now().Millis() > now.Millis() && !slices.Equal(counts, k.Row.Summaries) &&
		slices.ContainsFunc(counts, func(s object.Summary) bool { return s.Expires != 0 })
	if keyExpired || fieldsExpired || r.Write && k.Latest().HLC >= now {
		return errLate
	}
	return nil
}
