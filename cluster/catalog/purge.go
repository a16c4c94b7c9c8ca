package catalog

import (
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/ring"
)

// purgeAbove is how many deletions of a kind are kept at least. They are purged once they also outnumber the other records, so that the
// cost of a purge is spread over as many changes as it rewrites records.
const purgeAbove = 256

// deletions knows which records say no more than the absence of a record would.
type deletions struct {
	mu      sync.Mutex
	markers map[Kind]marker
}

type marker struct {
	value  string
	hiding func(*Snapshot) []string
}

// MarkDeleted declares that a record of a kind with this value stands for a deletion. Such a record is purged like a tombstone, unless
// hiding returns its name, because it hides a value outside the kind.
func (c *Catalog) MarkDeleted(kind Kind, value string, hiding func(*Snapshot) []string) {
	c.deletions.mu.Lock()
	defer c.deletions.mu.Unlock()
	c.deletions.markers[kind] = marker{value, hiding}
}

// purge returns the edit that replaces all records of a kind with those that are still needed, if that is due.
func (d *deletions) purge(s *Snapshot, kind Kind) (edit Edit, due bool) {
	d.mu.Lock()
	m, marked := d.markers[kind]
	d.mu.Unlock()
	hiding := map[string]bool{}
	if marked {
		for _, name := range m.hiding(s) {
			hiding[name] = true
		}
	}
	needed := func(r record) bool {
		deleted := marked && r.value == m.value && !hiding[r.name]
		return r.sum != 0 && !deleted
	}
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

// grantedByAll reports whether every member has granted the turn. A member that is down may have changes that a purge would miss.
func (t *turn) grantedByAll() bool {
	return !slices.ContainsFunc(t.replicator.cluster.Ring().Members(), func(m ring.Node) bool {
		v := t.votes[m.ID]
		return v.verdict != verdictYes || v.err != nil
	})
}
