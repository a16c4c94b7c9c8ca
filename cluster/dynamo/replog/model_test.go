package replog

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
)

// model is the dumb twin of a log: the tree of all entries that any replica has ever had, and the path in it that must last.
type model struct {
	records map[wire.Position]*record
	// firm is the latest committed entry. After a power cut, it is the latest committed entry that is synced.
	firm      *record
	powerCuts bool
	leaders   map[wire.Ballot]bool
}

// record is an entry.
type record struct {
	wire.Position
	entry  wire.LogEntry
	parent *record
	// The replicas that have ever merged it before a batch that was reported as durable, and before a synced batch.
	flushedBy, syncedBy uint
	dropped             bool // a replica has dropped it from its tail
}

func newModel() model {
	root := &record{entry: wire.LogEntry{Partition: wire.NoPartition, Sync: true}, dropped: true}
	return model{records: map[wire.Position]*record{{}: root}, firm: root, leaders: map[wire.Ballot]bool{}}
}

func (rec *record) isOf(partition int) bool { return int(rec.entry.Partition) == partition }

// follows reports whether another entry is this entry, or on the path to it.
func (rec *record) follows(other *record) bool {
	for rec.Index > other.Index {
		rec = rec.parent
	}
	return rec == other
}

// end returns the latest entry of a replica.
func (m *model) end(r *replica) *record { return m.records[r.tail.position(r.tail.last())] }

// lasting returns the latest entry up to a committed entry that must never be lost.
func (m *model) lasting(rec *record) *record {
	for m.powerCuts && !rec.entry.Sync {
		rec = rec.parent
	}
	return rec
}

// observe checks the log of a replica.
func (m *model) observe(r *replica) {
	base := m.records[r.tail.base]
	if base == nil {
		r.w.fatalf("the tail of %v begins after %v, which nobody has appended", r, r.tail.base)
	}
	m.checkEntries(r, base)
	if r.commit < base.Index || r.commit > r.tail.last() {
		r.w.fatalf("the commit of %v is outside its tail", r)
	}
	m.firm = m.lasting(m.firm)
	switch committed := m.lasting(m.records[r.tail.position(r.commit)]); {
	case committed.follows(m.firm):
		m.firm = committed
	case !m.firm.follows(committed):
		r.w.fatalf("%v commits %v, although %v is committed", r, committed.Position, m.firm.Position)
	}
	for rec := base; !rec.dropped; rec = rec.parent {
		m.checkDropped(r, rec)
	}
	if r.leads() {
		m.leaders[r.promised] = true
	}
	m.checkLimits(r)
}

// checkEntries checks that a position names one entry, and one path to it.
func (m *model) checkEntries(r *replica, parent *record) {
	for i := range r.tail.items {
		it := &r.tail.items[i]
		at := wire.Position{Ballot: it.ballot, Index: parent.Index + 1}
		rec := m.records[at]
		if rec == nil {
			if it.ballot.Node != r.id || it.ballot.Inc != r.life {
				r.w.fatalf("%v has %v, which its leader has never appended", r, at)
			}
			rec = &record{Position: at, entry: it.LogEntry, parent: parent}
			m.records[at] = rec
		}
		same := rec.entry.Time == it.Time && rec.entry.Sync == it.Sync && bytes.Equal(rec.entry.Data, it.Data)
		if !same || rec.parent != parent {
			r.w.fatalf("%v has another entry at %v, or another path to it", r, at)
		}
		parent = rec
	}
}

// checkDropped checks the first removal of an entry from a tail.
func (m *model) checkDropped(r *replica, rec *record) {
	rec.dropped = true
	mergers := rec.flushedBy
	if rec.entry.Sync {
		mergers = rec.syncedBy
	}
	if len(rec.entry.Data) > 0 && bits.OnesCount(mergers) < r.majority {
		r.w.fatalf("%v drops %v, which only the replicas %b have durably merged", r, rec.Position, mergers)
	}
}

func (m *model) noteMerges(r *replica, events []event, synced bool) {
	for _, e := range events {
		if e.merged == nil {
			continue
		}
		e.merged.flushedBy |= 1 << r.id
		if synced {
			e.merged.syncedBy |= 1 << r.id
		}
	}
}

// largestEntry limits the size of the tests' entries in a tail.
const largestEntry = entryOverhead + 256

func (m *model) checkLimits(r *replica) {
	d, entries := &r.disk, len(r.tail.items)
	firsts := int(r.promised.Counter) * len(r.w.replicas) // a ballot's first entry is never refused
	if limit := fullTails*r.limits.KeepBytes + largestEntry + firsts*entryOverhead; r.tail.bytes() > limit && !r.lost {
		r.w.fatalf("the tail of %v has %d bytes", r, r.tail.bytes())
	}
	if len(d.cells) > entries || len(d.cells)+len(d.free) != int(d.used) {
		r.w.fatalf("%v has %d entries in %d cells, and %d of %d cells are free", r, entries, len(d.cells), len(d.free), d.used)
	}
}

// handed checks an entry that a partition is to merge.
func (m *model) handed(r *replica, n *News) *record {
	rec := m.records[n.Position]
	if rec == nil || !bytes.Equal(rec.entry.Data, n.Data) {
		r.w.fatalf("%v hands over an unknown entry at %v", r, n.Position)
	}
	eager := rec.entry.Eager && rec.Ballot.Node == r.id
	if !eager && !m.firm.follows(m.lasting(rec)) {
		r.w.fatalf("%v hands over %v, which is not committed", r, n.Position)
	}
	return rec
}

// checkPartition checks a partition that has taken its news, and calls itself complete. Its data is that of its log. If it leads, it has been
// handed all commits of earlier ballots.
func (m *model) checkPartition(r *replica, number int) {
	p := &r.partitions[number]
	if !p.view.Complete {
		return
	}
	m.mustHave(r, number, m.records[r.tail.base], "has dropped")
	end := m.end(r)
	for rec := range p.data {
		if !end.follows(rec) {
			r.w.fatalf("%v calls itself complete, and has merged %v, which its log lacks", r, rec.Position)
		}
	}
	if ballot := p.view.Ballot; ballot != (wire.Ballot{}) {
		earlier := m.lasting(m.firm)
		for earlier.Ballot.Compare(ballot) >= 0 {
			earlier = earlier.parent
		}
		m.mustHave(r, number, earlier, "leads without")
	}
}

func (m *model) checkRead(r *replica, number int, rd *read) {
	if rd.current && r.partitions[number].view.Complete {
		m.mustHave(r, number, m.lasting(rd.firm), "confirms a read without")
	}
}

// mustHave requires that a partition has been handed all its entries up to one.
func (m *model) mustHave(r *replica, number int, upTo *record, claim string) {
	p := &r.partitions[number]
	for rec := upTo; rec != nil; rec = rec.parent {
		waits := rec.Index > r.tail.base.Index && slices.Contains(p.pending, rec)
		if rec.isOf(number) && !p.data[rec] && !waits {
			r.w.fatalf("%v calls itself complete, and %s %v", r, claim, rec.Position)
		}
	}
}
