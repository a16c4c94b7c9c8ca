package corecmd

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// zsetMember is a member of a sorted set.
type zsetMember struct {
	name  []byte
	score float64
}

// byRank is the order of a sorted set: by score, then by name.
func byRank(a, b zsetMember) int {
	if c := cmp.Compare(a.score, b.score); c != 0 {
		return c
	}
	return bytes.Compare(a.name, b.name)
}

// membersByRank returns the members that a sorted set shows, in their order. REQUIRES: all are in the view.
func membersByRank(k *object.KeyState) []zsetMember {
	all := membersByName(k)
	slices.SortFunc(all, byRank)
	return all
}

// membersByName returns the members of a sorted set, or those of a set, each with the score 1, sorted by name.
func membersByName(k *object.KeyState) []zsetMember {
	kind := command.ElementKind(k.Type())
	all := make([]zsetMember, 0, len(k.Elements))
	for name, value := range k.Live(kind) {
		m := zsetMember{name: name, score: 1}
		if kind == object.SubZSetMember {
			m.score = object.Score(value)
		}
		all = append(all, m)
	}
	return all
}

// zsetReply answers with members: their names, or in RESP3 pairs of name and score, which RESP2 has one behind the other.
func zsetReply(members []zsetMember, scores bool) resp.Value {
	if !scores {
		names := make([]resp.Value, len(members))
		for i := range members {
			names[i] = resp.Bulk(members[i].name)
		}
		return resp.Array(names...)
	}
	return resp.Pairs(scoredNames(members)...)
}

func scoredNames(members []zsetMember) []resp.Value {
	all := make([]resp.Value, 0, 2*len(members))
	for _, m := range members {
		all = append(all, resp.Bulk(m.name), resp.Double(m.score))
	}
	return all
}

// dropZSet removes members from a sorted set, each by its name.
func dropZSet(m *object.Mutation, key int, k *object.KeyState, members []zsetMember) {
	if len(members) > 0 {
		command.DropOthers(m, key, k)
	}
	for i := range members {
		m.DropElement(key, object.Ranked(members[i].name))
	}
}

// storeZSet makes key a sorted set of these members, or nothing when there are none.
func storeZSet(m *object.Mutation, key int, k *object.KeyState, members []zsetMember) resp.Value {
	return storeResult(m, key, k, len(members), zsetElements(members))
}

// zsetElements returns the function that encodes each of some members.
func zsetElements(members []zsetMember) func(i int) (sub, value []byte) {
	return func(i int) (sub, value []byte) {
		return object.Ranked(members[i].name), object.AppendScore(nil, members[i].score)
	}
}
