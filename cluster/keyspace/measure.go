package keyspace

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// MaxLargest is how many of the largest keys a Footprint names.
const MaxLargest = 20

// Footprint is the number and the size of some living keys. A size is that of MEMORY USAGE.
type Footprint struct {
	// Shares has the keys of each database: for each prefix in turn, and then the keys without a prefix. It is nil for a database without keys.
	Shares  [object.DBCount][]Share `json:"shares"`
	Largest []LargeKey              `json:"largest"` // of the keys that were read, largest first
	Read    int64                   `json:"read"`    // keys
	Sampled object.DBSet            `json:"sampled"` // the databases whose shares are estimates
}

// Share is a number of keys and their size.
type Share struct {
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
}

// LargeKey is one of the largest keys.
type LargeKey struct {
	DB        uint8       `json:"db"`
	Name      []byte      `json:"name"` // only the beginning if it is shorter than NameBytes
	NameBytes int         `json:"name_bytes"`
	Type      object.Type `json:"type"`
	Bytes     int64       `json:"bytes"`
}

func (f *Footprint) addShare(db uint8, prefix int, s Share) {
	for len(f.Shares[db]) <= prefix {
		f.Shares[db] = append(f.Shares[db], Share{})
	}
	f.Shares[db][prefix].Keys += s.Keys
	f.Shares[db][prefix].Bytes += s.Bytes
}

// offer keeps a key if it is among the largest. It copies the name.
func (f *Footprint) offer(key LargeKey) {
	at := len(f.Largest)
	for at > 0 && f.Largest[at-1].Bytes < key.Bytes {
		at--
	}
	if at < MaxLargest {
		key.Name = bytes.Clone(key.Name)
		f.Largest = slices.Insert(f.Largest[:min(len(f.Largest), MaxLargest-1)], at, key)
	}
}

func (f *Footprint) add(other *Footprint) {
	for db, shares := range other.Shares {
		for prefix, s := range shares {
			f.addShare(uint8(db), prefix, s)
		}
	}
	for _, key := range other.Largest {
		f.offer(key)
	}
	f.Read += other.Read
	f.Sampled = f.Sampled.Union(other.Sampled)
}

// Measurement finds the Footprint of the whole cluster. It reads each partition at one replica, so each key counts once. The replicas keep
// no state, so a Measurement may be dropped at any time. One goroutine uses it.
type Measurement struct {
	Footprint
	// Unread is the number of partitions that no replica could read to their end. The Footprint lacks their keys.
	Unread int

	keys   *Keyspace
	next   measureRequest
	failed map[ring.NodeID]bool // these nodes are asked last
}

// Measure begins a measurement. A key belongs to the longest of the prefixes that it has. Of a database with more than sample keys, about that
// many keys are read. With a sample of 0, all keys are read.
func (k *Keyspace) Measure(prefixes [][]byte, sample int64) *Measurement {
	m := &Measurement{keys: k, next: measureRequest{Prefixes: prefixes}, failed: map[ring.NodeID]bool{}}
	if sample > 0 {
		for db, keys := range k.roughSizes() {
			m.next.Strides[db] = (keys + sample - 1) / sample
		}
	}
	return m
}

// roughSizes returns about how many keys each database has. An error in it changes only the size of the sample.
func (k *Keyspace) roughSizes() (sizes [object.DBCount]int64) {
	add := func(stored [object.DBCount]Database) {
		for db := range sizes {
			sizes[db] += stored[db].Keys
		}
	}
	add(k.Databases())
	v := k.view()
	others := slices.DeleteFunc(v.alive, func(id object.NodeID) bool { return id == k.o.ID })
	k.askDatabases(others, add)
	for db := range sizes {
		sizes[db] /= int64(len(v.PreferenceList(0)))
	}
	return sizes
}

// Progress returns the share of the slots that are done, from 0 to 1.
func (m *Measurement) Progress() float64 { return float64(m.next.From.Slot) / object.SlotCount }

// Done reports whether all partitions were tried.
func (m *Measurement) Done() bool { return m.next.From.Slot == object.SlotCount }

// Step reads one page of keys. REQUIRES: !m.Done().
func (m *Measurement) Step() {
	v := m.keys.view()
	slot := m.next.From.Slot
	for _, id := range m.replicas(v, slot) {
		page, err := m.ask(id)
		if err == nil {
			m.add(&page.Footprint)
			m.next.From = page.Next
			return
		}
		m.failed[id] = true
	}
	m.Unread++
	m.next.From = measureCursor{Slot: partitionEnd(v.Ring, slot)}
}

// replicas returns the reachable replicas of a slot, in the order in which to ask them.
func (m *Measurement) replicas(v view, slot uint64) []ring.NodeID {
	self := ring.NodeID(m.keys.o.ID)
	ids := slices.DeleteFunc(slices.Clone(v.Lookup(ring.Slot(slot))), func(id ring.NodeID) bool {
		return id != self && !slices.Contains(v.alive, object.NodeID(id))
	})
	rank := func(id ring.NodeID) int {
		switch {
		case m.failed[id]:
			return 3
		case slices.Contains(v.sick, id):
			return 2
		case v.DC(id) != v.DC(self):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(ids, func(a, b ring.NodeID) int { return cmp.Compare(rank(a), rank(b)) })
	return ids
}

// ask returns the next page of a replica.
func (m *Measurement) ask(id ring.NodeID) (*measurePage, error) {
	if object.NodeID(id) == m.keys.o.ID {
		return m.keys.measure(&m.next)
	}
	body, err := json.Marshal(m.next)
	if err != nil {
		return nil, err
	}
	answer, err := m.keys.o.Asks.Ask(object.NodeID(id), ask.Measure, body, ask.Timeout)
	if err != nil {
		return nil, err
	}
	page := new(measurePage)
	err = json.Unmarshal(answer, page)
	if err != nil || !page.follows(&m.next) {
		return nil, ask.ErrMalformed
	}
	return page, nil
}
