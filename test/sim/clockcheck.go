package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/timekeeper"
	"github.com/rondokv/rondo/datatype/object"
)

// clockPromises checks the three promises of docs/design/clock.md.
type clockPromises struct {
	w       *world
	victims []*node

	peaks   []Time // by node: the most that its wall clock has been ahead
	reached Time   // the most that half of the clocks of some ring have been ahead

	outvoted bool // the victims were at least half of some ring
	misled   bool // a node has had to use a wrong clock, because too few peers told it the time

	broken   *node // its clock source has jumped or stood still, which it cannot know by itself
	followed bool  // a node without a confirmed time has taken the time of that source
}

const (
	// agreement is how far a confirmed present may be from the majority's clocks. It follows its own clock within the tolerance, twice
	// over, and it does not know the age of an answer.
	agreement = 500*millisecond + Time(timekeeper.AnswerWithin)
	// maxCorrection is how long the nodes may take to find the right time, and to lose the lead of a small step.
	maxCorrection = 12 * second
	// leastSkew is by how much clocks may differ and still confirm each other, whatever drift they accept.
	leastSkew = 5 * second
	// smallStep is a step back that must use no era.
	smallStep = 4500 * millisecond
	// maxCarry is how far one operation may move the time, with a margin for rounding.
	maxCarry = 102 * millisecond
)

func maxSkew(w *world) Time { return max(w.plan.maxDrift, leastSkew) }

// noteError records that a node's wall clock has changed.
func (p *clockPromises) noteError(n *node) {
	p.peaks[n.index] = max(p.peaks[n.index], n.wrongBy)
	if n.wrongBy == unsetClock {
		p.peaks[n.index] = maxClockError // it abstains, and so leaves the decision to fewer clocks
	}
}

// noteRing records what the wrong clocks can do in a node's ring.
func (p *clockPromises) noteRing(d *ring.Document) {
	var peaks []Time
	wrong := 0
	for _, m := range d.Members {
		n := p.w.nodeOf(object.NodeID(m.ID))
		peaks, wrong = append(peaks, p.peaks[n.index]), wrong+int(b2u(slices.Contains(p.victims, n)))
	}
	slices.Sort(peaks)
	p.reached = max(p.reached, peaks[len(peaks)/2])
	p.outvoted = p.outvoted || 2*wrong >= len(d.Members)
}

// errorOf returns how far a time is ahead of the right time, beyond the ordinary errors of all clocks. It is negative for a slow time.
func (p *clockPromises) errorOf(ms int64) Time {
	w := p.w
	ahead, drift := Time(ms-w.trueMillis())*millisecond, w.now*Time(w.plan.rate)/1e6
	return ahead - min(max(ahead, w.slowest-drift), w.fastest+drift)
}

// notePoll records the result of a poll that a node began without a confirmed time. A slow clock that is near enough may confirm it.
func (p *clockPromises) notePoll(n *node) {
	t := n.clock.Times()
	wrong := p.errorOf(t.Present)
	p.misled = p.misled || n.poller.agreement.Ready() && wrong != 0 && (!t.Confirmed || wrong < 0 && -wrong <= maxSkew(p.w)+agreement)
	p.followed = p.followed || p.broken != nil && p.broken != n && t.Confirmed && wrong != 0
}

// pollResult is a poll that a node has just decided.
type pollResult struct {
	n       *node
	members int
	answers []timekeeper.Answer
	before  hlc.Times
}

// fresh returns the answers that took little time, advanced to now.
func (r *pollResult) fresh() (votes []timekeeper.Vote) {
	for _, a := range r.answers {
		if age := r.n.source() - a.Asked; Time(age) <= 200*millisecond {
			a.Wall, a.Present = a.Wall+age.Milliseconds(), a.Present+age.Milliseconds()
			votes = append(votes, a.Vote)
		}
	}
	return votes
}

// checkPoll checks what a node has made of its answers.
func (p *clockPromises) checkPoll(r pollResult) {
	w, n, before, t, votes := p.w, r.n, r.before, r.n.clock.Times(), r.fresh()
	if !before.Confirmed {
		p.notePoll(n)
	}
	if r.members == 1 && w.plan.skew > 0 { // it follows its own skewed clock, and removed members still take its messages
		p.misled = true
	}
	if len(votes) < len(r.answers) {
		return
	}
	earliest, latest, together := t.Wall, t.Wall, before.Confirmed
	for _, v := range votes {
		earliest, latest = min(earliest, v.Wall), max(latest, v.Wall)
		together = together && v.Confirmed && v.Era == before.EraID && n.clock.Agree(v.Present+v.Lead, before.Present+before.Lead)
		if v.Confirmed && p.errorOf(max(v.Wall, v.Present)) <= 0 && t.Confirmed && p.errorOf(t.Present) > p.reached+2*maxSkew(w) && !p.followed {
			w.fail("I72 confirmed", -1, "node %d may delete by %+v, though a member has answered %+v", n.index, t, v)
		}
	}
	if together && before.EraID >= hlc.FirstSparingEra.ID() && t.EraID != before.EraID && Time(before.Present+before.Lead-t.Present)*millisecond <= smallStep {
		w.fail("I74 small step", -1, "node %d has used an era to go from %+v to %+v", n.index, before, t)
	}
	agree := earliest >= object.FirstEraTime && Time(latest-earliest)*millisecond <= leastSkew-second
	if agree && 2*(len(votes)+1) > r.members && !t.Confirmed {
		w.fail("I75 skew", -1, "node %d has %+v, though the clocks of a majority are only %d ms apart", n.index, t, latest-earliest)
	}
}

