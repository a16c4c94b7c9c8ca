package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/view/timekeeper"
	"github.com/rondokv/rondo/datatype/object"
)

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
