package replog

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Errors of Append. Nothing was appended.
var (
	// ErrDeposed says that the ballot has ended.
	ErrDeposed = errors.New("replog: this node does not lead the log")
	// ErrFull says that the tail is full, because too few replicas merge its entries.
	ErrFull = errors.New("replog: the tail is full")
)

// Port is a partition's end of its log. The partition pulls its news, so partitions merge in parallel, each in the order of the log.
type Port struct {
	log    *Log
	number ring.Partition
	bit    int

	// Guarded by log.mu:
	news    []News
	visited bool   // it is in Ready.Visit, and has not called Take since
	last    uint64 // the index of its latest entry
	eager   uint64 // the index of its latest eager entry that this node has appended
	round   uint64 // the latest confirmation that it has asked for

	stray bool       // see SetComplete
	since object.HLC // likewise
}

// News is an entry to merge, or the end of a confirmation.
type News struct {
	// Position names an entry. It is committed, or else eager and of this node. The partition calls Merged when it has stored the rows.
	Position wire.Position
	Data     []byte
	// Acked says, for the leader, which followers have stored the entry: see Port.Among.
	Acked Members

	// Round is not 0 if the confirmations up to this number have ended.
	Round uint64
	// Current says that the partition has been handed every entry that was committed when they began.
	Current bool
	// Doubted says that a replica which has answered is incomplete.
	Doubted bool
	// Handed is the time of the latest committed entry that the log had handed to any partition by then.
	Handed object.HLC
}

// Members is a set of the other replicas of a log.
type Members uint64

// View is the state of the log, as it concerns one partition.
type View struct {
	// Ballot is not zero if this node leads, and the partition has been handed all entries of earlier ballots.
	Ballot wire.Ballot
	// Campaigns says that this node is about to lead, or to fail at that.
	Campaigns bool
	// Lost says that this replica counts for nothing.
	Lost bool
	// Complete says that this replica is complete. Agreed says that no other replica was incomplete at its latest report either.
	Complete, Agreed bool
	// Unsettled says that the data may have an eager entry that is not committed.
	Unsettled bool
	// Breaks changes when the log has taken back the entries that it had handed over. It hands over again those that it still has.
	Breaks object.HLC
	// Horizon is the latest time at which an entry may have been committed that this node has not been handed.
	Horizon object.HLC
}

// Take appends the partition's news to dst, and returns the state of the log after them.
func (p *Port) Take(dst []News) ([]News, View) {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	dst = append(dst, p.news...)
	clear(p.news)
	p.news, p.visited = p.news[:0], false
	if cap(p.news) > keptNews {
		p.news = nil
	}
	return dst, p.view()
}

// Peek appends the news that Take would return.
func (p *Port) Peek(dst []News) []News {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return append(dst, p.news...)
}

// keptNews limits the memory of an idle port.
const keptNews = 16

// View returns the state of the log. The partition may have news from before.
func (p *Port) View() View {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.view()
}

func (p *Port) view() View {
	l := p.log
	elected := l.leading != nil && !l.leads()
	v := View{
		Lost: l.lost, Complete: p.complete(), Unsettled: p.eager > l.commit, Breaks: l.breaks, Horizon: max(l.restarted, l.horizon),
		Campaigns: l.succession.wanted || l.campaign != nil || elected,
	}
	if l.leads() {
		v.Ballot = l.promised
	}
	v.Agreed = v.Complete
	for i := range l.peers {
		v.Agreed = v.Agreed && !p.isIn(l.peers[i].report.Incomplete)
	}
	return v
}

// Append adds an entry under a ballot that View has shown, and returns its index.
func (p *Port) Append(ballot wire.Ballot, e wire.LogEntry) (uint64, error) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.leads() || l.promised != ballot:
		return 0, ErrDeposed
	case l.tail.bytes() >= fullTails*l.limits.KeepBytes:
		return 0, ErrFull
	}
	e.Partition = uint16(p.number)
	l.push(ballot, e)
	if e.Eager {
		l.leading.eager = append(l.leading.eager, l.tail.last())
	}
	l.wake()
	return l.tail.last(), nil
}

// fullTails is how many times Limits.KeepBytes the tail may take.
const fullTails = 4

// push adds an entry to the tail.
func (l *Log) push(ballot wire.Ballot, e wire.LogEntry) {
	l.tail.push(ballot, e)
	l.notePort(l.tail.last())
}

// notePort lets the partition of an entry know that this is its latest entry.
func (l *Log) notePort(index uint64) {
	it := l.tail.at(index)
	p := l.ports[it.Partition]
	if p == nil {
		return
	}
	p.last = index
	if it.Eager && it.ballot.Node == l.self {
		p.eager = index
	}
}

// merges is how far the partitions are with the committed entries.
type merges struct {
	handed  uint64 // the partitions have got the entries up to this index
	done    uint64 // they have stored their rows
	stored  uint64 // a later batch of the log is stored
	durable uint64 // that batch is durable
	doubted uint64 // the entries up to this index were in the tail at the start, and may have been merged before
	skipped uint64 // the data may lack the entries up to this index

	handedAt object.HLC // the time of the entry at handed
}

// handOver gives the partitions the entries that are committed and durable.
func (l *Log) handOver() {
	m := &l.merges
	led := l.leads()
	for end := min(l.commit, l.disk.durable); m.handed < end; {
		m.handed++
		m.handedAt = l.tail.at(m.handed).Time
		l.hand(m.handed)
	}
	l.advanceMerged()
	if !led && l.leads() {
		l.visitAll()
	}
}

