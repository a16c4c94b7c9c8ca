package operation

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// Refused reports whether a full queue of any node has refused a finished operation that may get a new timeout.
func (m *Machine) Refused() bool {
	return m.latest != 0 && !m.req.FixedDeadline && errors.Is(m.req.Err, dynamo.ErrOverloaded)
}

// Pipeline is the caller of operations that wait for full queues together.
type Pipeline interface {
	// KeepWaiting follows each pause. An error ends the wait, and becomes the result of the refused operations.
	KeepWaiting(waited dynamo.Time) error
	// Finish commits, finishes and recovers the operations of a round.
	Finish(round []*Machine)
}

// AwaitQueues gives Refused operations further tries, until none is refused or the pipeline gives up. Each round starts them in their order.
// It overwrites the slice, which must not be empty.
func AwaitQueues(refused []*Machine, p Pipeline) {
	host, now := refused[0].host, refused[0].node.Time
	for began, pause := now(), firstPause; len(refused) > 0; pause = nextPause(pause) {
		host.Sleep(pause)
		err := p.KeepWaiting(now() - began)
		if err != nil {
			for _, m := range refused {
				m.req.Err = err
			}
			return
		}
		for _, m := range refused {
			m.Start(m.restart(queueFull))
		}
		p.Finish(refused)
		refused = slices.DeleteFunc(refused, func(m *Machine) bool { return !m.Refused() })
	}
}
