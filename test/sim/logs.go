package sim

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// refusedWithLogs are the features that need work which a cluster with logs refuses. Config.Logs also takes away faultChanges.
const refusedWithLogs featureSet = 1<<featureSpans | 1<<featureHomes | 1<<featureStreaks | 1<<featureBackups | 1<<featureFeed

// firstLeaders is when all logs have leaders, if nothing fails.
const firstLeaders = 300 * millisecond

// logPlan is how the nodes of a run drive their logs.
type logPlan struct {
	on     bool
	limits replog.Limits
	wake   Time // how long a log that is due waits for its driver, on average
	visit  Time // how long a partition takes to see its news, on average
}

func (p *plan) drawLogs(r rng) {
	g := &p.logs
	if !g.on {
		return
	}
	g.wake, g.visit = oneOf(r, 0, 10*microsecond, 200*microsecond), oneOf(r, 0, 20*microsecond, 500*microsecond)
	g.limits.FrameBytes = oneOf(r, 0, 0, 1, 1000)
	if p.profile == ProfileCalm && r.chance(0.7) { // for I94
		p.levels, p.weights = nil, nil
		p.drawLevels(r)
	}
	if p.profile == ProfileChaos { // a full tail refuses writes, and a skip ends recoveries
		g.limits.KeepBytes, g.limits.KeepFor = oneOf(r, 0, 0, 500, 4000), oneOf(r, 0, 50*millisecond, second)
	}
}

func (g *logPlan) String() string {
	if !g.on {
		return ""
	}
	return fmt.Sprintf("; logs keep %d bytes for %d ms, frames %d bytes, wake %d us, visit %d us",
		g.limits.KeepBytes, g.limits.KeepFor/millisecond, g.limits.FrameBytes, g.wake/microsecond, g.visit/microsecond)
}

// logDriver carries out what one log of a node asks for, as package cluster does. It is the log's replog.Host.
type logDriver struct {
	*replog.Log
	node  *node
	group replog.Group
	r     rng
	due   bool
	timer Time // when the log must run again; 0: no event is under way for that
}

// openLogs reads the stored logs of a node that starts.
func (n *node) openLogs(r *ring.Ring) {
	w := n.w
	n.logs = nil
	for i, g := range replog.GroupsOf(r, n.id) {
		d := &logDriver{node: n, group: g, r: w.plan.rng("log "+w.nodeName(n.id), int(n.life)<<8|i)}
		var damage error
		d.Log, damage = replog.Open(replog.Options{Group: g, Self: n.id, Inc: n.inc, Epoch: r.Epoch(), Host: d, Limits: w.plan.logs.limits}, n.store)
		if damage != nil && w.logs.of(d).damaged != n {
			w.fail("I90 position", -1, "node %d cannot read log %d, which nothing has damaged: %v", n.index, d.name(), damage)
		}
		n.logs = append(n.logs, d)
		d.Wake()
	}
}

// name returns the log's first partition.
func (d *logDriver) name() int { return int(d.group.Partitions[0]) }

// logOf returns the driver of a partition's log; nil if the node has none.
func (n *node) logOf(p int) *logDriver {
	for _, d := range n.logs {
		if d.Port(ring.Partition(p)) != nil {
			return d
		}
	}
	return nil
}

// Now implements replog.Host.
func (d *logDriver) Now() object.HLC { return d.node.Now() }

// Peer implements replog.Host.
func (d *logDriver) Peer(id object.NodeID) local.Peer { return d.node.Peer(id) }

// Full implements replog.Host.
func (d *logDriver) Full(id object.NodeID) bool { return diskView{d.node}.Full(id) }

// Random implements replog.Host.
func (d *logDriver) Random() uint64 { return d.r.Uint64() }

// Wake implements replog.Host.
func (d *logDriver) Wake() {
	if d.due {
		return
	}
	d.due = true
	d.node.w.after(d.r.around(d.node.w.plan.logs.wake), d.node, d.run)
}

