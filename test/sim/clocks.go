package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/timekeeper"
	"github.com/rondokv/rondo/datatype/object"
)

// clockFaults is the feature clocks: wall clocks that are wrong by seconds to days. A nil value stands for a run without the feature.
type clockFaults struct {
	w *world
	r rng

	victims  []*node // only their clocks go wrong
	left     int     // steps
	healed   Time
	guessing bool // nodes take clients while their time is a guess

	promises clockPromises
}

const (
	maxClockError = 2 * 24 * 3600 * second
	// unsetClock is the error of a clock that has lost its battery.
	unsetClock = -20 * 365 * 24 * 3600 * second
	// longScriptTicks is how many readings a script with 9,000 arguments reserves.
	longScriptTicks = 1 << 18
)

// newClockFaults prepares nodes that have not started yet.
func newClockFaults(w *world) *clockFaults {
	if !w.plan.has(featureClocks) {
		return nil
	}
	r, founders := w.plan.rng("wrong clocks"), len(w.plan.members)
	c := &clockFaults{w: w, r: r, victims: w.nodes, left: 10, guessing: r.chance(0.5), promises: clockPromises{w: w, peaks: make([]Time, len(w.nodes))}}
	if r.chance(0.6) {
		c.victims = nil
		for _, i := range r.Perm(oneOf(r, founders, len(w.nodes)))[:oneOf(r, 1, max(1, (founders-1)/2))] {
			c.victims = append(c.victims, w.nodes[i])
		}
	}
	c.promises.victims = c.victims
	era := oneOf(r, 0, 0, object.Era(r.between(12, 15)).ID(), object.Era(r.between(30, 40)).ID())
	if r.chance(0.5) && era != 0 {
		era, _ = era.Next(true)
	}
	if era != 0 {
		for _, n := range w.nodes[:founders] {
			n.ceiling = era.At(wallStart)
		}
	}
	switch by := c.drawError(); r.IntN(5) {
	case 0, 1:
		for _, n := range c.victims {
			c.setWrong(n, by)
		}
	case 2: // as release 0.5 left a store after a fast clock
		c.victims[0].ceiling, c.promises.misled = era.At(wallStart+int64(max(by, 0)/millisecond)), true
	}
	return c
}

// drawError returns by how much clocks go wrong.
func (c *clockFaults) drawError() Time {
	r, least := c.r, 2*second
	if len(c.victims) == len(c.w.nodes) {
		least = 300 * millisecond
	} else if r.chance(0.1) {
		return unsetClock
	}
	return oneOf[Time](r, 1, 1, -1) * r.log(least, oneOf(r, 5*second, 20*second, maxClockError))
}

func (c *clockFaults) setWrong(n *node, by Time) {
	n.wrongBy = by
	c.promises.noteError(n)
}

// start begins the steps.
func (c *clockFaults) start() {
	if c == nil {
		return
	}
	every := c.r.log(200*millisecond, 3*second)
	var next func()
	next = func() {
		if c.w.phase == chaos && c.takeStep() {
			c.step()
			c.w.after(c.r.around(every), nil, next)
		}
	}
	c.w.after(c.r.around(every), nil, next)
	if c.r.chance(0.3) {
		c.w.after(c.r.around(2*every), nil, c.blackout)
	}
	if c.r.chance(0.4) {
		c.w.after(c.r.around(every), nil, c.breakSource)
	}
	if len(c.victims) == len(c.w.nodes) && c.r.chance(0.5) {
		c.w.after(c.r.around(every), nil, c.restartSkewed)
	}
}

// stopOne keeps one node down for some seconds, unless it is the given one.
func (c *clockFaults) stopOne(spared *node) {
	if n := oneOf(c.r, c.w.nodes[:len(c.w.plan.members)]...); n != spared {
		n.crash(c.r, c.r.log(3*second, 15*second))
	}
}

// breakSource lets both clocks of a victim jump ahead or stand still, as in a virtual machine that is moved. Often a member is down.
func (c *clockFaults) breakSource() {
	w, r, n := c.w, c.r, oneOf(c.r, c.victims...)
	if w.phase != chaos || !n.up {
		return
	}
	c.stopOne(n)
	c.promises.broken, c.promises.misled = n, true
	by := 2*maxSkew(w) + r.log(second, maxClockError)
	if r.chance(0.3) && n.pausedUntil <= w.now {
		lasts := leastSkew + r.log(3*second, 6*second)
		n.stoodSince, n.stoodUntil, by = n.time(), n.time()+lasts, -lasts
		n.pause(lasts)
	} else {
		n.jumped += by
		c.setWrong(n, n.wrongBy+by)
	}
	w.trace.line(w.now, n.index, onFault, [3]uint64{uint64(faultClockStep), uint64(by), 1}, func() string {
		return fmt.Sprintf("both clocks move by %d ms", by/millisecond)
	})
}

