package object

import (
	"reflect"
	"testing"
)

// A merge names the winner and the loser, whichever of them it held before.
func TestLossNamesWinnerAndLoser(t *testing.T) {
	set := func(v string) func(*Mutation) { return func(m *Mutation) { m.Set(0, []byte(v), 0) } }
	hset := func(v string, fields int) func(*Mutation) {
		return func(m *Mutation) {
			for _, sub := range subs[:fields] {
				m.SetElement(0, sub, []byte(v))
			}
		}
	}
	replace := func(m *Mutation) { m.PutSibling(0, nil, false, []byte("new")) }
	for _, c := range []struct {
		name                string
		both, loser, winner func(*Mutation)
		want                *Loss
	}{
		{"strings", set("old"), set("three"), set("x"), &Loss{Writes: 1, Bytes: 5}},
		{"a number", set("old"), set("-120"), set("x"), &Loss{Writes: 1, Bytes: 4}},
		{"two fields", hset("old", 1), hset("ab", 2), hset("x", 2), &Loss{Writes: 2, Sub: subs[0], Bytes: 2}},
		{"a removal", hset("old", 1), func(m *Mutation) { m.DropElement(0, subs[0]) }, hset("x", 1), &Loss{Writes: 1, Kind: LostRemoval, Sub: subs[0]}},
		{"siblings that both replace a plain value", set("old"), replace, replace, nil},
	} {
		var a KeyState
		apply(&a, 10, 1, c.both)
		b := sentState(t, &a)
		apply(&a, 20, 1, c.loser)
		apply(&b, 30, 2, c.winner)
		if c.want != nil {
			c.want.Loser, c.want.Winner = a.Latest(), b.Latest()
		}
		for _, pair := range [][2]*KeyState{{&a, &b}, {&b, &a}} {
			k, in := copyState(pair[0]), sentState(t, pair[1])
			if got, err := k.Merge(&in); err != nil || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s: got %+v, %v; want %+v", c.name, got, err, c.want)
			}
		}
	}
}
