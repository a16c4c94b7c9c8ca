package sentinel

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/sentinel/choice"
)

const (
	// pinLife is how long a node keeps the pin of a client that neither asks nor is connected.
	pinLife = 10 * time.Minute
	// maxPins limits a report to about 250 KB. Further clients get a node by their address alone.
	maxPins = 4096
	// reportTimeout is the wait for the answer to a report. The report is then sent again.
	reportTimeout = time.Second
)

// Member is another member of this node's datacenter.
type Member struct {
	ID          object.NodeID
	Incarnation object.Incarnation
	Reachable   bool
}

// Status is the input of the choice that comes from the rest of the node.
type Status struct {
	Condition choice.Condition
	Members   []Member

	connections int // see choice.Report
}

// Asker sends a question to another node, and waits for the answer. *ask.Exchange implements it.
type Asker interface {
	Ask(to object.NodeID, q ask.Question, body []byte, timeout time.Duration) ([]byte, error)
}

// Directory knows the node of each client, and exchanges reports with the other nodes. Any goroutine may use it.
type Directory struct {
	asker   Asker
	sending sync.WaitGroup

	mu      sync.Mutex
	own     *choice.Report
	encoded []byte // own as JSON
	view    *choice.View
	peers   map[object.NodeID]*peer
	pins    map[choice.Client]usedPin
}

type usedPin struct {
	choice.Pin
	used time.Time
}

// peer is the exchange of reports with one member.
type peer struct {
	Member
	report *choice.Report // nil: none has arrived, or the member is no Sentinel
	acked  uint64         // the sequence of the last report that it has received
	tried  bool           // an exchange has ended since it became reachable
	busy   bool           // an exchange is under way
}

// NewDirectory returns the directory of a node that does not serve yet.
func NewDirectory(self object.NodeID, inc object.Incarnation) *Directory {
	own := &choice.Report{Node: choice.Node{ID: self}, Incarnation: inc}
	return &Directory{own: own, view: choice.NewView(own, nil), peers: map[object.NodeID]*peer{}, pins: map[choice.Client]usedPin{}}
}

// Attach connects the directory to the other nodes. Call it before Start.
func (d *Directory) Attach(e *ask.Exchange) {
	d.asker = e
	e.Handle(ask.Sentinel, d.answer)
}

// answer takes the report of another node, and returns this node's report.
func (d *Directory) answer(from object.NodeID, body []byte) ([]byte, error) {
	if err := d.receive(from, body); err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.encoded, nil
}

