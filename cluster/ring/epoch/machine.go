package epoch

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/paxos"
)

// Time is an instant of a monotonic clock, in nanoseconds since an origin of the node's own.
type Time int64

// The units of Time.
const (
	Millisecond Time = 1e6
	Second           = 1000 * Millisecond
	Minute           = 60 * Second
)

// Limits are the timeouts of a machine. Zero fields take the defaults.
type Limits struct {
	ReportEvery    Time // time between reports, and between checks of the conductor; a leave waits so long for further leaves: 1 s
	StableFor      Time // the nodes that wait to join or leave must be the same for so long before a plan begins: 10 s
	FetchTimeout   Time // a node that does not send its document in this time is replaced by another: 2 s
	ProposeTimeout Time // a proposal that is not decided in this time is withdrawn; after twice this time the outcome of a command is unknown: 10 s
	GiveUp         Time // Auto aborts a plan that waits for a copy by a node that has been dead for so long, and removes it if it was leaving: 10 min
	Retry          Time // see paxos.Config: 250 ms
}

func (l Limits) orDefault() Limits {
	l.ReportEvery = cmp.Or(l.ReportEvery, Second)
	l.StableFor = cmp.Or(l.StableFor, 10*Second)
	l.FetchTimeout = cmp.Or(l.FetchTimeout, 2*Second)
	l.ProposeTimeout = cmp.Or(l.ProposeTimeout, 10*Second)
	l.GiveUp = cmp.Or(l.GiveUp, 10*Minute)
	return l
}

// Options describe the node and its stored state.
type Options struct {
	Self     ring.NodeID
	Inc      uint64         // the node's incarnation, which orders its reports across restarts
	Document *ring.Document // as saved, or as the founders made it (see rule 3 of the package comment); nil: the node waits for admission
	Register []byte         // the last Save.Register; empty: none
	Auto     bool           // makes plans by itself while it is the conductor
	Seed     uint64         // for the jitter of retries; should differ between nodes
	Limits   Limits
}

// The errors of New and Receive. They are wrapped.
var (
	ErrOptions = errors.New("epoch: bad options")
	// ErrForeign: the message is of another cluster or lineage.
	ErrForeign = errors.New("epoch: of another cluster")
	// ErrConflict: there are two documents of one epoch, or one that does not follow ours. A node has forgotten its stored state,
	// or runs twice. Stop and tell the operator.
	ErrConflict = errors.New("epoch: two documents where there can be one")
	// ErrRefused: the message does not fit the state of this node.
	ErrRefused = errors.New("epoch: refused")
)

// View is what gossip shows at one instant. Its funcs, slices and map must not change their content.
type View struct {
	Alive   func(ring.NodeID) bool // nil: all nodes are alive. This node itself always is
	Waiting []ring.Member          // alive nodes that want to be admitted
	Leaving []ring.NodeID          // members that want to leave
	// Replacements has a change of kind ring.Replace for each alive node that waits to replace a member. These nodes are not in Waiting.
	Replacements []ring.Change
	// Full lists the nodes whose disks are full, members or not. No plan gives them a partition.
	Full []ring.NodeID
	// Growth estimates by which factor of its present data a member can grow until its disk is full. It may lack any member.
	Growth map[ring.NodeID]float64
	// Address returns a member's present client address, for messages. nil: the address in the document is used.
	Address func(*ring.Member) string
}

// Progress is this node's progress in copying and clearing. Epochs only increase.
type Progress struct {
	Epoch          ring.Epoch `json:"moves_epoch,omitempty"`     // the ring that the numbers of partitions and bytes are for; 0: not known
	Copied         ring.Epoch `json:"copied,omitempty"`          // the epoch at stage Copying whose copies are all done and durable
	Empty          ring.Epoch `json:"empty,omitempty"`           // from this epoch on the node owns, stores and accepts nothing, hints included
	PartitionsDone uint32     `json:"partitions_done,omitempty"` // this field and those below are only shown to people
	PartitionsLeft uint32     `json:"partitions_left,omitempty"`
	BytesDone      uint64     `json:"bytes_done,omitempty"`
	BytesLeft      uint64     `json:"bytes_left,omitempty"`
}

// News reports whether other nodes wait for the changes since before. Such changes are sent at once, others with the next report.
func (p Progress) News(before Progress) bool {
	return p.Epoch != before.Epoch || p.Copied != before.Copied || p.Empty != before.Empty ||
		p.PartitionsLeft == 0 && before.PartitionsLeft != 0
}

// Save must be durable, synced and in one batch, before anything else of its Ready is done.
type Save struct {
	Document *ring.Document // nil: the stored one stays
	// Register is the complete state of the register, and replaces the stored one; empty: the stored one is deleted.
	Register []byte
}

// Envelope is a message to send: the body of a wire.Ring.
type Envelope struct {
	To   ring.NodeID
	Body []byte
}

// Ready is what the driver has to do after a step, in the order of its fields.
type Ready struct {
	Save     *Save
	Messages []Envelope
	// Adopt, unless nil: switch all partitions to it, then call Adopted.
	Adopt    *ring.Document
	Outcomes []Outcome
	Events   []Event
}

