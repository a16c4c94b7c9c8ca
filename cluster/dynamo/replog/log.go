package replog

import (
	"cmp"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Host is the node that a log runs on. Its methods are called with the log's mutex held, and must not wait.
type Host interface {
	// Now returns the reading of the hybrid clock.
	Now() object.HLC
	// Peer is local.Host.Peer.
	Peer(object.NodeID) local.Peer
	// Full is local.Disks.Full.
	Full(object.NodeID) bool
	// Random returns 64 random bits.
	Random() uint64
	// Wake asks for a call of Ready, after a call of a Port.
	Wake()
}

// Scanner reads the stored rows of a log.
type Scanner interface {
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
}

// Options describe one replica of a log.
type Options struct {
	Group
	Self  object.NodeID
	Inc   object.Incarnation
	Epoch ring.Epoch
	Host  Host
	// AcceptDataLoss lets a replica whose stored log is damaged vote at once. Committed entries may be lost then.
	AcceptDataLoss bool
	Limits         Limits
}

// Limits bound the tail and the frames. Zero fields take the defaults.
type Limits struct {
	// KeepBytes and KeepFor limit the tail that is kept for a follower that lags (default 16 MiB and a minute). At four times KeepBytes, the
	// leader appends nothing.
	KeepBytes int
	KeepFor   timing.Time
	// FrameBytes limits a frame with several entries (default 128 KiB). Up to 32 frames are on their way to a follower.
	FrameBytes int
}

// Log is one replica of a log.
type Log struct {
	host     Host
	limits   Limits
	number   uint16
	self     object.NodeID
	inc      object.Incarnation
	epoch    ring.Epoch
	primary  object.NodeID
	majority int
	ports    map[uint16]*Port
	all      []*Port // in the order of their bits

	mu       sync.Mutex
	promised wire.Ballot // lower ballots are refused
	lost     bool        // the stored log was damaged, and is not replaced yet
	// breaks changes whenever the data may lack entries before the tail, or have entries that the log lacks.
	breaks  object.HLC
	tail    tail
	commit  uint64
	reports uint64 // wire.Report.Number
	// watched is the index up to which the leader wants to know of merges at once.
	watched uint64
	// restarted is wire.Report.Restarted. horizon is View.Horizon.
	restarted, horizon object.HLC

	disk       disk
	merges     merges
	peers      []peer
	following  following
	leading    *leading  // nil unless this node leads
	campaign   *campaign // nil unless this node tries to lead
	succession succession
	rounds     rounds

	incomplete []byte      // wire.Report.Incomplete, if incompleteKnown. It is replaced, never changed
	now        timing.Time // of the latest Ready
	timer      timing.Time
	checkAt    timing.Time // when the state of the peers is looked at again
	woken      bool        // Host.Wake was called since the latest Ready
	messages   []local.Envelope
	visits     []ring.Partition
	ready      Ready

	incompleteKnown bool
}

// peer is another replica.
type peer struct {
	id       object.NodeID
	bit      Members
	report   wire.Report // the latest; zero for none
	answered uint64      // the latest confirmation that it has answered
	progress progress    // while this node leads
}

// Ready is what a log asks of its driver, in the order of the fields. The slices are the log's again at the next call of Ready.
type Ready struct {
	// Writes are stored as one batch, also in the reserve of a full disk. Batch is its number, for Durable.
	Writes []object.Write
	Batch  uint64
	Sync   bool // the batch must be synced before it counts as durable, whatever the policy says

	Messages []local.Envelope
	Visit    []ring.Partition
	// Timer is when Ready must be called again at the latest.
	Timer timing.Time
}

// Any reports whether there is something to carry out.
func (r *Ready) Any() bool { return len(r.Writes)+len(r.Messages)+len(r.Visit) > 0 }

// CheckInterval is how often a log looks at the state of its peers.
const CheckInterval = 100 * timing.Millisecond

// Open returns the replica that the stored rows describe. If they are damaged, it returns the cause, and a replica that counts for nothing
// until it has heard from all other replicas.
func Open(o Options, rows Scanner) (_ *Log, damage error) {
	l := newLog(o)
	if damage = l.load(rows); damage != nil {
		l = newLog(o)
		span := l.span()
		l.disk.writes = []object.Write{{Key: span.Lo, End: span.Hi}}
		l.lost = true
		l.breakOff()
	}
	l.lost = l.lost && !o.AcceptDataLoss
	base := l.tail.base.Index
	done := max(l.merges.done, base)
	l.commit, l.succession.known = done, l.promised
	l.disk.promised = l.promised
	l.merges = merges{handed: done, done: done, stored: done, durable: done, doubted: l.tail.last(), skipped: base}
	return l, damage
}

func newLog(o Options) *Log {
	l := &Log{
		host: o.Host, number: uint16(o.Partitions[0]), self: o.Self, inc: o.Inc, epoch: o.Epoch, primary: o.Members[0],
		majority: quorum.Majority(len(o.Members)), ports: map[uint16]*Port{}, restarted: o.Host.Now(),
		limits: Limits{
			KeepBytes: cmp.Or(o.Limits.KeepBytes, 16<<20), KeepFor: cmp.Or(o.Limits.KeepFor, 60_000*timing.Millisecond),
			FrameBytes: cmp.Or(o.Limits.FrameBytes, wire.LongAbove/2),
		},
	}
	for _, id := range o.Members {
		if id != o.Self {
			l.peers = append(l.peers, peer{id: id, bit: 1 << len(l.peers)})
		}
	}
	for bit, number := range o.Partitions {
		p := &Port{log: l, number: number, bit: bit}
		l.ports[uint16(number)], l.all = p, append(l.all, p)
	}
	return l
}

// Port returns the end of the log that one of its partitions uses.
func (l *Log) Port(p ring.Partition) *Port { return l.ports[uint16(p)] }

// Receive takes a peer's message. The node's clock must have observed it.
func (l *Log) Receive(now timing.Time, from object.NodeID, m wire.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := slices.IndexFunc(l.peers, func(p peer) bool { return p.id == from })
	if at < 0 {
		return
	}
	switch m := m.(type) {
	case *wire.Append:
		l.receiveAppend(now, from, m)
	case *wire.Poll:
		l.receivePoll(now, &l.peers[at], m)
	case *wire.Report:
		l.receiveReport(now, &l.peers[at], m)
	}
}

func (l *Log) receiveReport(now timing.Time, p *peer, m *wire.Report) {
	l.learn(now, p.id, m.Promised)
	latest := cmp.Or(cmp.Compare(m.Life, p.report.Life), cmp.Compare(m.Number, p.report.Number)) > 0
	before := p.report
	if latest {
		p.report = *m
	}
	switch {
	case m.Asker != l.inc:
	case m.ID == promiseID:
		l.countPromise(now, p, m)
	case !m.Lost:
		p.answered = max(p.answered, m.ID)
	}
	if latest && l.leading != nil {
		l.noteProgress(now, p, &before)
	}
}

// PeersChanged makes the next Ready look at the state of the peers.
func (l *Log) PeersChanged() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checkAt = 0
	l.wake()
}

