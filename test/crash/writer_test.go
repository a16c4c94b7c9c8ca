//go:build blackbox

package crash

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

const (
	writers      = 8
	keysAWriter  = 600
	pairsAWriter = 40
)

// writer is one connection's load and what it knows of it.
type writer struct {
	id          int
	depth       int // commands, or transactions, sent before replies are read
	rng         *rand.Rand
	keys        map[string]*ledger.Register
	own, shared *ledger.Counter
	replies     map[*ledger.Counter]int // the last reply to an increment, or the value after a restart
	acks        *atomic.Int64
}

func newWriter(id int, seed uint64, shared *ledger.Counter, acks *atomic.Int64) *writer {
	depth := 1
	if id%2 == 1 {
		depth = 1 << (2 + id/2) // 4, 8, 16, 32
	}
	return &writer{
		id: id, depth: depth, rng: rand.New(rand.NewPCG(seed, uint64(id))), keys: map[string]*ledger.Register{},
		own: &ledger.Counter{Key: fmt.Sprintf("w%d:counter", id)}, shared: shared, replies: map[*ledger.Counter]int{}, acks: acks,
	}
}

// pending is one operation that was sent.
type pending struct {
	replies int                      // how many it gets; the last one counts
	acked   func(reply []byte) error // notes it; the error is a reply that cannot be right
}

// errReply is a reply that no crash explains.
var errReply = errors.New("wrong reply")

// run writes until the connection breaks, which is what is expected of it, or
// a reply is wrong.
func (w *writer) run(addr string) error {
	c, err := harness.Connect(addr)
	if err != nil {
		return fmt.Errorf("%w: %w", errReply, err)
	}
	defer func() { _ = c.Close() }() // broken most of the time
	var out []byte
	var sent []pending
	for {
		out, sent = out[:0], sent[:0]
		for range w.depth {
			var p pending
			out, p = w.next(out)
			sent = append(sent, p)
		}
		if c.Send(out) != nil {
			return nil
		}
		for _, p := range sent {
			var reply []byte
			for range p.replies {
				if reply, err = c.Receive(); err != nil {
					return nil
				}
				if reply[0] == '-' {
					return fmt.Errorf("%w: %q", errReply, reply)
				}
			}
			if err := p.acked(reply); err != nil {
				return err
			}
			w.acks.Add(1)
		}
	}
}

// next appends the next operation and notes that it was sent.
func (w *writer) next(out []byte) ([]byte, pending) {
	switch n := w.rng.IntN(100); {
	case n < 62:
		return w.write(out, w.key(), ledger.State{})
	case n < 70:
		return w.write(out, w.key(), ledger.State{Expires: true})
	case n < 80:
		return w.write(out, w.key(), ledger.State{Absent: true})
	case n < 90:
		return w.incr(out, w.own)
	case n < 95:
		return w.incr(out, w.shared)
	default:
		return w.pair(out)
	}
}

func (w *writer) key() string {
	return fmt.Sprintf("w%d:k%d", w.id, w.rng.IntN(keysAWriter))
}

// write appends a SET or a DEL.
func (w *writer) write(out []byte, key string, s ledger.State) ([]byte, pending) {
	if w.keys[key] == nil {
		w.keys[key] = &ledger.Register{Key: key}
	}
	n := w.keys[key].Send(s)
	args, replies := []string{"SET", key, string(Value(key, uint64(n)))}, []string{"+OK\r\n"}
	if s.Absent {
		args, replies = []string{"DEL", key}, []string{":0\r\n", ":1\r\n"}
	} else if s.Expires {
		args = append(args, "EX", "100000")
	}
	return harness.AppendCommand(out, args...), pending{replies: 1, acked: func(reply []byte) error {
		return errors.Join(w.keys[key].End(n, ledger.OK), expect(reply, replies...))
	}}
}

// incr also checks that a pipeline keeps its order.
func (w *writer) incr(out []byte, c *ledger.Counter) ([]byte, pending) {
	floor := c.Send()
	return harness.AppendCommand(out, "INCR", c.Key), pending{replies: 1, acked: func(reply []byte) error {
		c.End(ledger.OK)
		last, n := w.replies[c], number(string(reply))
		w.replies[c] = n
		if n <= last || c == w.own && n != last+1 {
			return fmt.Errorf("%w: INCR %s answered %q after %d", errReply, c.Key, reply, last)
		}
		return c.JudgeReply(floor, n)
	}}
}

// pair writes two keys of one slot in one transaction. Nothing else writes them, so they have the same numbers.
func (w *writer) pair(out []byte) ([]byte, pending) {
	a, b := w.pairKeys(w.rng.IntN(pairsAWriter))
	out, first := w.write(harness.AppendCommand(out, "MULTI"), a, ledger.State{})
	out, second := w.write(out, b, ledger.State{})
	return harness.AppendCommand(out, "EXEC"), pending{replies: 4, acked: func(reply []byte) error {
		ok := []byte("+OK\r\n")
		return errors.Join(expect(reply, "*2\r\n+OK\r\n+OK\r\n"), first.acked(ok), second.acked(ok))
	}}
}

func (w *writer) pairKeys(n int) (a, b string) {
	tag := fmt.Sprintf("{w%d:p%d}", w.id, n)
	return tag + "a", tag + "b"
}

func expect(reply []byte, oneOf ...string) error {
	for _, want := range oneOf {
		if string(reply) == want {
			return nil
		}
	}
	return fmt.Errorf("%w: %q, want %q", errReply, reply, oneOf)
}
