package epoch

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
)

// known is what this node was told about a member.
type known struct {
	reported bool
	epoch    ring.Epoch // of its newest document
	adopted  ring.Epoch
	inc, seq uint64
	progress Progress
	dead     bool
	deadAt   Time // since when it has been dead
}

// of returns the entry of a member.
func (m *Machine) of(id ring.NodeID) *known {
	k := m.known[id]
	if k == nil {
		k = &known{}
		m.known[id] = k
	}
	return k
}

// forget drops what was known of former members, and everything when a new lineage begins.
func (m *Machine) forget(was *ring.Document) {
	if was == nil {
		return
	}
	for _, x := range was.Members {
		if was.Cluster != m.doc.Cluster || m.doc.Member(x.ID) == nil {
			delete(m.known, x.ID)
		}
	}
}

// cluster returns the id of the node's cluster, "" for a node that waits for admission.
func (m *Machine) cluster() string {
	if m.doc == nil {
		return ""
	}
	return m.doc.Cluster
}

func (m *Machine) alive(id ring.NodeID) bool {
	return id == m.self || m.view.Alive == nil || m.view.Alive(id)
}

// fact returns what is known of a member, for ring.Next.
func (m *Machine) fact(id ring.NodeID) ring.Known {
	if id == m.self {
		return ring.Known{Alive: true, Adopted: m.adopted, Copied: m.progress.Copied, Empty: m.progress.Empty}
	}
	k := ring.Known{Alive: m.alive(id)}
	if x := m.known[id]; x != nil {
		k.Adopted, k.Copied, k.Empty = x.adopted, x.progress.Copied, x.progress.Empty
	}
	return k
}

// silence is the number of unanswered reports after which members that are no voters are asked too, since all voters may be gone.
const silence = 3

// fullEvery says which unchanged reports go to all voters: this many at first, and then one in this many.
const fullEvery = 10

// repetition counts how often a node has reported the same.
type repetition struct {
	epoch, adopted ring.Epoch
	progress       Progress
	count          int
	peers          []ring.NodeID // set once count has reached fullEvery
}

// reportTo returns the voters that get the next report. Without news, these are the conductor and the voters that share data with this node.
// Each report causes a ping, so these voters notice a failure sooner.
func (m *Machine) reportTo() []ring.NodeID {
	d, r := m.doc, &m.repeated
	if d.Stage != ring.Stable || r.epoch != d.Epoch || r.adopted != m.adopted || r.progress != m.progress {
		*r = repetition{epoch: d.Epoch, adopted: m.adopted, progress: m.progress}
	}
	r.count++
	if r.count == fullEvery {
		if table, err := d.Ring(); err == nil { // an adopted document has a ring
			r.peers = table.Peers(m.self)
		}
	}
	if r.count < fullEvery || r.count%fullEvery == 0 {
		return d.Voters
	}
	conductor := m.Conductor()
	return slices.DeleteFunc(slices.Clone(d.Voters), func(v ring.NodeID) bool {
		return v != conductor && v != m.self && !slices.Contains(r.peers, v)
	})
}

// report sends this node's progress to the voters.
func (m *Machine) report(now Time) {
	if m.doc == nil || m.removed {
		return
	}
	m.seq++
	body := appendReport(nil, report{
		cluster: m.doc.Cluster, epoch: m.doc.Epoch, hash: m.hash, adopted: m.adopted, inc: m.inc, seq: m.seq, progress: m.progress,
	})
	for _, v := range m.reportTo() {
		m.send(v, body)
	}
	if now < m.heardAt+silence*m.limits.ReportEvery {
		return
	}
	for range m.doc.Members {
		m.rotate = (m.rotate + 1) % len(m.doc.Members)
		id := m.doc.Members[m.rotate].ID
		if id != m.self && m.alive(id) && !slices.Contains(m.doc.Voters, id) {
			m.send(id, body)
			return
		}
	}
}

// receiveReport takes another node's progress, and answers with our epoch.
func (m *Machine) receiveReport(now Time, from ring.NodeID, r report) error {
	if m.doc == nil {
		m.Newer(now, from, r.epoch)
		return nil
	}
	m.send(from, m.heard())
	if r.epoch == m.doc.Epoch && r.hash != m.hash {
		m.conflict(from, fmt.Sprintf("reports epoch %d with hash %v, ours has %v", r.epoch, r.hash, m.hash))
		return fmt.Errorf("%w: epoch %d", ErrConflict, r.epoch)
	}
	m.Newer(now, from, r.epoch)
	if m.doc.Member(from) == nil {
		return nil
	}
	k := m.of(from)
	news := r.adopted > k.adopted || r.progress.Copied > k.progress.Copied || r.progress.Empty != k.progress.Empty
	k.reported, k.epoch = true, max(k.epoch, r.epoch)
	k.adopted = max(k.adopted, r.adopted)
	copied := max(k.progress.Copied, r.progress.Copied)
	if r.inc > k.inc || r.inc == k.inc && r.seq > k.seq {
		k.inc, k.seq, k.progress = r.inc, r.seq, r.progress
	}
	k.progress.Copied = copied
	if news {
		m.evaluate(now)
	}
	return nil
}

// heard encodes the epoch that this node knows.
func (m *Machine) heard() []byte {
	h := heard{cluster: m.cluster()}
	if m.doc != nil {
		h.epoch, h.hash = m.doc.Epoch, m.hash
	}
	return appendHeard(nil, h)
}

func (m *Machine) receiveHeard(now Time, from ring.NodeID, h heard) error {
	m.heardAt = now
	if m.doc != nil && h.epoch == m.doc.Epoch && h.hash != m.hash {
		m.conflict(from, fmt.Sprintf("has epoch %d with hash %v, ours has %v", h.epoch, h.hash, m.hash))
		return fmt.Errorf("%w: epoch %d", ErrConflict, h.epoch)
	}
	if r := m.recovery; r != nil && h.epoch > 0 {
		r.heard(from)
	}
	if l := m.lineage; l != nil && h.cluster == m.doc.Cluster {
		l.to = slices.DeleteFunc(l.to, func(id ring.NodeID) bool { return id == from })
	}
	if from == m.catch.from && h.epoch <= m.epoch() { // the node was asked, and knows nothing newer
		m.fetchMore(now, from)
	}
	m.Newer(now, from, h.epoch)
	return nil
}

// part makes a node that is no member any more tell all members that there may be a newer document. It does so whether or not
// gossip shows them alive, since it may not hear them any more.
func (m *Machine) part() {
	if !m.removed {
		return
	}
	body := m.heard()
	for i := range m.doc.Members {
		m.send(m.doc.Members[i].ID, body)
	}
}

// remind tells members that are behind, as their reports show, that there is a newer document.
func (m *Machine) remind() {
	if m.doc == nil || m.removed || m.Conductor() != m.self {
		return
	}
	body := m.heard()
	for i := range m.doc.Members {
		id := m.doc.Members[i].ID
		if id == m.self || !m.alive(id) || m.known[id] != nil && m.known[id].epoch >= m.doc.Epoch {
			continue
		}
		m.send(id, body)
	}
}