// Empty reports whether there is nothing to do.
func (rd Ready) Empty() bool {
	return rd.Save == nil && len(rd.Messages) == 0 && rd.Adopt == nil && len(rd.Outcomes) == 0 && len(rd.Events) == 0
}

// Machine is one node's part in changing the ring. It is not safe for concurrent use.
type Machine struct {
	self   ring.NodeID
	inc    uint64
	seed   uint64
	auto   bool
	limits Limits

	doc      *ring.Document // nil: the node waits for admission
	encoded  []byte
	hash     ring.Hash
	adopted  ring.Epoch
	removed  bool
	register *paxos.Register
	state    []byte // the register's state, as saved; nil: nothing was promised
	view     View
	repeated repetition
	progress Progress
	known    map[ring.NodeID]*known
	seq      uint64 // number of the last report
	heardAt  Time   // when a report was last answered
	rotate   int    // selects the members that are asked when no voter answers
	tickAt   Time

	catch     catch
	conduct   conduct
	automatic automatic
	replacer  replacer
	asked     []asked // commands of this node that are not answered
	commands  uint64
	staged    staged
	recovery  *recovery
	lineage   *lineage

	// The effects that Ready has not returned yet.
	save     *Save
	out      []Envelope
	adopt    *ring.Document
	outcomes []Outcome
	events   []Event
}

// New makes the machine of a starting node.
func New(now Time, o Options) (*Machine, error) {
	if o.Self == 0 {
		return nil, fmt.Errorf("%w: node 0", ErrOptions)
	}
	m := &Machine{
		self: o.Self, inc: o.Inc, seed: o.Seed, auto: o.Auto, limits: o.Limits.orDefault(),
		known: make(map[ring.NodeID]*known), heardAt: now, tickAt: now,
	}
	if o.Document == nil {
		if len(o.Register) > 0 {
			return nil, fmt.Errorf("%w: a register without a document", ErrOptions)
		}
		return m, nil
	}
	encoded, err := o.Document.Encode()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	m.doc, m.encoded, m.hash, m.adopted = o.Document, encoded, o.Document.Hash(), o.Document.Epoch
	if err := m.open(o.Register); err != nil {
		return nil, err
	}
	if m.doc.Member(m.self) == nil {
		m.leave()
	}
	m.drain(now)
	return m, nil
}

// Document returns the newest known document, nil for a node that waits for admission. The partitions work by it once it is
// adopted.
func (m *Machine) Document() *ring.Document { return m.doc }

// View takes the view of gossip. Call it on every change, and at least each second.
func (m *Machine) View(now Time, v View) {
	m.view = v
	m.lookAround(now)
	m.evaluate(now)
}

// Progress takes this node's progress.
func (m *Machine) Progress(now Time, p Progress) {
	news := p.News(m.progress)
	m.progress = p
	if news {
		m.report(now)
		m.evaluate(now)
	}
}

// Adopted reports that all partitions of this node work by the document of Ready.Adopt.
func (m *Machine) Adopted(now Time, e ring.Epoch) {
	if m.doc == nil || e <= m.adopted || e > m.doc.Epoch {
		return
	}
	m.adopted = e
	m.report(now)
	m.evaluate(now)
}

// NextTimer returns when Tick has something to do.
func (m *Machine) NextTimer() (Time, bool) {
	at := m.tickAt
	if m.catch.from != 0 {
		at = min(at, m.catch.until)
	}
	if m.register != nil {
		if t, ok := m.register.NextTimer(); ok {
			at = min(at, Time(t))
		}
	}
	return at, true
}

// Tick does what is due. Calling it early or twice does no harm.
func (m *Machine) Tick(now Time) {
	m.fetchAgain(now)
	if m.register != nil {
		m.register.Tick(paxos.Time(now))
		m.drain(now)
	}
	if now < m.tickAt {
		return
	}
	m.tickAt = now + m.limits.ReportEvery
	m.lookAround(now)
	m.report(now)
	m.remind()
	m.part()
	m.finishOthers(now)
	m.evaluate(now)
	m.forwardAgain(now)
	m.recover(now)
	m.handOut()
}

// Ready returns the effects of the steps since the last call. Call it after every step, and after New.
func (m *Machine) Ready() Ready {
	rd := Ready{Save: m.save, Messages: m.out, Adopt: m.adopt, Outcomes: m.outcomes, Events: m.events}
	m.save, m.out, m.adopt, m.outcomes, m.events = nil, nil, nil, nil, nil
	return rd
}

// maxOut bounds the messages that wait for Ready. It is more than a step makes; further ones are lost, as on a network.
const maxOut = 8 * ring.MaxNodes

func (m *Machine) send(to ring.NodeID, body []byte) {
	if to != m.self && to != 0 && len(m.out) < maxOut {
		m.out = append(m.out, Envelope{to, body})
	}
}

// maxEvents bounds the events that wait for Ready.
const maxEvents = 256

func (m *Machine) event(e Event) {
	if len(m.events) < maxEvents {
		m.events = append(m.events, e)
	}
}
