package span

import "github.com/rondokv/rondo/cluster/dynamo"

const (
	// A transaction is large from so many steps on, or so many keys in its steps.
	largeSteps, largeKeys = 1024, 4096
	// timePerKey is how long the coordinator may compute for each key between two steps, apart from scripts.
	timePerKey = dynamo.Millisecond / 100
	// limitPerKey is how much longer than Limits.Time a large transaction may take for each key.
	limitPerKey = dynamo.Millisecond / 5
)

// timeLimit returns how long the transaction may take. A fixed limit would stop a queue for good, once its backlog is large enough.
func (t *Transaction) timeLimit() dynamo.Time {
	if t.mostKeys < largeKeys {
		return t.Limits.Time
	}
	return t.Limits.Time + dynamo.Time(t.mostKeys)*limitPerKey
}

// meteredHost keeps the node busy while the steps of a large transaction succeed. The transaction then keeps its keys, and the operations that
// wait for these keys do not time out.
type meteredHost struct {
	Host
	progress    func(pause dynamo.Time)
	steps, keys int
}

// metered returns the host of one attempt.
func metered(h Host, o *dynamo.Options) Host {
	if o.Progress == nil {
		return h
	}
	return &meteredHost{Host: h, progress: o.Progress}
}

// Run implements Host.
func (h *meteredHost) Run(calls []*Call) {
	h.Host.Run(calls)
	before := h.steps
	for _, c := range calls {
		if c.Err == nil {
			h.steps, h.keys = h.steps+1, h.keys+len(c.Step.Keys)
		}
	}
	if h.steps > before && (h.steps >= largeSteps || h.keys >= largeKeys) {
		h.progress(dynamo.Time(h.keys) * timePerKey)
	}
}