func (l *Log) hand(index uint64) {
	it := l.tail.at(index)
	p := l.ports[it.Partition]
	switch {
	case it.handed:
	case p == nil:
		it.merged = true
	default:
		it.handed = true
		p.tell(News{Position: l.tail.position(index), Data: it.Data, Acked: l.followersWith(index)})
	}
}

func (p *Port) tell(n News) {
	n.Handed = p.log.merges.handedAt
	p.news = append(p.news, n)
	p.visit()
}

func (p *Port) visit() {
	if !p.visited {
		p.visited = true
		p.log.visits = append(p.log.visits, p.number)
	}
}

// visitAll lets all partitions see a new View.
func (l *Log) visitAll() {
	for _, p := range l.all {
		p.visit()
	}
}

// Merged says that the store has taken the rows of an entry.
func (p *Port) Merged(at wire.Position) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if at.Index <= l.tail.base.Index || !l.tail.has(at) {
		return
	}
	l.tail.at(at.Index).merged = true
	l.advanceMerged()
	if l.watched > l.merges.stored {
		l.wake()
	}
}

func (l *Log) advanceMerged() {
	m := &l.merges
	for m.done < m.handed && l.tail.at(m.done+1).merged {
		m.done++
		it := l.tail.at(m.done)
		l.disk.syncDue = l.disk.syncDue || it.Sync && len(it.Data) > 0
	}
}

// breakOff makes all partitions incomplete, and takes back the entries that they were handed.
func (l *Log) breakOff() {
	l.resign()
	l.breaks = max(l.breaks+1, l.host.Now())
	l.horizon, l.disk.headDue = l.breaks, true
	base := l.tail.base.Index
	l.merges = merges{handed: base, done: base, stored: base, durable: min(l.merges.durable, base), doubted: l.tail.last(), skipped: base}
	for i := range l.disk.batches {
		l.disk.batches[i].merged = l.merges.durable
	}
	for i := range l.tail.items {
		l.tail.items[i].handed, l.tail.items[i].merged = false, false
	}
	for _, p := range l.all {
		p.news = slices.DeleteFunc(p.news, func(n News) bool { return n.Round == 0 })
		for i := range p.news {
			p.news[i].Current = false
		}
	}
	l.incompleteChanged()
	l.visitAll()
}

// SetComplete tells the log the partition's stored record: whether it has stray rows, and the value of View.Breaks at which a repair round
// has last proved it complete.
func (p *Port) SetComplete(stray bool, since object.HLC) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	was := p.complete()
	p.stray, p.since = stray, since
	if p.complete() != was {
		l.incompleteChanged()
		l.wake()
	}
}

// HasUnmerged reports whether the tail has an entry of the partition that may not be merged yet.
func (p *Port) HasUnmerged() bool {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.last > p.log.merges.done
}

// IsListed reports whether Ready.Visit has had the partition since its latest Take. It is not listed again before the next Take.
func (p *Port) IsListed() bool {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.visited
}

// Breaks returns View.Breaks.
func (p *Port) Breaks() object.HLC { return p.View().Breaks }

func (p *Port) complete() bool { return !p.stray && p.since == p.log.breaks }

func (p *Port) isIn(bits []byte) bool {
	return p.bit/8 < len(bits) && bits[p.bit/8]>>(p.bit%8)&1 != 0
}

func (l *Log) incompleteChanged() {
	l.incompleteKnown = false
	l.following.due = true
}

// incompleteBits returns wire.Report.Incomplete.
func (l *Log) incompleteBits() []byte {
	if l.incompleteKnown {
		return l.incomplete
	}
	l.incomplete, l.incompleteKnown = nil, true
	for _, p := range l.all {
		if p.complete() {
			continue
		}
		if l.incomplete == nil {
			l.incomplete = make([]byte, (len(l.all)+7)/8)
		}
		l.incomplete[p.bit/8] |= 1 << (p.bit % 8)
	}
	return l.incomplete
}

// HoldsUpTo reports whether the tail has an entry of the partition from up to a time.
func (p *Port) HoldsUpTo(t object.HLC) bool {
	return p.holds(func(it *item) bool { return it.Time <= t })
}

// HoldsOwn reports whether the tail has an entry of the partition that this node has appended.
func (p *Port) HoldsOwn() bool {
	return p.holds(func(it *item) bool { return it.ballot.Node == p.log.self })
}

func (p *Port) holds(wanted func(*item) bool) bool {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := l.tail.base.Index + 1; i <= p.last; i++ {
		if it := l.tail.at(i); it.Partition == uint16(p.number) && wanted(it) {
			return true
		}
	}
	return false
}

// Outranks reports whether this replica has promised a higher ballot.
func (p *Port) Outranks(b wire.Ballot) bool {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.promised.Compare(b) > 0
}

// Among reports whether a node is in a set.
func (p *Port) Among(set Members, id object.NodeID) bool {
	for i := range p.log.peers {
		if p.log.peers[i].id == id {
			return set>>i&1 != 0
		}
	}
	return false
}

// Mergers returns which followers have durably merged an entry of this leader, and whether this node has. Unless all have, the partition is
// visited when that changes.
func (p *Port) Mergers(index uint64) (followers Members, self bool) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leading == nil {
		return 0, false
	}
	w := watcher{port: p, index: index}
	w.followers, w.self = l.mergersOf(index)
	if !slices.ContainsFunc(l.leading.watchers, func(o watcher) bool { return o.port == p && o.index == index }) {
		l.leading.watchers = append(l.leading.watchers, w)
	}
	return w.followers, w.self
}

// Watch makes all replicas report their merges at once, up to an entry of this leader.
func (p *Port) Watch(index uint64) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watched = max(l.watched, index)
	l.wake()
}
