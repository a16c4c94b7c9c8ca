//go:build blackbox && linux

package overload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

// pipe sends commands together, and returns a reply for each command.
type pipe func(commands [][]string) []stress.Reply

// step sends one pipeline. It returns an error if a reply contradicts earlier replies. Failed commands are the pipe's concern.
type step func(*rand.Rand, pipe) error

// workload makes the commands of a flood, and knows which data they must leave.
type workload interface {
	// newClient returns the step of one more client. Only the test's goroutine calls it.
	newClient() step
	// audit reads all keys, after the clients have stopped.
	audit(pipe) error
}

// increments is a workload of counters that all clients share.
type increments struct {
	depth    int // operations in a pipeline
	next     operation
	counters []*ledger.Counter
}

// operation returns commands that increment some of the counters once. The last reply has the new values, in the order of changed.
type operation func(rng *rand.Rand, counters []*ledger.Counter) (commands [][]string, changed []*ledger.Counter)

func incr(rng *rand.Rand, counters []*ledger.Counter) ([][]string, []*ledger.Counter) {
	c := stress.Pick(rng, counters...)
	return [][]string{{"INCR", c.Key}}, []*ledger.Counter{c}
}

// multi nearly always spans two slots.
func multi(rng *rand.Rand, counters []*ledger.Counter) ([][]string, []*ledger.Counter) {
	a, b := stress.Pick(rng, counters...), stress.Pick(rng, counters...)
	return stress.Multi([]string{"INCR", a.Key}, []string{"INCR", b.Key}), []*ledger.Counter{a, b}
}

// hotScript also increments the first counter, which it does not declare.
func hotScript(rng *rand.Rand, counters []*ledger.Counter) ([][]string, []*ledger.Counter) {
	hot, declared := counters[0], stress.Pick(rng, counters[1:]...)
	script := "return {redis.call('INCR', '" + hot.Key + "'), redis.call('INCR', KEYS[1])}"
	return [][]string{{"EVAL", script, "1", declared.Key}}, []*ledger.Counter{hot, declared}
}

func newIncrements(depth int, next operation) *increments {
	w := &increments{depth: depth, next: next}
	for i := range 10_000 {
		w.counters = append(w.counters, &ledger.Counter{Key: "counter:" + strconv.Itoa(i)})
	}
	return w
}

func (w *increments) newClient() step { return w.step }

func (w *increments) step(rng *rand.Rand, send pipe) (err error) {
	type sent struct {
		counter *ledger.Counter
		floor   int
		reply   int // the index of the reply with the new value
		element int // the index of the value in that reply
	}
	var pipeline [][]string
	var all []sent
	for range w.depth {
		commands, changed := w.next(rng, w.counters)
		pipeline = append(pipeline, commands...)
		for i, c := range changed {
			all = append(all, sent{counter: c, floor: c.Send(), reply: len(pipeline) - 1, element: i})
		}
	}
	replies := send(pipeline)
	for _, s := range all {
		r := replies[s.reply]
		if r.OK() {
			err = cmp.Or(err, s.counter.JudgeReply(s.floor, integerAt(r, s.element)))
		}
		s.counter.End(r.Outcome)
	}
	return err
}

// integerAt returns an element of an array of integers, or a single integer. For anything else it returns -1, which no ledger accepts.
func integerAt(r stress.Reply, i int) int {
	lines := strings.Split(r.Text, "\r\n")
	if r.Text[0] == '*' {
		lines = lines[1:]
	}
	n, err := strconv.Atoi(strings.TrimPrefix(lines[min(i, len(lines)-1)], ":"))
	if err != nil {
		return -1
	}
	return n
}

func (w *increments) audit(send pipe) error {
	for counters := range slices.Chunk(w.counters, 200) {
		var reads [][]string
		for _, c := range counters {
			reads = append(reads, []string{"GET", c.Key})
		}
		for i, r := range send(reads) {
			if err := cmp.Or(r.Err(), counters[i].Settle(r.Number())); err != nil {
				return err
			}
		}
	}
	return nil
}

// overwrites is a workload in which each client sets its own keys. A value is the number of the write, and padding.
type overwrites struct {
	depth   int
	padding string
	clients [][]*ledger.Register
}

func newOverwrites(depth, valueBytes int) *overwrites {
	padding := make([]byte, valueBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(padding) // it cannot fail; random bytes do not compress
	return &overwrites{depth: depth, padding: " " + string(padding)}
}

func (w *overwrites) newClient() step {
	var own []*ledger.Register
	for i := range w.depth {
		own = append(own, &ledger.Register{Key: fmt.Sprintf("value:%d:%d", len(w.clients), i)})
	}
	w.clients = append(w.clients, own)
	return func(_ *rand.Rand, send pipe) (err error) {
		var pipeline [][]string
		var numbers []int
		for i, r := range own {
			numbers = append(numbers, r.Send(ledger.State{}))
			pipeline = append(pipeline, []string{"SET", r.Key, strconv.Itoa(numbers[i]) + w.padding})
		}
		for i, r := range send(pipeline) {
			err = cmp.Or(err, own[i].End(numbers[i], r.Outcome))
		}
		return err
	}
}

func (w *overwrites) audit(send pipe) error {
	for _, own := range w.clients {
		var reads [][]string
		for _, r := range own {
			reads = append(reads, []string{"GET", r.Key})
		}
		for i, r := range send(reads) {
			if err := cmp.Or(r.Err(), own[i].Judge(own[i].Floor(), w.stateOf(r))); err != nil {
				return err
			}
		}
	}
	return nil
}

// stateOf returns the write that a reply shows. A damaged value has the number -1, which no ledger accepts.
func (w *overwrites) stateOf(r stress.Reply) ledger.State {
	_, value, _ := strings.Cut(r.Text, "\r\n")
	n, err := strconv.Atoi(strings.TrimSuffix(value, w.padding+"\r\n"))
	if err != nil {
		n = -1
	}
	return ledger.State{Number: n, Absent: r.Null()}
}
