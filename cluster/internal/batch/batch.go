package batch

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// The limits of a batch. Further operations wait for the next batch.
const (
	MaxMembers = 128
	MaxBytes   = 256 << 10
)

// Candidate describes a waiting operation. The zero Candidate runs alone.
type Candidate struct {
	// Keys are the keys that the operation is known to touch.
	Keys  []Key
	Class Class
	// Bytes is the size of its arguments.
	Bytes int
}

// Class is the settings that all members of a batch have in common.
type Class struct {
	Slot        object.Slot
	Read, Write quorum.Choice
	// DC is the client's datacenter if the write level depends on it.
	DC string
	// ReadOnly is set for requests to a home whose transactions change nothing.
	ReadOnly bool
}

// scans limits how often Select looks at a candidate. Each scan finds the candidates that share a key only with a later member.
const scans = 3

// Select returns the ascending indexes of the members of the batch that candidate 0 starts; nil if that candidate runs alone.
// There are n candidates, the oldest first. describe may be called several times for each.
func Select(n int, describe func(i int) Candidate) []int {
	if n < 2 {
		return nil
	}
	first := describe(0)
	if len(first.Keys) == 0 || first.Bytes >= MaxBytes {
		return nil
	}
	var keys KeySet
	keys.Add(first.Keys)
	members, bytes := []int{0}, first.Bytes
	for scan, known := 0, 0; scan < scans && known < keys.Len(); scan++ {
		known = keys.Len()
		for i := 1; i < n && len(members) < MaxMembers; i++ {
			at, joined := slices.BinarySearch(members, i)
			if joined {
				continue
			}
			if c := describe(i); keys.HasAny(c.Keys) && c.Class == first.Class && bytes+c.Bytes <= MaxBytes {
				members, bytes = slices.Insert(members, at, i), bytes+c.Bytes
				keys.Add(c.Keys)
			}
		}
	}
	if len(members) == 1 {
		return nil
	}
	return members
}
