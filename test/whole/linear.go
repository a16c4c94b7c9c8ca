package whole

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/linear"
)

const (
	linearClients = 3
	// A key gets a successor after so many commands, or unknown outcomes, because the check is exponential in the latter.
	historyLength, historyUnknowns = 40, 4
)

// Linear is a workload of reads, writes, increments and swaps at LINEAR. It checks that the history of each key is linearizable.
func Linear(l *Load) {
	r := &linearKeys{load: l, began: time.Now()}
	for client := range linearClients {
		l.Repeat(fmt.Sprint("linear", client), beat/2, func(c *Client) ledger.Outcome { return r.step(c, client) })
	}
}

type linearKeys struct {
	load  *Load
	began time.Time

	mu      sync.Mutex
	current *linearHistory
	calls   int
}

// linearHistory is the commands on one key.
type linearHistory struct {
	key           string
	ops           []linear.Op
	open, unknown int    // numbers of commands
	latest        string // the latest value that was sent, so a swap often succeeds
}

func (r *linearKeys) step(c *Client, client int) ledger.Outcome {
	r.load.awaitBeat(c)
	verbs := []linear.Verb{linear.Read, linear.Write, linear.Add, linear.Swap}
	h, index, op := r.call(linear.Op{Client: client, Verb: verbs[c.Rand.IntN(len(verbs))], Amount: 1})
	reply, outcome := c.Do("AT", append([]any{"LINEAR"}, linearCommand(h.key, op)...)...)
	op.Return, op.Fate, op.Reply = time.Since(r.began), fateOf(outcome), linearReply(op.Verb, reply)
	r.finish(h, index, op)
	return outcome
}

func linearCommand(key string, op linear.Op) []any {
	switch op.Verb {
	case linear.Write:
		return []any{"SET", key, op.Value}
	case linear.Add:
		return []any{"INCRBY", key, op.Amount}
	case linear.Swap:
		return []any{"SET", key, op.Value, "IFEQ", op.Old}
	}
	return []any{"GET", key}
}

// linearReply returns a reply as package linear expects it.
func linearReply(verb linear.Verb, reply any) string {
	switch {
	case verb == linear.Swap && reply == nil:
		return "0"
	case verb == linear.Swap:
		return "1"
	case reply == nil:
		return ""
	}
	return Text(reply)
}

// call gives an operation its values, and its place in a history.
func (r *linearKeys) call(op linear.Op) (h *linearHistory, index int, called linear.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls++
	if h = r.current; h == nil || len(h.ops) >= historyLength || h.unknown >= historyUnknowns {
		h = &linearHistory{key: fmt.Sprint("linear:", r.calls), latest: "0"}
		r.current = h
	}
	op.Call = time.Since(r.began)
	if op.Verb == linear.Write || op.Verb == linear.Swap {
		op.Old, op.Value = h.latest, fmt.Sprint(1000*r.calls)
		h.latest = op.Value
	}
	h.ops, h.open = append(h.ops, op), h.open+1
	return h, len(h.ops) - 1, op
}

// finish records the end of an operation, and checks its history as soon as all operations have ended.
func (r *linearKeys) finish(h *linearHistory, index int, op linear.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.ops[index], h.open = op, h.open-1
	if op.Fate == linear.Unknown {
		h.unknown++
	}
	if h.open > 0 {
		return
	}
	if err := linear.Check(h.ops, 0); err != nil {
		var text strings.Builder
		for _, op := range h.ops {
			_, _ = fmt.Fprintf(&text, "\n%s to %s: %s", op.Call, op.Return, op)
		}
		r.load.Failf("%s: %v%s", h.key, err, &text)
		r.current = nil
	}
}
