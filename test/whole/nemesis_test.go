package whole_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/whole"
)

const (
	// busyTime is how long the clients keep their rate after a fault has begun or ended. Then they run only one of thinning steps.
	busyTime, thinning = 3 * time.Second, 10
	leaveLimit         = 10 * time.Minute
)

// nemesis causes the faults of a seed.
type nemesis struct {
	*plan
	cluster *whole.Cluster
	load    *whole.Load

	// These fields describe the present round.
	victims      []*whole.Machine // a node has one fault at a time
	leaver       *whole.Machine
	clockIsWrong bool
}

// fault begins to harm a node, and returns how to end that. It returns nil if the fault has nothing to end.
type fault func(*whole.Machine) (end func())

// round causes one or two faults that overlap, ends them, and waits until the cluster is healthy.
func (n *nemesis) round() {
	n.victims, n.leaver, n.clockIsWrong = nil, nil, false
	ends := []func(){n.begin(n.firstFaults())}
	if !n.oneIn(3) {
		n.wait(n.between(0, pick(n.plan, 100*time.Millisecond, 3*time.Second)))
		ends = append(ends, n.begin(n.faults()))
	}
	for _, i := range n.rand.Perm(len(ends)) {
		n.wait(n.duration())
		if ends[i] != nil {
			ends[i]()
		}
	}
	n.wait(time.Second)
	n.load.Thin(thinning)
	defer n.load.Thin(1)
	if n.leaver != nil {
		n.cluster.Check(n.leaver.AwaitExit(leaveLimit))
	}
	n.cluster.AwaitHealthy()
}

// hiccups pauses one node at a time for 30 to 400 ms, while more clients overwrite shared keys. No command may fail.
func (n *nemesis) hiccups(p *plan) {
	nodes := n.cluster.Running()
	shared := n.cluster.StartLoad(nodes, overwriteSharedKeys)
	shared.Calm()
	n.load.Disturb(whole.ShortPauses, nodes...)
	for range 3 {
		shared.Thin(1)
		time.Sleep(50 * time.Millisecond)
		thaw := pick(p, nodes...).Freeze()
		time.Sleep(p.between(30*time.Millisecond, 400*time.Millisecond))
		thaw()
		time.Sleep(50 * time.Millisecond)
		shared.Thin(100)
		time.Sleep(time.Second) // no command meets two pauses
	}
	shared.Finish()
}

func overwriteSharedKeys(l *whole.Load) {
	for me := range 6 {
		l.Repeat(fmt.Sprint("sharer", me), 20*time.Millisecond, func(c *whole.Client) ledger.Outcome {
			key := fmt.Sprint("shared:", c.Rand.IntN(3))
			if c.Rand.IntN(4) == 0 {
				_, outcome := c.Do("DEL", key)
				return outcome
			}
			_, outcome := c.Do("SET", key, c.Rand.Uint32())
			return outcome
		})
	}
}

func (n *nemesis) begin(faults []fault) (end func()) {
	victim := pick(n.plan, n.cluster.Except(n.victims...)...)
	n.victims = append(n.victims, victim)
	return pick(n.plan, faults...)(victim)
}

// duration returns a time around one of the limits at which a node's peers react: it is late, down, suspected by gossip, or long gone.
func (n *nemesis) duration() time.Duration {
	most := pick(n.plan, 100*time.Millisecond, 1500*time.Millisecond, 1500*time.Millisecond, 5*time.Second, 5*time.Second, 15*time.Second)
	if n.oneIn(30) {
		most = 90 * time.Second
	}
	return n.between(most/5, most)
}

func (n *nemesis) wait(d time.Duration) {
	time.Sleep(min(d, busyTime))
	n.load.Thin(thinning)
	time.Sleep(d - busyTime)
	n.load.Thin(1)
}

// faults returns the faults that the cluster must survive at any time.
func (n *nemesis) faults() []fault {
	faults := []fault{n.kill, n.restart, n.freeze, n.stallDisk, n.cutOneWay, n.cutLink, n.isolate, n.stepClock}
	if n.options.Settings["durability"] == "always" { // otherwise a power cut may lose acknowledged writes
		faults = append(faults, n.cutPower, n.blackout)
	}
	if n.options.Datacenters > 0 {
		faults = append(faults, slices.Repeat([]fault{n.splitDatacenters, n.cutFarLinks, n.cutFarLinks}, 3)...)
	}
	return faults
}

