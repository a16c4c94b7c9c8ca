package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/executor"
)

// manyKeys is from how many keys on a blocking command finds the keys to run on by a cluster.Survey.
const manyKeys = 32

// keySieve rules out keys of a blocking command. It serves one try, since levels and the ring can change while the command waits.
type keySieve struct {
	node   executor.Surveyor
	keys   []object.KeyRef
	slotOf func(object.KeyRef) object.Slot
	level  cluster.Level
}

// newKeySieve returns false if the command must do without surveys.
func newKeySieve(s *session, keys []object.KeyRef, write bool) (keySieve, bool) {
	node, ok := s.srv.node.(executor.Surveyor)
	if !ok || len(keys) < manyKeys {
		return keySieve{}, false
	}
	level, ok := s.exec.SurveyLevel(keys, write)
	return keySieve{node: node, keys: keys, slotOf: s.srv.opt.Layout.Slot, level: level}, ok
}

// sift surveys some keys, given by their indexes, and returns those that drop has not ruled out. elements is in step with some, or nil.
func (k *keySieve) sift(some []int, elements [][]byte, drop func(key int, in *object.Input, v *object.View) bool) []int {
	s := cluster.Survey{Keys: make([]object.KeyRef, len(some)), SlotOf: k.slotOf, Elements: elements, Level: k.level}
	for at, i := range some {
		s.Keys[at] = k.keys[i]
	}
	const dropped = -1
	left := slices.Clone(some)
	k.node.Survey(s, func(at int, in *object.Input, v *object.View) {
		out := drop(some[at], in, v)
		if out {
			left[at] = dropped
		}
	})
	return slices.DeleteFunc(left, func(i int) bool { return i == dropped })
}

// streamSieve divides the streams of a blocking read into those that one try must read, and the rest. See docs/design/streams.md.
type streamSieve struct {
	keySieve
	heads *command.StreamHeads

	chosen, rest []int // indexes of keys, ascending. The streams of one slot stay together, since a read of one slot is always atomic
}

// active returns those of some streams that may not be quiet. With orChanged, it adds the streams that have changed since their last survey.
func (v *streamSieve) active(streams []int, orChanged bool) []int {
	elements := make([][]byte, len(streams))
	for at, i := range streams {
		elements[at] = v.heads.Reads(i)
	}
	return v.sift(streams, elements, func(i int, in *object.Input, view *object.View) bool {
		quiet, same := v.heads.Look(i, in, view)
		return quiet && (same || !orChanged)
	})
}

// choose moves the slots of some streams from the rest to the chosen streams.
func (v *streamSieve) choose(streams []int) {
	slots := make(map[object.Slot]bool)
	for _, i := range slices.Concat(v.chosen, streams) {
		slots[v.slotOf(v.keys[i])] = true
	}
	v.chosen, v.rest = nil, make([]int, 0, len(v.keys))
	for i, key := range v.keys {
		if slots[v.slotOf(key)] {
			v.chosen = append(v.chosen, i)
		} else {
			v.rest = append(v.rest, i)
		}
	}
}

// confirm reports whether none of the rest is active. It chooses any stream that is.
func (v *streamSieve) confirm(orChanged bool) bool {
	found := v.active(v.rest, orChanged)
	if len(found) > 0 {
		v.choose(found)
	}
	return len(found) == 0
}
