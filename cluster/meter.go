package cluster

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/view/health"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/machine"
)

// stepMeter counts the work of a partition's step. The partition's mutex guards it.
type stepMeter struct {
	on    bool             // a step is under way, on a ring of several nodes
	work  timing.Work      // not yet added to large
	large *health.BusyStep // nil while the step is small
}

// applyLocked stores a batch of the step, and counts it.
func (p *partition) applyLocked(ws []object.Write, freeing bool) (object.Commit, error) {
	if freeing {
		return p.node.store.ApplyFreeing(ws)
	}
	if !p.meter.on {
		return p.node.store.Apply(ws)
	}
	var w timing.Work
	for i := range ws {
		if object.IsBundle(ws[i]) {
			rows, _ := object.BundleSize(ws[i].Row)
			w.Rows += rows
		} else if !object.IsSide(ws[i].Key) { // the time that is allowed for a row covers its side rows
			w.Rows++
		}
		w.Bytes += len(ws[i].Row)
	}
	p.workedLocked(w)
	if p.meter.large != nil {
		p.meter.large.Commit += w.Time()
	}
	return p.node.store.Apply(ws)
}

// meteredLocked returns fn, which also counts the rows of a scan.
func (p *partition) meteredLocked(fn func(key, row []byte) bool) func(key, row []byte) bool {
	if !p.meter.on {
		return fn
	}
	return func(key, row []byte) bool {
		p.workedLocked(timing.Work{Rows: 1, Bytes: len(row)})
		return fn(key, row)
	}
}

// workedLocked counts work that the step under way has done or is about to do.
func (p *partition) workedLocked(w timing.Work) {
	m := &p.meter
	if !m.on {
		return
	}
	m.work.Rows += w.Rows
	m.work.Bytes += w.Bytes
	if t := m.work.Time(); t > 0 {
		machine.UseAllCores()
		m.work, m.large = timing.Work{}, p.node.busy.Grow(m.large, &p.durable, t)
	}
}

// MarkBusy keeps the operations that depend on this node from timing out, for about a second. A script calls it while it runs. It does not wait.
func (n *Node) MarkBusy() { n.busy.Progress(0) }
