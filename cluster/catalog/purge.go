package catalog

import (
	"maps"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/ring"
)

// purgeAbove is how many deletions of a kind are kept at least. They are purged once they also outnumber the other records, so that the
// cost of a purge is spread over as many changes as it rewrites records.
const purgeAbove = 256

// deletions knows which records say no more than the absence of a record would.
type deletions struct {
	mu     sync.Mutex
	marker map[Kind]string
	listed map[Kind]map[string]bool // by this node, or by another node at an earlier purge
}

// MarkDeleted declares that a record of a kind with the value marker stands for a deletion. Such a record is purged like a tombstone,
// unless a member has listed its name because that member has a value of its own to hide. All members must declare the same marker.
func (c *Catalog) MarkDeleted(kind Kind, marker string, listed []string) {
	c.deletions.list(kind, listed)
	c.deletions.mu.Lock()
	defer c.deletions.mu.Unlock()
	c.deletions.marker[kind] = marker
}

func (d *deletions) list(kind Kind, names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.listed[kind] == nil {
		d.listed[kind] = map[string]bool{}
	}
	for _, name := range names {
		d.listed[kind][name] = true
	}
}

// of returns an empty marker if none is declared.
func (d *deletions) of(kind Kind) (marker string, listed []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.marker[kind], slices.Collect(maps.Keys(d.listed[kind]))
}

// purge returns the edit that replaces all records of a kind with those that are still needed, if that is due.
func (d *deletions) purge(s *Snapshot, kind Kind) (edit Edit, due bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	marker, listed := d.marker[kind], d.listed[kind]
	needed := func(r record) bool { return r.sum != 0 && (marker == "" || r.value != marker || listed[r.name]) }
	all, live := s.ofKind(kind), 0
	for _, r := range all {
		if needed(r) {
			live++
		}
	}
	if len(all)-live <= max(purgeAbove, live) {
		return Edit{}, false
	}
	edit = Edit{Clear: true, Put: make(map[string]string, live)}
	for _, r := range all {
		if needed(r) {
			edit.Put[r.name] = r.value
		}
	}
	return edit, true
}

// listedByAll returns the names that the members have listed. It fails unless every member has granted the turn and declared the marker:
// a member that is down or still starting may have names or changes that a purge would miss.
func (t *turn) listedByAll(kind Kind, marker string) (listed []string, ok bool) {
	var members []ring.NodeID
	for _, m := range t.replicator.cluster.Ring().Members() {
		if v := t.votes[m.ID]; v.verdict != verdictYes || v.err != nil {
			return nil, false
		}
		members = append(members, m.ID)
	}
	answers := askEach(members, func(id ring.NodeID) []byte {
		answer, _ := t.replicator.ask(id, []byte{messageListed, byte(kind)}) // a missing answer is malformed
		return answer
	})
	for _, answer := range answers {
		d := newDecoder(answer)
		d.Require(d.Uint8() == answerListed && d.text() == marker)
		listed = append(listed, d.texts()...)
		if d.End() != nil {
			return nil, false
		}
	}
	return listed, true
}
