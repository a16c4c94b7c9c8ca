package ask

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Circular is a question that goes to several nodes, for a user that starts later than the Exchange. Any goroutine may use it.
type Circular struct {
	e      *Exchange
	q      Question
	answer atomic.Pointer[func(body []byte) []byte]
}

// Circular registers the handler of a question. Its answer is empty until Attend is called.
func (e *Exchange) Circular(q Question) *Circular {
	c := &Circular{e: e, q: q}
	e.HandleInline(q, func(from object.NodeID, h wire.Header, body []byte) {
		var answer []byte
		if fn := c.answer.Load(); fn != nil {
			answer = (*fn)(body)
		}
		e.Reply(from, h, wire.StatusOK, answer)
	})
	return c
}

// Attend sets the function that answers other nodes. It must not block.
func (c *Circular) Attend(answer func(body []byte) []byte) { c.answer.Store(&answer) }

// Ask returns the answers that arrive within a time.
func (c *Circular) Ask(nodes []object.NodeID, body []byte, wait time.Duration) map[object.NodeID][]byte {
	poll, answers := c.e.Poll(), make(map[object.NodeID][]byte)
	defer poll.Close()
	for _, node := range nodes {
		poll.Ask(node, c.q, body, func(answer []byte, err error) {
			if err == nil {
				answers[node] = answer
			}
		})
	}
	for deadline, more := time.Now().Add(wait), true; more; {
		more = poll.Next(time.Until(deadline))
	}
	return answers
}
