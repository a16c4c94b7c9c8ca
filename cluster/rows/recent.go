package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// While a collection is being written its replicas hardly ever agree on all elements. Sending all of them each time would be too slow, so each
// replica remembers its recent changes. The coordinator names its own, and sends the sum of the hashes of all other elements. A replica undoes
// its recent changes one by one until its sum is the same. Then the two differ only in the named and the undone elements.

// recent is the latest changes of one collection.
//
// Invariant: the last change has led to the elements whose sum this is. A change that is not noted, such as one that the store refused, makes
// it void.
type recent struct {
	key     string // the engine key of the key row
	sum     uint64
	changes []object.ElementChange
}

const (
	maxRecentKeys = 8   // of a partition
	maxRecent     = 256 // changes of a key
	maxToldRecent = 32  // names in one question
)

// noteRecent remembers the changes of a key that is being stored.
func (key Key) noteRecent() {
	k := key.state
	changes := k.Changes()
	if len(changes) == 0 {
		return
	}
	row, before := key.rowKey(nil), k.Sum()
	for i := range changes {
		before ^= changes[i].Was ^ changes[i].Now
	}
	r := key.recentOf(row, before)
	if r == nil {
		if len(key.cache().recents) == maxRecentKeys {
			key.cache().recents = slices.Delete(key.cache().recents, 0, 1)
		}
		r = &recent{key: string(row)}
		key.cache().recents = append(key.cache().recents, r)
	}
	r.add(changes)
	r.sum = k.Sum()
}

// add appends copies of changes. At twice maxRecent, it drops all but the latest maxRecent.
func (r *recent) add(changes []object.ElementChange) {
	if len(r.changes)+len(changes) > 2*maxRecent {
		changes = changes[max(len(changes)-maxRecent, 0):]
		r.changes = slices.Delete(r.changes, 0, len(r.changes)+len(changes)-maxRecent)
	}
	size := 0
	for i := range changes {
		size += len(changes[i].Sub)
	}
	subs := make([]byte, 0, size)
	for _, c := range changes {
		subs = append(subs[len(subs):], c.Sub...)
		c.Sub = slices.Clip(subs)
		r.changes = append(r.changes, c)
	}
}

// recentOf returns the changes that have led to the elements with this sum, and notes that they were of use; nil when they are not known.
func (key Key) recentOf(row []byte, sum uint64) *recent {
	i := slices.IndexFunc(key.cache().recents, func(r *recent) bool { return r.key == string(row) })
	if i < 0 {
		return nil
	}
	r := key.cache().recents[i]
	if key.cache().recents = slices.Delete(key.cache().recents, i, i+1); r.sum != sum {
		return nil
	}
	key.cache().recents = append(key.cache().recents, r)
	return r
}

// TellRecent adds to a question about all elements of a key which have changed lately here, and the sum of the others.
func (key Key) TellRecent(ask *wire.KeyRead) {
	k := key.state
	if !k.Track || !ask.Count || ask.Whole || len(ask.Runs) > 0 {
		return
	}
	ask.Rest = k.Sum()
	r := key.recentOf(key.rowKey(nil), ask.Rest)
	for _, sub := range ask.Elements {
		ask.Rest ^= k.HashOf(sub)
	}
	if r == nil {
		return
	}
	for _, c := range slices.Backward(r.changes[max(0, len(r.changes)-maxToldRecent):]) {
		if !slices.ContainsFunc(ask.Elements, func(sub []byte) bool { return bytes.Equal(sub, c.Sub) }) {
			ask.Elements = append(ask.Elements, c.Sub)
			ask.Rest ^= c.Now
		}
	}
}

// differRecently loads the elements in which this node and the asker differ. It is false when these are not known to be all.
func (key Key) differRecently(s *Scratch, ask *wire.KeyRead) (bool, error) {
	k := key.state
	if ask.Rest == 0 || !k.Track {
		return false, nil
	}
	if err := key.loadNamed(s, ask); err != nil {
		return false, err
	}
	sum := k.Sum()
	known := key.recentOf(key.rowKey(nil), sum)
	for _, sub := range ask.Elements {
		sum ^= k.HashOf(sub)
	}
	var back [][]byte
	if known != nil {
		for _, c := range slices.Backward(known.changes) {
			if sum == ask.Rest {
				break
			}
			if !slices.ContainsFunc(ask.Elements, func(sub []byte) bool { return bytes.Equal(sub, c.Sub) }) {
				sum ^= c.Was ^ c.Now
				back = append(back, c.Sub)
			}
		}
	}
	if sum != ask.Rest {
		return false, nil
	}
	for _, sub := range back {
		if err := key.loadElement(s, sub); err != nil {
			return false, err
		}
	}
	return true, nil
}