// restartSkewed sets the wall clocks up to three seconds apart and stops a member. Then it restarts all other nodes together.
func (c *clockFaults) restartSkewed() {
	w, r := c.w, c.r
	if w.phase != chaos {
		return
	}
	for _, n := range w.nodes {
		c.setWrong(n, Time(r.between(-1500, 1500))*millisecond)
	}
	c.stopOne(nil)
	w.after(r.around(300*millisecond), nil, func() {
		for _, n := range w.nodes {
			if w.phase == chaos {
				n.crash(r, r.log(20*millisecond, 200*millisecond))
			}
		}
	})
}

// blackout reboots all machines. They return in any order, and often the wrong clocks come first.
func (c *clockFaults) blackout() {
	w, r := c.w, c.r
	if w.phase != chaos {
		return
	}
	by, victimsFirst := c.drawError(), r.chance(0.6)
	for _, n := range c.victims {
		c.setWrong(n, by)
	}
	for _, n := range w.nodes {
		down := r.log(50*millisecond, 6*second)
		if victimsFirst && n.wrongBy == 0 {
			down += 4 * second
		}
		if n.up {
			n.outages, w.outage = n.outages+1, true
			n.die(n.store.Unsynced(), down)
		}
	}
}

// takeStep reports whether a wall clock may take one more step.
func (c *clockFaults) takeStep() bool {
	if c == nil {
		return true
	}
	c.left--
	return c.left >= 0
}

// step gives one victim or all victims a new time, each after a delay of its own. Some victims are killed or rebooted at that moment.
func (c *clockFaults) step() {
	w, r, nodes := c.w, c.r, c.victims
	if r.chance(0.2) {
		nodes = []*node{oneOf(r, nodes...)}
	}
	by := c.drawError()
	if nodes[0].wrongBy != 0 && r.chance(0.6) {
		by = 0
	}
	if len(nodes) == len(w.nodes) && r.chance(0.3) { // as a host steps back the fast clock of its virtual machines
		by = nodes[0].wrongBy - r.log(600*millisecond, 4*second)
	}
	spread, dying := oneOf(r, 0, 20*millisecond, 500*millisecond), oneOf(r, 0, 0, 0, 0.3, 1)
	for _, n := range nodes {
		w.after(r.around(spread), nil, func() {
			if w.phase != chaos {
				return
			}
			c.setWrong(n, by)
			w.trace.line(w.now, n.index, onFault, [3]uint64{uint64(faultClockStep), uint64(by), 0}, func() string {
				return fmt.Sprintf("the wall clock is wrong by %d ms", by/millisecond)
			})
			if r.chance(dying) {
				n.crash(r, r.log(5*millisecond, second))
			}
		})
	}
}

// end makes the wall clocks right, and leaves the rest to the nodes.
func (c *clockFaults) end() {
	c.healed = c.w.now
	for _, n := range c.w.nodes {
		n.steady()
		n.wrongBy, n.jumped, n.stoodUntil = 0, n.jumped-n.stood(), 0
	}
}

// mayUseWrongTime reports whether docs/consistency.md allows some node to have followed a wrong clock.
func (c *clockFaults) mayUseWrongTime() bool {
	return c != nil && (c.promises.outvoted || c.promises.misled)
}

// corrected reports whether all members have the right time again.
func (c *clockFaults) corrected() bool {
	if c == nil {
		return true
	}
	var serving []*node
	for _, n := range c.w.nodes {
		if c.serves(n) {
			serving = append(serving, n)
		}
	}
	return c.promises.corrected(serving, c.healed)
}

// windowLeft returns after how long every stamp so far is in a window that has ended. Readings that are ahead only count on meanwhile.
func (w *world) windowLeft() (left Time) {
	window := millisecond << w.plan.limits.DeadWindow
	for _, n := range w.nodes {
		if w.clocks != nil && w.clocks.serves(n) {
			now := n.clock.Read()
			unit := Time(object.HLCOf(1) / now.PerMilli())
			left = max(left, Time(now.UnixMilli()-w.trueMillis())*millisecond+unit*window)
		}
	}
	return max(left, window)
}

func (w *world) trueMillis() int64 { return wallStart + int64(w.now/millisecond) }

// serves reports whether a node is a running member.
func (c *clockFaults) serves(n *node) bool {
	return n.up && !n.stopped && len(n.parts) > 0 && c.w.doc.Member(ring.NodeID(n.id)) != nil
}