func (d *Directory) receive(from object.NodeID, body []byte) error {
	r := new(choice.Report)
	if err := json.Unmarshal(body, r); err != nil {
		return fmt.Errorf("read a Sentinel's report: %w", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.peers[from]
	if p == nil || r.ID != from {
		return fmt.Errorf("node %016x is not known as a member of this datacenter", uint64(r.ID))
	}
	if r.Supersedes(p.report) {
		p.report = r
	}
	return nil
}

// update applies the node's status, moves clients, and sends the node's report to the members that lack it. It reports whether this
// node may have clients.
func (d *Directory) update(self choice.Node, s Status) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.trackLocked(s.Members)
	next := choice.Report{Node: self, Incarnation: d.own.Incarnation, Condition: s.Condition, Connections: s.connections}
	var others []*choice.Report
	for _, m := range s.Members {
		p := d.peers[m.ID]
		if m.Reachable && !p.tried && d.own.Condition == choice.Unavailable {
			next.Condition = choice.Unavailable // a returning node must first learn where its clients went
		}
		if p.report == nil {
			continue
		}
		others = append(others, p.report)
		if m.Reachable {
			next.Reaches = append(next.Reaches, m.ID)
		}
	}
	d.view = choice.NewView(&next, others)
	d.publishLocked(next, d.repinLocked())
	return d.view.IsCandidate(self.ID)
}

// trackLocked makes the peers those of the members.
func (d *Directory) trackLocked(members []Member) {
	peers := make(map[object.NodeID]*peer, len(members))
	for _, m := range members {
		p := d.peers[m.ID]
		if p == nil {
			p = &peer{Member: m}
		}
		if p.Member != m { // an exchange that is under way must not count for the new peer
			p = &peer{Member: m, report: p.report}
		}
		if p.report != nil && p.report.Incarnation < m.Incarnation {
			p.report = nil // it may have restarted without Sentinel
		}
		peers[m.ID] = p
	}
	d.peers = peers
}

// repinLocked applies the view to all pins, deletes unused pins, and returns the rest.
func (d *Directory) repinLocked() map[choice.Client]choice.Pin {
	pins, now := make(map[choice.Client]choice.Pin, len(d.pins)), time.Now()
	for c, p := range d.pins {
		if now.Sub(p.used) > pinLife {
			delete(d.pins, c)
			continue
		}
		p.Pin = d.view.Choose(c, p.Pin)
		d.pins[c], pins[c] = p, p.Pin
	}
	return pins
}

func (d *Directory) publishLocked(next choice.Report, pins map[choice.Client]choice.Pin) {
	old := d.own
	same := next.Condition == old.Condition && next.Connections == old.Connections && slices.Equal(next.Reaches, old.Reaches)
	if old.Sequence == 0 || !same || !maps.Equal(pins, old.Pins) {
		next.Sequence, next.Pins = old.Sequence+1, pins
		d.own = &next
		d.encoded, _ = json.Marshal(d.own) // numbers and strings always encode
	}
	sequence, body := d.own.Sequence, d.encoded
	for _, p := range d.peers {
		if p.Reachable && !p.busy && p.acked < sequence {
			p.busy = true
			d.sending.Go(func() { d.send(p, sequence, body) })
		}
	}
}

func (d *Directory) send(p *peer, sequence uint64, body []byte) {
	answer, err := d.asker.Ask(p.ID, ask.Sentinel, body, reportTimeout)
	if err == nil && len(answer) > 0 {
		err = d.receive(p.ID, answer)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	p.busy, p.tried = false, true
	if err == nil {
		p.acked = sequence
	}
}

// assignment is all that a Sentinel has to say to one client.
type assignment struct {
	master    choice.Node
	moves     uint64
	sentinels []choice.Sentinel
	replicas  []choice.Replica
}

// differs reports whether a subscriber that knows before may need an event.
func (a *assignment) differs(before *assignment) bool {
	return a.master != before.master || !slices.Equal(a.sentinels, before.sentinels) || !slices.Equal(a.replicas, before.replicas)
}

// assign returns the node of a client, and keeps the client there. It returns nil if this node cannot name a master.
func (d *Directory) assign(c choice.Client) *assignment {
	d.mu.Lock()
	defer d.mu.Unlock()
	pin := d.view.Choose(c, d.pins[c].Pin)
	master, ok := d.view.Master(pin)
	if !ok {
		return nil
	}
	d.keepLocked(c, pin)
	a := &assignment{master: master, moves: pin.Moves, sentinels: d.view.Sentinels(), replicas: d.view.Replicas()}
	if c == choice.WithStandbys {
		a.replicas = d.view.Standbys(master.ID)
	}
	return a
}

func (d *Directory) keepLocked(c choice.Client, pin choice.Pin) {
	if _, known := d.pins[c]; known || len(d.pins) < maxPins || c == choice.WithStandbys {
		d.pins[c] = usedPin{Pin: pin, used: time.Now()}
	}
}

// hasClientsToMove reports whether clients have recently used this node, and another node could take them.
func (d *Directory) hasClientsToMove() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.pins) > 0 && len(d.own.Reaches) > 0
}

// spread gives every known client the node that a new client at its address would get.
func (d *Directory) spread() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clients := slices.Collect(maps.Keys(d.pins))
	for _, p := range d.peers {
		if p.report != nil {
			clients = slices.AppendSeq(clients, maps.Keys(p.report.Pins))
		}
	}
	for _, c := range clients {
		d.keepLocked(c, d.view.Spread(c, d.view.Choose(c, d.pins[c].Pin)))
	}
}

// clientOf returns the client of a connection. An IPv4 address gives the same client on an IPv6 socket.
func clientOf(c net.Conn) choice.Client {
	remote, _ := c.RemoteAddr().(*net.TCPAddr) // nil has the zero address
	return choice.ClientAt(remote.AddrPort().Addr().As16())
}