// Durable says that all batches up to one are durable.
func (l *Log) Durable(number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &l.disk
	if number <= d.settled {
		return
	}
	n := int(number - d.settled)
	b := d.batches[n-1]
	d.batches, d.settled = slices.Delete(d.batches, 0, n), number
	d.durable, l.merges.durable = max(d.durable, b.stored), max(l.merges.durable, b.merged)
	d.promised = b.promised
}

// refusalLasts is how long a replica whose store has refused a batch keeps from leading.
const refusalLasts = 1000 * timing.Millisecond

// Refused says that the store has not taken the latest batch. The log offers its writes again later, so the disk only seems slow.
func (l *Log) Refused(now timing.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &l.disk
	d.writes = slices.Concat(l.ready.Writes, d.writes)
	d.syncDue = d.syncDue || l.ready.Sync
	d.numbered--
	d.batches = d.batches[:len(d.batches)-1]
	d.retryAt, l.merges.stored = now+CheckInterval, l.merges.durable
	l.succession.unfitUntil = now + refusalLasts
	l.resign()
}

// Ready returns what there is to do. It also tells the log that the writes of the previous Ready are stored, unless Refused was called.
func (l *Log) Ready(now timing.Time) *Ready {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &l.ready
	local.Empty(&r.Writes)
	local.Empty(&r.Messages)
	l.woken = false
	l.now, l.timer = now, l.checkAt
	if now >= l.checkAt {
		l.checkAt = now - now%CheckInterval + CheckInterval // all logs of an idle node wake together
		l.timer = l.checkAt
		l.checkPeers(now)
	}
	l.runCampaign(now)
	if l.leading != nil {
		l.lead(now)
	} else {
		l.commitByOwnVote()
	}
	l.handOver()
	l.nextBatch(now, r)
	if l.leading != nil {
		l.sendFrames(now)
	}
	l.sendReports()
	l.confirm(now)
	r.Messages, l.messages = l.messages, r.Messages
	r.Visit, l.visits = l.visits, r.Visit[:0]
	r.Timer = l.timer
	return r
}

// wake asks the driver for a call of Ready.
func (l *Log) wake() {
	if !l.woken {
		l.woken = true
		l.host.Wake()
	}
}

// wakeAt lets the next Ready come at a time at the latest. It holds until that Ready.
func (l *Log) wakeAt(at timing.Time) { l.timer = min(l.timer, at) }

func (l *Log) header(id uint64) wire.Header {
	return wire.Header{Partition: l.number, Epoch: uint64(l.epoch), HLC: l.host.Now(), ID: id, Asker: l.inc}
}

func (l *Log) send(to object.NodeID, m wire.Message) {
	l.messages = append(l.messages, local.Envelope{To: to, Message: m})
}

// decisive reports whether the leader and any follower are a majority.
func (l *Log) decisive() bool { return l.majority == 2 }

// Status describes a replica, for operators and tests.
type Status struct {
	Leader             object.NodeID // the node of the highest known ballot
	Leads              bool          // this node may evaluate
	Ballot             wire.Ballot   // the highest that is known
	Base, Commit, Last uint64
	TailBytes          int
	Incomplete         int // partitions at this replica
	Lost               bool
	// Busy says that an entry is not merged or not dropped yet, or that a batch, a read or a takeover is under way.
	Busy bool
}

// Status returns the state of the replica.
func (l *Log) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Status{
		Leader: l.leader(), Leads: l.leads(), Ballot: l.succession.known, Lost: l.lost,
		Base: l.tail.base.Index, Commit: l.commit, Last: l.tail.last(), TailBytes: l.tail.bytes(),
	}
	s.Busy = s.Last > s.Base || len(l.disk.batches)+len(l.disk.writes)+len(l.rounds.waiters) > 0 || l.campaign != nil
	for _, p := range l.all {
		if !p.complete() {
			s.Incomplete++
		}
	}
	return s
}