// checkCarry is I76: the readings that an operation has just reserved do not shorten the TTLs of other keys.
func (w *world) checkCarry(n *node, before object.HLC, count int) {
	if by := Time(n.clock.Read().UnixMilli()-before.UnixMilli()) * millisecond; by > maxCarry {
		w.fail("I76 carry", -1, "%d readings have moved the time of node %d by %d ms", count, n.index, by/millisecond)
	}
}

// check checks the first two promises at a running node.
func (p *clockPromises) check(n *node) {
	w, t := p.w, n.clock.Times()
	w.totals.effects[leadsChecked]++
	present, read := p.errorOf(t.Present), p.errorOf(t.Read)
	pulled := Time(0) // how far other nodes may take the readings ahead
	if w.outage {
		pulled += 2 * Time(hlc.Ahead)
	}
	if p.misled || p.outvoted {
		pulled += w.plan.maxDrift
	}
	switch {
	case !t.Confirmed, n == p.broken, p.followed:
	case present > p.reached+agreement:
		w.fail("I72 confirmed", -1, "node %d may delete by a time that is %d ms ahead, which most clocks have not shown", n.index, present/millisecond)
	case p.outvoted:
	case present < -agreement-maxSkew(w), read > agreement+pulled && !n.poller.beganAhead:
		w.fail("I71 minority", -1, "node %d has %+v at %d, though most clocks are right", n.index, t, w.trueMillis())
	}
	if still := n.poller.speed.note(Time(n.source()), t); still > agreement+pulled && t.Confirmed {
		w.fail("I73 speed", -1, "the time of node %d has stood still for %d ms: %+v", n.index, still/millisecond, t)
	}
}

// timeSpeed measures by how much a node's time has fallen behind real time in one stretch.
type timeSpeed struct {
	at    Time
	last  hlc.Times
	still Time
}

// note takes a reading. It allows the time to run a tenth slower than real time, at half speed while it loses a lead, and to go back
// with a new era.
func (s *timeSpeed) note(now Time, t hlc.Times) Time {
	due := (now - s.at) * 9 / 10
	if max(s.last.Lead, t.Lead) > 0 {
		due = (now - s.at) / 2
	}
	s.still = max(s.still+due-Time(t.Read-s.last.Read)*millisecond, 0)
	if t.EraID != s.last.EraID || !s.last.Confirmed {
		s.still = 0
	}
	s.at, s.last = now, t
	return s.still
}

// corrected is I70: soon after the wall clocks are right, all members have confirmed the right time in one era, and take clients.
func (p *clockPromises) corrected(members []*node, healed Time) bool {
	w := p.w
	for _, n := range members {
		t, first := n.clock.Times(), members[0].clock.Times()
		right := n.clock.Agree(t.Present, w.trueMillis()) && n.clock.Agree(t.Read, w.trueMillis())
		if right && t.EraID == first.EraID && t.Confirmed && n.poller.agreement.Ready() {
			w.totals.effects[erasEntered] += b2u(t.EraID > 0)
			continue
		}
		if w.now-max(healed, n.poller.began) > maxCorrection {
			w.fail("I70 time", -1, "the wall clocks are right, and node %d has %+v; the first member has %+v", n.index, t, first)
		}
		return false
	}
	return true
}

// eraLog is what the checks of expiries must know about times that were set back.
type eraLog struct {
	reached map[object.EraID]int64 // the latest time of an evaluation in each era
	carried map[int64]object.EraID // by the time of an expiry: the latest era in which a row has had it
}

func (l *eraLog) evaluated(at object.HLC) {
	if l.reached == nil {
		l.reached = map[object.EraID]int64{}
	}
	l.reached[at.EraID()] = max(l.reached[at.EraID()], at.UnixMilli())
}

func (l *eraLog) stored(e *object.Expiry) {
	if l.carried == nil {
		l.carried = map[int64]object.EraID{}
	}
	l.carried[e.At] = max(l.carried[e.At], e.Clear().HLC.EraID())
}

// mayHavePassed reports whether an expiry that x wrote has passed at now, or in another era since x.
func (l *eraLog) mayHavePassed(x touch, at int64, now object.HLC) bool {
	first := now.EraID()
	for _, s := range x.rec.evaluations {
		first = min(first, s.HLC.EraID())
	}
	for era, reached := range l.reached {
		if era >= first && era != now.EraID() && at < reached {
			return true
		}
	}
	return at < now.UnixMilli()
}

// mayHaveEnded reports whether an expiry that x wrote may have ended a write by now.
func (l *eraLog) mayHaveEnded(x, write touch, now object.HLC) bool {
	written := write.rec.at(write.i).HLC
	for _, at := range x.rec.ends[x.i] {
		covers := written.UnixMilli() <= at || written.EraID() < l.carried[at]
		if x.rec.outcome != refused && covers && l.mayHavePassed(x, at, now) {
			return true
		}
	}
	return false
}

// endOf returns the stamp up to which an expiry clears at least, given the stamp that wrote it.
func endOf(written object.Stamp, at int64) object.Stamp {
	return object.Stamp{HLC: written.HLC.EraID().At(at).EndOfMilli()}
}

// expiryInEra names an expiry as the readers of one era see it. In a later era it may be pending again.
type expiryInEra struct {
	stamp object.Stamp
	era   object.EraID
}
