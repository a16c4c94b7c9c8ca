package corecmd

import (
	"iter"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// everyMember reports whether the selection takes the whole sorted set.
func (s *selection) everyMember() bool {
	return s.by == byIndex && s.first == 0 && s.last == -1
}

// showWhole is ZRANGE from the first member to the last. The members of a long sorted set are sorted outside of the partition, and the reply is
// sent while it is made.
func showWhole(key []byte, db uint8, reverse, scores bool) command.Op {
	eval := func(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		all := membersByRank(k)
		if reverse {
			slices.Reverse(all)
		}
		return zsetReply(all, scores)
	}
	many := func(_ *object.Input, _ *object.KeyState, long *command.Long) resp.Value {
		long.Show = command.Show{As: resp.KindArray, Names: true, Values: scores}
		if scores {
			long.As = resp.KindPairs
		}
		n := long.Count
		long.Sorted = func(all command.Elements) (iter.Seq[resp.Value], error) {
			members, err := gatherZSet(all, n)
			if reverse {
				slices.Reverse(members)
			}
			return zsetValues(members, scores), err
		}
		return resp.None()
	}
	return onLongKey(object.TypeSortedSet, key, db, eval, many)
}

// nameRoom is how many bytes of names lie in one piece of memory.
const nameRoom = 64 << 10

// gatherZSet reads about n members and sorts them by rank.
func gatherZSet(all command.Elements, n int) ([]zsetMember, error) {
	members, names := make([]zsetMember, 0, n), []byte(nil)
	err := all.Each(func(name []byte, e *object.ElementRow) bool {
		if len(names)+len(name) > cap(names) {
			names = make([]byte, 0, max(nameRoom, len(name)))
		}
		from := len(names)
		names = append(names, name...)
		members = append(members, zsetMember{names[from:len(names):len(names)], object.Score(e.Value)})
		return true
	})
	slices.SortFunc(members, byRank)
	return members, err
}

func zsetValues(members []zsetMember, scores bool) iter.Seq[resp.Value] {
	return func(yield func(resp.Value) bool) {
		for _, m := range members {
			if !yield(resp.Bulk(m.name)) || scores && !yield(resp.Double(m.score)) {
				return
			}
		}
	}
}
