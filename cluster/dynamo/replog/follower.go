package replog

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// following is what a replica knows of the leader that it has promised.
type following struct {
	// matched is the index up to which this log is known to be the leader's; 0 until a frame has fitted.
	matched uint64
	voted   uint64         // wire.Append.Voted
	early   []*wire.Append // frames that have overtaken an earlier frame

	due      bool   // the leader is owed a report
	gap      bool   // that report must say wire.Report.Gap
	told     uint64 // wire.Report.Matched of the latest report to the leader
	toldRows uint64 // wire.Report.Merged, likewise

	asked wire.Header // the candidate's question, which is answered once the promise is durable; zero for none
}

// maxEarly limits following.early. The leader sends further frames again.
const maxEarly = 256

func (l *Log) receiveAppend(now timing.Time, from object.NodeID, m *wire.Append) {
	if m.Leader.Node == l.self {
		l.receiveFetched(now, from, m)
		return
	}
	l.learn(now, from, m.Leader)
	f := &l.following
	if l.lost || m.Leader.Compare(l.promised) < 0 {
		l.answer(from, wire.Header{})
		return
	}
	l.promise(m.Leader)
	f.due = f.due || m.Probe
	if m.Yield {
		l.succession.wanted = true
	}
	if l.disk.retryAt != 0 { // the tail must not grow in memory only
		return
	}
	switch fitted := l.take(m); {
	case fitted:
		l.takeEarly()
	case m.Probe || f.matched == 0:
		f.due, f.gap = true, true
	case m.After.Index > f.matched && len(f.early) < maxEarly:
		f.early = append(f.early, m)
	}
}

// takeEarly takes the frames that fit now.
func (l *Log) takeEarly() {
	f := &l.following
	for {
		at := slices.IndexFunc(f.early, func(m *wire.Append) bool { return m.After.Index <= f.matched })
		if at < 0 {
			return
		}
		m := f.early[at]
		f.early = slices.Delete(f.early, at, at+1)
		l.take(m)
	}
}

// anchor returns wire.Report.Anchor.
func (l *Log) anchor() wire.Position {
	if matched := l.following.matched; matched != 0 {
		return l.tail.position(matched)
	}
	return l.tail.position(l.commit)
}

// take makes this log agree with a frame, and reports whether it has the entry before the frame.
func (l *Log) take(m *wire.Append) bool {
	f := &l.following
	entries, index := m.Entries, m.After.Index
	switch {
	case index < f.matched: // a part of the frame was taken before, and may have left the tail since
		known := min(f.matched-index, uint64(len(entries)))
		entries, index = entries[known:], index+known
	case l.tail.has(m.After):
	case m.Skip && m.Anchor == l.anchor():
		l.skipTo(m.After)
	default:
		return false
	}
	for _, e := range entries {
		index++
		if index <= l.tail.last() && l.tail.at(index).ballot != m.Ballot {
			l.truncate(index - 1)
		}
		if index > l.tail.last() {
			l.push(m.Ballot, e)
		}
	}
	f.matched, f.voted = max(f.matched, index), max(f.voted, m.Voted)
	f.gap = false
	l.commit = max(l.commit, min(m.Commit, f.matched))
	l.watched = max(l.watched, m.Watched)
	l.trim(min(m.Base, f.matched))
	return true
}

// truncate drops the entries behind an index, which the leader's log lacks. They are not committed, unless a power cut has taken votes.
func (l *Log) truncate(index uint64) {
	mayBeMerged := index < max(l.commit, l.merges.doubted)
	for i := index + 1; i <= l.tail.last(); i++ {
		mayBeMerged = mayBeMerged || l.tail.at(i).handed
	}
	l.tail.dropAfter(index)
	l.unstoreAfter(index)
	l.commit = min(l.commit, index)
	l.recountPorts()
	if mayBeMerged {
		l.breakOff()
	}
}

// skipTo drops all entries, and lets the log begin after a position.
func (l *Log) skipTo(p wire.Position) {
	l.tail = tail{base: p}
	l.unstoreAfter(0)
	l.storeBase()
	l.commit = p.Index
	l.recountPorts()
	l.breakOff()
}

// recountPorts follows the removal of the latest entries.
func (l *Log) recountPorts() {
	for _, p := range l.all {
		p.last, p.eager = 0, 0
	}
	for i := l.tail.base.Index + 1; i <= l.tail.last(); i++ {
		l.notePort(i)
	}
	l.failHeldReads()
}

// trim drops the entries up to an index. REQUIRES: a majority has durably merged them.
func (l *Log) trim(index uint64) {
	if index <= l.tail.base.Index {
		return
	}
	l.tail.dropUpTo(index)
	l.storeBase()
	l.commit = max(l.commit, index)
	if index > l.merges.done {
		l.breakOff()
	}
}

// commitByOwnVote commits the entries that the leader and this follower have stored, where the two are a majority. An entry of an earlier
// ballot does not count: a third leader could still replace it.
func (l *Log) commitByOwnVote() {
	f := &l.following
	index := min(f.voted, f.matched, l.disk.durable)
	if l.decisive() && index > l.commit && l.tail.at(index).ballot == l.promised {
		l.commit = index
	}
}

// sendReports sends the reports that are due.
func (l *Log) sendReports() {
	f, leader := &l.following, l.promised.Node
	follows := leader != 0 && leader != l.self
	if !follows || !l.promiseIsDurable() {
		return
	}
	if f.asked.ID != 0 {
		l.answer(leader, f.asked)
		f.asked = wire.Header{}
	}
	matched, merged := l.durablyMatched()
	awaited := min(merged, l.watched) > f.toldRows
	if f.due || matched > f.told || awaited {
		m := l.report()
		m.Gap = f.gap
		l.send(leader, m)
		f.due, f.gap = false, false
		f.told, f.toldRows = matched, merged
	}
}

// answer sends a report that a peer has asked for.
func (l *Log) answer(to object.NodeID, question wire.Header) {
	m := l.report()
	m.ID, m.Asker = question.ID, question.Asker
	l.send(to, m)
}

// durablyMatched returns wire.Report.Matched and Merged.
func (l *Log) durablyMatched() (matched, merged uint64) {
	matched = min(l.following.matched, l.disk.durable)
	return matched, min(matched, l.merges.durable)
}

func (l *Log) report() *wire.Report {
	last := l.tail.last()
	if ld := l.leading; ld != nil { // no client has the reply to a later entry
		last = max(ld.released, ld.shown, ld.first-1, l.tail.base.Index)
	}
	l.reports++
	m := &wire.Report{
		Header: l.header(0), Life: l.inc, Number: l.reports, Promised: l.disk.promised, Last: l.tail.position(last), Anchor: l.anchor(),
		Skipped: l.merges.skipped, Base: l.tail.base.Index, Restarted: l.restarted, Lost: l.lost, Incomplete: l.incompleteBits(),
	}
	if l.promiseIsDurable() {
		m.Matched, m.Merged = l.durablyMatched()
	}
	return m
}
