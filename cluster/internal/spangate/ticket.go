package spangate

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// state is where a Ticket is. The package comment has the transitions.
type state uint8

const (
	idle      state = iota
	waiting         // in the queue
	leading         // it has the turn, and runs the batch if there is one
	batched         // in the batch of another ticket
	bypassing       // it runs without a turn
)

// Ticket takes the transactions of one client through a Gate. Its methods need no mutex, but must not be called while it waits.
type Ticket[T any] struct {
	// Wake is called when the ticket stops waiting. Set it before the next call of the Gate if Enter returns true. It must not block.
	Wake func()

	options  *Options[T]
	pipeline []T
	done     int // how many transactions of the pipeline have their results
	singles  int // the transactions before this index were in a pipelined batch that has failed

	request // of the next transaction, or of a batch of the next transactions
	state   state
	turn    turn[T] // while it leads

	timeouts  int    // how often Expire was called
	turnsSeen uint64 // Gate.turns at the last of these calls
}

// request is what a ticket queues for.
type request struct {
	op        dynamo.Op
	size      int // how many transactions op runs
	settings  Settings
	keys      []keyID
	batchable bool
}

// NewTicket returns the ticket for the transactions of one client. It needs no mutex.
func (g *Gate[T]) NewTicket(pipeline []T) *Ticket[T] {
	return &Ticket[T]{options: &g.options, pipeline: pipeline}
}

// Next prepares the first transaction that has no result yet, with those after it that can join it. It returns false if there is none.
func (t *Ticket[T]) Next() bool {
	if t.done == len(t.pipeline) {
		return false
	}
	t.request = t.options.requestOf(t.pipeline[t.done])
	later := t.pipeline[t.done+1 : min(t.done+maxBatch, len(t.pipeline))]
	if t.batchable && len(later) > 0 && t.done >= t.singles {
		t.extend(later)
	}
	return true
}

// extend makes the request a batch of pipelined transactions. Such a batch joins no other batch.
func (t *Ticket[T]) extend(later []T) {
	ops, keys := []dynamo.Op{t.op}, [][]keyID{t.keys}
	for _, tx := range later {
		r := t.options.requestOf(tx)
		if !r.joins(&t.request) {
			break
		}
		ops, keys = append(ops, r.op), append(keys, r.keys)
	}
	t.op, t.size = t.options.batchOf(ops)
	t.keys, t.batchable = slices.Concat(keys[:t.size]...), t.size == 1
}

// joins reports whether r may be in the batch that begins with first.
func (r *request) joins(first *request) bool {
	return first.batchable && r.batchable && r.settings == first.settings
}

// Runs reports whether the ticket's client has Work to run.
func (t *Ticket[T]) Runs() bool { return t.state == leading || t.state == bypassing }

// Work returns the operation to run, and the transactions that it consists of. The caller must not change the slice.
func (t *Ticket[T]) Work() (op dynamo.Op, members []T) {
	members = slices.Clip(t.pipeline[t.done : t.done+t.size])
	if t.state == bypassing {
		return t.op, members
	}
	for _, f := range t.turn.followers {
		members = append(members, f.pipeline[f.done])
	}
	return t.turn.op, members
}

// Done returns how many of the client's first transactions have their results.
func (t *Ticket[T]) Done() int { return t.done }

// advance ends the request, of which so many transactions have their results.
func (t *Ticket[T]) advance(answered int) {
	if answered == 0 {
		t.singles = t.done + t.size
	}
	t.state, t.done = idle, t.done+answered
}