// firstFaults adds the changes of the ring. They begin only in a healthy cluster, which has no reason to refuse them.
func (n *nemesis) firstFaults() []fault {
	faults := append(n.faults(), n.join)
	// With two replicas in a datacenter, a lost disk may have the only copy of a local write. A replacement then waits for an operator.
	if n.options.Datacenters == 0 || n.options.Nodes/n.options.Datacenters > 2 {
		faults = append(faults, n.replace)
	}
	if n.options.Datacenters == 0 && len(n.cluster.Running()) > 3 {
		faults = append(faults, n.leave, n.leave)
	}
	return faults
}

func (n *nemesis) kill(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	m.Kill()
	return m.Start
}

func (n *nemesis) cutPower(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	m.CutPower()
	return m.Start
}

func (n *nemesis) restart(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	m.Stop()
	return m.Start
}

// blackout cuts the power of all nodes that have no other fault. They return one by one.
func (n *nemesis) blackout(m *whole.Machine) func() {
	n.load.Disturb(whole.Anywhere)
	dark := append(n.cluster.Except(n.victims...), m)
	for _, m := range dark {
		m.CutPower()
	}
	n.wait(n.duration())
	for _, m := range dark {
		m.Start()
		time.Sleep(n.between(0, time.Second))
	}
	return nil
}

func (n *nemesis) freeze(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	return m.Freeze()
}

func (n *nemesis) stallDisk(m *whole.Machine) func() {
	if !whole.SlowDisks {
		return n.freeze(m)
	}
	n.load.Disturb(whole.SomeNodes, m)
	return m.StallDisk()
}

// stepClock leaves most clocks right, because keys would otherwise expire early or late.
func (n *nemesis) stepClock(m *whole.Machine) func() {
	if n.clockIsWrong {
		return n.freeze(m)
	}
	n.clockIsWrong = true
	n.load.Disturb(whole.SomeNodes, m)
	m.SetClock(pick(n.plan, 2*time.Second, time.Minute, 24*time.Hour) * pick[time.Duration](n.plan, -1, 1))
	return func() { m.SetClock(0) }
}

func (n *nemesis) cutOneWay(m *whole.Machine) func() {
	other := pick(n.plan, n.cluster.Except(m)...)
	n.load.Disturb(whole.SomeNodes, m, other)
	return n.cluster.Cut([]*whole.Machine{m}, []*whole.Machine{other})
}

func (n *nemesis) cutLink(m *whole.Machine) func() {
	other := pick(n.plan, n.cluster.Except(m)...)
	n.load.Disturb(whole.SomeNodes, m, other)
	return n.cluster.Split([]*whole.Machine{m}, []*whole.Machine{other})
}

func (n *nemesis) isolate(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	return n.cut([]*whole.Machine{m}, n.cluster.Nodes())
}

func (n *nemesis) splitDatacenters(*whole.Machine) func() {
	n.load.Disturb(whole.BetweenDatacenters, n.cluster.Nodes()...)
	return n.cut(n.cluster.With("dc", "dc0"), n.cluster.With("dc", "dc1"))
}

// cutFarLinks cuts one node off from the other datacenter.
func (n *nemesis) cutFarLinks(m *whole.Machine) func() {
	far := n.cluster.Except(n.cluster.With("dc", m.Settings["dc"])...)
	n.load.Disturb(whole.BetweenDatacenters, append(far, m)...)
	return n.cut([]*whole.Machine{m}, far)
}

// cut stops the traffic between two groups in one direction, or in both.
func (n *nemesis) cut(a, b []*whole.Machine) func() {
	switch n.rand.IntN(4) {
	case 0:
		return n.cluster.Cut(a, b)
	case 1:
		return n.cluster.Cut(b, a)
	}
	return n.cluster.Split(a, b)
}

func (n *nemesis) join(*whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, n.cluster.Join(1)...)
	return nil
}

func (n *nemesis) leave(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	if err := pick(n.plan, n.cluster.Running()...).Leave(m); err != nil {
		n.cluster.Fatalf("%v", err)
	}
	n.leaver = m
	return nil
}

func (n *nemesis) replace(m *whole.Machine) func() {
	n.load.Disturb(whole.SomeNodes, m)
	m.CutPower()
	return m.Replace
}
