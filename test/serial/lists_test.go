package serial

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/linear"
)

func push(key string, value, length int) Step { return Step{Key: key, Value: value, Length: length} }
func read(key string, seen ...int) Step       { return Step{Key: key, Seen: seen} }

// The transactions of these three functions all overlap in time, unless at moves them.
func done(steps ...Step) Txn    { return Txn{Steps: steps, Return: 100, Fate: linear.Done} }
func unknown(steps ...Step) Txn { return Txn{Steps: steps, Return: 100, Fate: linear.Unknown} }
func refused(steps ...Step) Txn { return Txn{Steps: steps, Return: 100, Fate: linear.Refused} }

func at(call time.Duration, t Txn) Txn {
	t.Call, t.Return = call, call+1
	return t
}

func TestCheckLists(t *testing.T) {
	for _, c := range []struct {
		name    string
		want    error
		history []Txn
	}{
		{"a transaction reads its own appends", nil, []Txn{done(push("x", 1, 1)), done(read("x", 1), push("x", 2, 2), read("x", 1, 2), push("x", 3, 3))}},
		{"an unknown transaction takes effect late", nil, []Txn{at(0, unknown(push("x", 1, 0))), at(2, done(read("x"))), at(4, done(read("x", 1)))}},
		{"an unknown transaction never takes effect", nil, []Txn{at(0, unknown(push("x", 1, 0), read("y"))), at(2, done(read("x"), push("y", 2, 1)))}},
		{"the reads of an unknown transaction do not count", nil, []Txn{at(0, done(push("y", 1, 1))), at(2, unknown(read("y"), push("x", 2, 0))), done(read("x", 2))}},
		{"a call at the moment of a reply overlaps it", nil, []Txn{at(0, done(push("x", 1, 1))), at(1, done(read("x")))}},

		{"a value of no transaction", ErrGarbage, []Txn{done(read("x", 1))}},
		{"a value of another list", ErrGarbage, []Txn{done(push("y", 1, 1)), done(read("x", 1))}},
		{"an aborted read", ErrAborted, []Txn{refused(push("x", 1, 0)), done(read("x", 1))}},
		{"an append ran twice", ErrDuplicate, []Txn{unknown(push("x", 1, 0)), done(read("x", 1, 1))}},
		{"two orders", ErrIncompatible, []Txn{unknown(push("x", 1, 0)), unknown(push("x", 2, 0)), done(read("x", 1, 2)), done(read("x", 2))}},
		{"an intermediate read", ErrIntermediate, []Txn{done(push("x", 1, 1), push("x", 2, 2)), done(read("x", 1))}},
		{"the first of two appends is lost", ErrIntermediate, []Txn{unknown(push("x", 1, 0), push("x", 2, 0)), done(read("x", 2))}},
		{"a read misses its own append", ErrInternal, []Txn{done(push("x", 1, 1), read("x"))}},
		{"a read ends with another value than its own", ErrInternal, []Txn{done(push("x", 1, 1)), done(push("x", 2, 2), read("x", 1))}},
		{"a read shows its own later append", ErrInternal, []Txn{done(read("x", 1), push("x", 1, 1))}},
		{"two appends return the same length", ErrLength, []Txn{done(push("x", 1, 1)), done(push("x", 2, 1)), done(read("x", 1, 2))}},

		{"a cycle of writes", ErrCycle, []Txn{done(push("x", 1, 1), push("y", 2, 2)), done(push("x", 3, 2), push("y", 4, 1)), done(read("x", 1, 3)), done(read("y", 4, 2))}},
		{"a cycle of writes that no read shows", ErrCycle, []Txn{done(push("x", 1, 1), push("y", 2, 2)), done(push("x", 3, 2), push("y", 4, 1)), done(read("x", 1)), done(read("y", 4))}},
		{"two transactions read each other", ErrCycle, []Txn{done(push("x", 1, 1), read("y", 2)), done(push("y", 2, 1), read("x", 1))}},
		{"a read shows half a transaction", ErrCycle, []Txn{done(push("x", 1, 1), push("y", 2, 1)), done(read("x", 1), read("y")), done(read("y", 2))}},
		{"half an unknown transaction is lost", ErrCycle, []Txn{unknown(push("x", 1, 0), push("y", 2, 0)), done(read("x", 1), read("y"))}},
		{"a list changes between two reads", ErrCycle, []Txn{done(push("x", 1, 1)), done(read("x"), read("x", 1))}},
		{"a list changes between a read and an append", ErrCycle, []Txn{done(push("x", 1, 1)), done(read("x"), push("x", 2, 2)), done(read("x", 1, 2))}},
		{"write skew", ErrCycle, []Txn{done(read("x"), push("y", 1, 1)), done(read("y"), push("x", 2, 1))}},
		{"a long fork", ErrCycle, []Txn{done(push("x", 1, 1)), done(push("y", 2, 1)), done(read("x", 1), read("y")), done(read("x"), read("y", 2))}},

		{"a stale read", ErrRealTime, []Txn{at(0, done(push("x", 1, 1))), at(2, done(read("y"))), at(4, done(read("x"))), at(6, done(read("x", 1)))}},
		{"a lost append", ErrRealTime, []Txn{at(0, done(push("x", 1, 1))), at(2, done(read("x")))}},
		{"a value disappears", ErrRealTime, []Txn{at(0, unknown(push("x", 1, 0))), at(2, done(read("x", 1))), at(4, done(read("x")))}},
		{"a value shows before it is sent", ErrRealTime, []Txn{at(0, done(read("x", 1))), at(2, unknown(push("x", 1, 0)))}},
		{"a read shows only the later of two appends", ErrRealTime, []Txn{at(0, done(push("x", 1, 1))), at(2, done(push("y", 2, 1))), done(read("x"), read("y", 2))}},
	} {
		for range 2 {
			if err := CheckLists(c.history); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", c.name, err, c.want)
			}
			slices.Reverse(c.history)
		}
	}
}

// TestSerialHistoriesPass runs transactions one at a time, and reports them with overlapping times and all fates.
func TestSerialHistoriesPass(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var history []Txn
		lists, value := map[string][]int{}, 0
		for now := range time.Duration(30) {
			txn := Txn{Call: now - time.Duration(rng.IntN(5)), Return: now + time.Duration(rng.IntN(5))}
			txn.Fate = []linear.Fate{linear.Done, linear.Done, linear.Unknown, linear.Refused}[rng.IntN(4)]
			runs := txn.Fate == linear.Done || txn.Fate == linear.Unknown && rng.IntN(2) == 0
			for range 1 + rng.IntN(4) {
				s := Step{Key: string(rune('x' + rng.IntN(3)))}
				if rng.IntN(2) == 0 {
					value++
					if s.Value = value; runs {
						lists[s.Key] = append(lists[s.Key], value)
						s.Length = len(lists[s.Key])
					}
				} else if txn.Fate == linear.Done {
					s.Seen = lists[s.Key]
				}
				txn.Steps = append(txn.Steps, s)
			}
			if txn.Fate != linear.Done {
				txn.Return = txn.Call
			}
			history = append(history, txn)
		}
		if err := CheckLists(history); err != nil {
			t.Fatal(err)
		}
	}
}
