package sim

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// I42: a write runs at most once. Recovery, batches and new attempts may evaluate it many times, but the rows of only one evaluation reach
// any store, and the client gets the reply of that evaluation. I1 and I35 add that an acknowledged write has run.
//
// A repeat or a renewal covers a first run that may be stored too. Then no run may be later than the run that the client was told of.

// noteStored checks a stamp of the operation that a node has stored.
func (r *record) noteStored(w *world, stamp object.Stamp) {
	if run := r.evaluationOf(stamp); !slices.Contains(r.runs, run) {
		r.runs = append(r.runs, run)
		r.checkOnce(w)
	}
}

// evaluationOf returns the first stamp of the evaluation that has taken a stamp.
func (r *record) evaluationOf(stamp object.Stamp) (first object.Stamp) {
	for _, e := range r.evaluations {
		if e.Node == stamp.Node && e.Inc == stamp.Inc && e.HLC <= stamp.HLC {
			first = object.MaxOf(first, e)
		}
	}
	return first
}

func (r *record) checkOnce(w *world) {
	key := r.commands[0].key
	if len(r.runs) == 0 || w.plan.has(featureLazy) && (w.plan.groupOf(key) == nil || w.plan.groupOf(key).ledger) {
		return
	}
	w.totals.once += b2u(len(r.evaluations) > 1)
	if len(r.runs) > 1 && !r.covered {
		w.fail("I42 once", key, "the runs %v are stored: %v", r.runs, r)
	}
	if r.outcome != succeeded {
		return
	}
	answered := r.results[0].stamp
	for _, run := range r.runs {
		if answered.Before(run) || run != answered && !r.covered {
			w.fail("I42 once", key, "the run %v is stored, but the reply is that of %v: %v", run, answered, r)
		}
	}
}
