package rollback

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	requirementLen = 8 + 2*checkpointLen
	// spreadAtOnce is how many requirements a status carries besides that of its receiver. A greeting must fit into 512 bytes.
	spreadAtOnce = 4
)

// requirement is the checkpoint that one member has reached, in a round that has purged without the other members.
type requirement struct {
	node     object.NodeID
	required Checkpoint // like Status.Required
	latest   Checkpoint // like Status.Latest
}

// Requirements are the checkpoints that are required of single members. They are encoded, so that a Status and a Record stay comparable.
type Requirements string

// ParseRequirements reads the requirements at the beginning of b, if there are any.
func ParseRequirements(b []byte) Requirements {
	if len(b) < 2 {
		return ""
	}
	end := 2 + int(binary.BigEndian.Uint16(b))*requirementLen
	if end == 2 || end > len(b) {
		return ""
	}
	return Requirements(b[:end])
}

func encode(list []requirement) Requirements {
	if len(list) == 0 {
		return ""
	}
	b := binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(list)*requirementLen), uint16(len(list)))
	for _, r := range list {
		b = r.latest.append(r.required.append(binary.BigEndian.AppendUint64(b, uint64(r.node))))
	}
	return Requirements(b)
}

func (rs Requirements) decode() (list []requirement) {
	for at := 2; at+requirementLen <= len(rs); at += requirementLen {
		b := []byte(rs[at : at+requirementLen])
		list = append(list, requirement{object.NodeID(binary.BigEndian.Uint64(b)), parseCheckpoint(b[8:]), parseCheckpoint(b[8+checkpointLen:])})
	}
	return list
}

// memberTable has at most one requirement for each member, in the order of their ids.
type memberTable []requirement

func (t memberTable) search(node object.NodeID) (int, bool) {
	return slices.BinarySearchFunc(t, node, func(r requirement, node object.NodeID) int { return cmp.Compare(r.node, node) })
}

func (t memberTable) of(node object.NodeID) requirement {
	if i, ok := t.search(node); ok {
		return t[i]
	}
	return requirement{}
}

// raise merges requirements into the table, and reports whether its stored form has changed.
func (t *memberTable) raise(list []requirement) (changed bool) {
	for _, r := range list {
		i, ok := t.search(r.node)
		if !ok {
			*t = slices.Insert(*t, i, requirement{node: r.node})
		}
		have := &(*t)[i]
		changed = changed || have.required.Before(r.required)
		have.required.raise(r.required)
		have.latest.raise(r.required)
		have.latest.raise(r.latest)
	}
	return changed
}

// stored returns the table without the exact checkpoints: see Status.Latest.
func (t memberTable) stored() Requirements {
	list := slices.Clone(t)
	for i := range list {
		list[i].latest = Checkpoint{}
	}
	return encode(list)
}

// RequireOf is Require for a round in which only some members have taken part.
func (d *Detector) RequireOf(members []object.NodeID, c Checkpoint, mark object.HLC) (synced bool) {
	required := Checkpoint{Epoch: c.Epoch, Time: mark}
	var list []requirement
	for _, id := range members {
		list = append(list, requirement{id, required, c})
	}
	d.hearOfMembers(list)
	saved := memberTable(d.saved.Members.decode())
	return !slices.ContainsFunc(members, func(id object.NodeID) bool { return saved.of(id).required.Before(required) })
}

func (d *Detector) hearOfMembers(list []requirement) {
	changed := d.members.raise(list)
	mine := d.members.of(d.wanted.Node)
	if d.judge(mine.latest) {
		mine.required = mine.latest // the verdict survives a restart
		changed = d.members.raise([]requirement{mine}) || changed
	}
	if changed {
		d.wanted.Members = d.members.stored()
	}
}

// StatusFor returns the status to send to a member. It has that member's requirement, and each time a few further requirements.
func (d *Detector) StatusFor(to object.NodeID) Status {
	s := d.Status()
	if len(d.members) == 0 {
		return s
	}
	var list []requirement
	at, ok := d.members.search(to)
	if ok {
		list = append(list, d.members[at])
	}
	own, _ := d.members.search(d.wanted.Node)
	at += own * spreadAtOnce // so a new member hears other requirements from each peer
	for range min(spreadAtOnce, len(d.members)) {
		d.sent[to]++
		list = append(list, d.members[(at+d.sent[to])%len(d.members)])
	}
	s.Members = encode(list)
	return s
}

// AdmitsMember is Admits, and also checks the requirement of the member that has sent s.
func (d *Detector) AdmitsMember(from object.NodeID, s Status) bool {
	return d.Admits(s) && (s == Status{} || !s.Own.Before(d.members.of(from).latest))
}

// Retain drops the requirements of nodes that are no longer members.
func (d *Detector) Retain(isMember func(object.NodeID) bool) {
	d.members = slices.DeleteFunc(d.members, func(r requirement) bool {
		gone := r.node != d.wanted.Node && !isMember(r.node)
		if gone {
			delete(d.sent, r.node)
		}
		return gone
	})
	d.wanted.Members = d.members.stored()
}
