package executor

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/command"
)

// Expirer slows down the connections that set expiries. See expiry.Expirer for the contract of each method.
type Expirer interface {
	Delay() time.Duration
	Delays(slot object.Slot) bool
	HasLifetime(name []byte) bool
}

// throttlePoll is how often a waiting connection checks whether the delay has fallen.
const throttlePoll = 50 * time.Millisecond

// Throttle waits for the expiries that the connection has set since the last call, while the sweep is behind.
// REQUIRES: all steps are settled. The connection then holds no lock and no place at the gate, so no other client waits with it.
func (x *Executor) Throttle() {
	for waited := time.Duration(0); x.expiries > 0 && !x.client.Ended(); waited += throttlePoll {
		left := min(time.Duration(x.expiries)*x.shared.opt.Expirer.Delay(), admission.MaxWait) - waited
		time.Sleep(min(left, throttlePoll))
		if left <= throttlePoll {
			break
		}
	}
	x.expiries = 0
}

// countExpiries records finished calls for Throttle. A blocked client does not wait for its turn's writes, because other clients yield to it.
func (x *Executor) countExpiries(calls []*cluster.Call) {
	e := x.shared.opt.Expirer
	if e == nil || x.InTurn || e.Delay() == 0 {
		return
	}
	for _, c := range calls {
		if t, ok := c.Op.(*Step); ok && c.Write && c.Err == nil && slices.ContainsFunc(x.slotsOf(t.op, c.Slot), e.Delays) {
			x.expiries += max(t.expiries(), t.cacheKeys(e))
		}
	}
}

// expiries estimates how many expiries the step has set. Another node may have evaluated it, so its changes are unknown.
func (t *Step) expiries() int {
	commands := t.commands()
	switch b := withoutOptions(t.body).(type) {
	case nil:
		if t.Command != nil {
			commands = []command.Invocation{t.forwarded()}
		}
	case *touchedBody:
		commands = b.commands()
	}
	count := command.ScriptExpiries(t.op)
	for i := range commands {
		count += commands[i].Expiries()
	}
	return count
}

// cacheKeys counts the step's keys that get an expiry from any write.
func (t *Step) cacheKeys(e Expirer) (count int) {
	for _, key := range t.op.Reads().Keys {
		if e.HasLifetime(key.Name) {
			count++
		}
	}
	return count
}