// receiveForLog hands a log its message. A real link delivers several messages before the log runs.
func (n *node) receiveForLog(from *node, m wire.Message) {
	d := n.logOf(int(m.Head().Partition))
	if d == nil {
		n.w.fail("I12 answers", -1, "node %d gets a %v for log %d, of which it is no replica", n.index, m.Kind(), m.Head().Partition)
		return
	}
	if n.Observe(m.Head().HLC) != nil {
		n.w.totals.Drifts++
		return
	}
	if frame, ok := m.(*wire.Append); ok && frame.Skip {
		n.w.totals.effects[skips]++
	}
	d.Receive(n.time(), from.id, m)
	d.Wake()
}

// run carries out all that the log asks for.
func (d *logDriver) run() {
	n, w := d.node, d.node.w
	d.due = false
	for more := true; more; {
		r := d.Ready(n.time())
		more = len(r.Writes) > 0
		if more {
			d.store(r)
		}
		for _, e := range r.Messages {
			w.send(n, e)
		}
		for _, p := range r.Visit {
			w.after(d.r.around(w.plan.logs.visit), n, func() {
				n.step(int(p), func(part *dynamo.Partition) { part.Follow(n.time()) })
			})
		}
		d.arm(r.Timer)
	}
	w.logs.ran(d)
}

// store puts a batch on the node's one disk. A full disk takes it in its reserve, unless it refuses all batches.
func (d *logDriver) store(r *replog.Ready) {
	n, w := d.node, d.node.w
	if n.full() {
		w.totals.Refused++
		w.trace.line(w.now, n.index, onRefuse, [3]uint64{uint64(len(r.Writes)), uint64(d.name()), 1}, nil)
		d.Refused(n.time())
		return
	}
	commit, err := n.store.Apply(r.Writes)
	if err != nil {
		panic(err)
	}
	w.totals.Batches++
	w.trace.line(w.now, n.index, onApply, [3]uint64{uint64(d.name()), r.Batch, uint64(len(r.Writes))}, func() string {
		return fmt.Sprintf("log, sync %t: %+v", r.Sync, d.Status())
	})
	n.batches = append(n.batches, batch{part: -1, number: r.Batch, commit: commit, sync: r.Sync, log: d, entries: w.logs.stored(d, r)})
	n.sync()
	n.meetDoom()
}

// durable follows the sync of a batch.
func (d *logDriver) durable(b *batch) {
	d.Durable(b.number)
	d.node.w.logs.durable(d, b)
	d.Wake()
}

// arm lets the log run again at a time of its node, a little late.
func (d *logDriver) arm(at Time) {
	w := d.node.w
	due := max(d.node.virtual(at), w.now+20*microsecond)
	if d.timer != 0 && d.timer <= due {
		return
	}
	d.timer = due
	w.after(due-w.now, d.node, func() {
		if d.timer == due {
			d.timer = 0
			d.run()
		}
	})
}

// carriesRows reports whether a message brings a replica the rows of a write.
func carriesRows(m wire.Message) bool {
	frame, ok := m.(*wire.Append)
	return ok && len(frame.Entries) > 0 || m.Kind() == wire.KindWrite
}

// describeForLog tells people what a message of a log says.
func describeForLog(m wire.Message) string {
	text := fmt.Sprintf(" log %d", m.Head().Partition)
	switch m := m.(type) {
	case *wire.Append:
		text += fmt.Sprintf(" ballot %d after %s of %d commit %d voted %d base %d probe %t yield %t skip %t",
			m.Leader.Counter, describePosition(m.After), m.Ballot.Counter, m.Commit, m.Voted, m.Base, m.Probe, m.Yield, m.Skip)
		for _, e := range m.Entries {
			text += fmt.Sprintf(" {eager %t", e.Eager)
			if entry, err := wire.DecodeEntry(e.Data); err == nil {
				text += describeEntries([]*wire.Entry{entry})
			}
			text += "}"
		}
	case *wire.Poll:
		text += fmt.Sprintf(" ballot %d fetch %t", m.Ballot.Counter, m.Fetch)
	case *wire.Report:
		text += fmt.Sprintf(" promised %d last %s anchor %s matched %d merged %d base %d gap %t lost %t incomplete %x",
			m.Promised.Counter, describePosition(m.Last), describePosition(m.Anchor), m.Matched, m.Merged, m.Base, m.Gap, m.Lost, m.Incomplete)
	}
	return text
}

func describePosition(p wire.Position) string { return fmt.Sprintf("%d.%d", p.Ballot.Counter, p.Index) }
