package span

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// A transaction is large from so many steps on, or so many keys in its steps.
	largeSteps, largeKeys = 1024, 4096
	// timePerKey is how long the coordinator may compute for each key between two steps, apart from scripts.
	timePerKey = timing.Millisecond / 100
	// limitPerKey is how much longer than Limits.Time a large transaction may take for each key.
	limitPerKey = timing.Millisecond / 5
)

// timeLimit returns how long the transaction may take. A fixed limit would stop a queue for good, once its backlog is large enough.
func (t *Transaction) timeLimit() timing.Time {
	if t.mostKeys < largeKeys {
		return t.Limits.Time
	}
	return t.Limits.Time + timing.Time(t.mostKeys)*limitPerKey
}

// meteredHost keeps the node busy while the steps of a large transaction succeed. The transaction then keeps its keys, and the operations that
// wait for these keys do not time out.
type meteredHost struct {
	Host
	progress    func(pause timing.Time)
	steps, keys int
}

// metered returns the host of one attempt.
func metered(h Host, o *local.Options) Host {
	return &meteredHost{Host: h, progress: o.Progress}
}

// Run implements Host.
func (h *meteredHost) Run(calls []*Call) {
	h.Host.Run(calls)
	steps, keys := 0, 0
	for _, c := range calls {
		if c.Err == nil {
			steps, keys = steps+1, keys+len(c.Step.Keys)
		}
	}
	countDone(h, steps, keys)
}

// countDone counts steps that have succeeded, as Calls or as multi-steps, if the host is metered.
func countDone(host Host, steps, keys int) {
	h, ok := host.(*meteredHost)
	if !ok || steps == 0 {
		return
	}
	if h.steps, h.keys = h.steps+steps, h.keys+keys; h.steps >= largeSteps || h.keys >= largeKeys {
		h.progress(timing.Time(h.keys) * timePerKey)
	}
}

// leases keeps the keys of a large transaction from expiring while it locks further keys. Nobody can renew a locked key, so a script that
// checks a lease could otherwise never succeed on a large backlog. Nobody else can take the lease meanwhile either.
//
// Replicas still hide all rows from before the expiry. So the transaction may only read or delete such a key.
type leases struct {
	kept  []int            // the keys of the running evaluation that are shown after their expiry
	ended map[keyName]bool // the keys that expire after all, because an evaluation has changed them
}

// keepLease shows a key of the view if it has expired since its loan. REQUIRES: the key is as open has filled it.
func (a *attempt) keepLease(w *want) {
	k := &a.view.Keys[w.key]
	at := k.ExpireAt()
	if at == 0 || at >= a.stamp.HLC.UnixMilli() || a.mostKeys < largeKeys || a.level().Level == quorum.Linear || a.leases.ended[nameOf(w.ref)] {
		return
	}
	k.IgnoresExpiry, a.leases.kept = true, append(a.leases.kept, w.key)
}

// endChangedLeases reports whether the evaluation is void, because it has changed an expired key without deleting that key.
func (a *attempt) endChangedLeases() (void bool) {
	if len(a.leases.kept) == 0 {
		return false
	}
	keys, written := a.Op.Reads().Keys, a.assembly.Written()
	for _, i := range a.leases.kept {
		if !written[i] || deletedSince(&a.view.Keys[i].Row, a.stamp.HLC) {
			continue
		}
		if a.leases.ended == nil {
			a.leases.ended = make(map[keyName]bool)
		}
		a.leases.ended[nameOf(keys[i])], void = true, true
	}
	return void
}

func deletedSince(r *object.KeyRow, since object.HLC) bool {
	return r.Tombstone.HLC >= since && r.Expiry.Stamp.HLC >= since
}
