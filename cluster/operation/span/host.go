package span

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// Host is the node that a transaction runs on. No mutex is held when it is called.
type Host interface {
	Courier

	// Run begins the calls in their partitions, and returns when all have ended. Post begins them and returns at once.
	Run(calls []*Call)
	Post(calls []*Call)
	// Sleep returns false if the node is stopping.
	Sleep(d timing.Time) bool

	Time() timing.Time
	// Now and Tick are those of local.Host.
	Now() object.HLC
	Tick(above object.HLC, n int) (object.HLC, bool)
	Random() uint64
}

// Call is one step for one slot. The Host makes it a request.Request with the usual timeout, and with Level as both levels.
type Call struct {
	Slot  object.Slot
	Level quorum.Choice
	Step  request.SpanStep
	Err   error
}

func newCall(slot object.Slot, level quorum.Choice, step wire.Step) *Call {
	return &Call{Slot: slot, Level: level, Step: request.SpanStep{Step: step}}
}

func atQuorum() quorum.Choice { return quorum.Choice{Level: quorum.Quorum} }

// window is how many calls are under way at once. More would wait in the queues of links until their time is up.
const window = 256

// run runs calls window by window. It stops after a window in which stops, which may be nil, returns an error.
func run(h Host, calls []*Call, stops func(*Call) error) (first error) {
	for some := range slices.Chunk(calls, window) {
		h.Run(some)
		for i := 0; i < len(some) && stops != nil; i++ {
			if err := stops(some[i]); first == nil {
				first = err
			}
		}
		if first != nil {
			break
		}
	}
	return first
}

// errLost says that an attempt has lost keys to another transaction or with a primary. Nothing was stored.
var errLost = errors.New("span: the keys are not locked any more")

// failure returns why a call has not done its step; nil if it has.
func (c *Call) failure() error {
	if c.Err != nil {
		return c.Err
	}
	switch c.Step.Reply.Verdict {
	case wire.VerdictDone, wire.VerdictSettled:
		return nil
	case wire.VerdictLost:
		return errLost
	case wire.VerdictLarge:
		return request.ErrTooLarge
	case wire.VerdictAlone:
		return ErrAlone
	}
	return errReply
}

var errReply = errors.New("span: the reply of a primary cannot be read")

// pauses are the pauses between the tries of something that fails. They double, and each is drawn at random below its limit.
type pauses struct{ tries int }

const longestPause = 64 * timing.Millisecond

func (p *pauses) sleep(h Host) bool {
	p.tries++
	most := backoff.Doubling[timing.Time]{First: timing.Millisecond, Longest: longestPause}.Doubled(p.tries)
	return h.Sleep(most/2 + timing.Time(h.Random()%uint64(most/2)))
}