// catchUp heals the clocks of a run without the feature clocks. They cannot go back, so the right time catches up with all of them.
func (w *world) catchUp() {
	for _, n := range w.nodes {
		n.steady()
		reached := n.ceiling.Millis()
		if n.up {
			reached = max(reached, n.clock.Read().Millis())
		}
		w.ahead = max(w.ahead, Time(reached-wallStart)*millisecond-w.now)
	}
}

// poller drives the timekeeper.Agreement of one life of a node, as timekeeper.Keeper does.
type poller struct {
	n         *node
	agreement *timekeeper.Agreement
	began     Time
	r         rng

	speed      timeSpeed
	beganAhead bool // its store was ahead at the start
}

// steering returns the hlc.Steering of a node that starts.
func (c *clockFaults) steering(n *node) *hlc.Steering {
	if c == nil {
		return nil
	}
	return &hlc.Steering{Alone: func() bool { return n.saved.doc != nil && len(c.peersOf(n)) == 0 }}
}

func (c *clockFaults) peersOf(n *node) (peers []*node) {
	c.promises.noteRing(n.saved.doc)
	for _, m := range n.saved.doc.Members {
		if id := object.NodeID(m.ID); id != n.id {
			peers = append(peers, c.w.nodeOf(id))
		}
	}
	return peers
}

// startPoller returns nil for a node whose clock has no steering.
func (c *clockFaults) startPoller(n *node) *poller {
	if c == nil {
		return nil
	}
	p := &poller{n: n, began: c.w.now, r: c.w.plan.rng("polls", n.index, int(n.life))}
	p.beganAhead = c.promises.misled && c.promises.errorOf(n.clock.Times().Read) > 0
	c.w.outage = c.w.outage || n.clock.StartDelay() > 0 // a simulated node does not wait for its ceiling
	p.agreement = timekeeper.NewAgreement(n.clock, p.now)
	p.agreement.Need()
	p.sleep()
	return p
}

func (p *poller) now() time.Duration { return p.n.source() }

// takesClients reports whether the node runs operations. In some runs it does so by a guessed time, as a real node does below QUORUM.
func (p *poller) takesClients() bool {
	return p == nil || p.n.clock.Confirmed() || p.agreement.Ready() && p.n.w.clocks.guessing
}

func (p *poller) sleep() { p.n.w.after(Time(timekeeper.Interval), p.n, p.tick) }

func (p *poller) tick() {
	if n := p.n; n.saved.doc != nil {
		peers := n.w.clocks.peersOf(n)
		n.w.clocks.promises.check(n)
		if p.agreement.Due() {
			p.poll(peers)
			return
		}
	}
	p.sleep()
}

func (p *poller) poll(peers []*node) {
	n, question, asked := p.n, p.agreement.Vote(), p.now()
	var answers []timekeeper.Answer
	decided := false
	decide := func() {
		if !decided && n.poller == p {
			decided = true
			p.decide(len(peers)+1, answers)
		}
	}
	linked := slices.DeleteFunc(slices.Clone(peers), func(peer *node) bool { return !n.linked(peer) })
	for _, peer := range linked {
		p.carry(n, peer, func() {
			peer.poller.agreement.Hear(question)
			vote := peer.poller.agreement.Vote()
			p.carry(peer, n, func() {
				answers = append(answers, timekeeper.Answer{Vote: vote, Asked: asked, Received: p.now()})
				if len(answers) == len(linked) {
					decide()
				}
			})
		})
	}
	n.w.after(Time(timekeeper.AnswerWithin)*Time(min(len(linked), 1)), n, decide)
}

func (p *poller) decide(members int, answers []timekeeper.Answer) {
	n, w := p.n, p.n.w
	poll := pollResult{n: n, members: members, answers: answers, before: n.clock.Times()}
	p.agreement.Decide(members, answers)
	w.clocks.promises.checkPoll(poll)
	t := n.clock.Times()
	w.trace.line(w.now, n.index, onTick, [3]uint64{uint64(t.EraID), uint64(t.Present), uint64(len(answers))}, func() string {
		return fmt.Sprintf("poll: %+v after %+v", t, answers)
	})
	p.sleep()
}

// carry takes a vote over a link, with the link's faults.
func (p *poller) carry(from, to *node, arrive func()) {
	w, l := from.w, from.w.link(from, to)
	in := w.plan.netMin + p.r.around(w.plan.netMean)
	if w.phase == chaos {
		if l.cuts > 0 || p.r.chance(max(w.loss(), l.loss, 0.3*float64(min(w.bursts, 1)))) {
			return
		}
		in += p.r.around(l.late)
		if w.storm && p.r.chance(w.plan.tail) {
			in += p.r.around(w.plan.tailMean)
		}
	}
	w.after(in, to, arrive)
}
