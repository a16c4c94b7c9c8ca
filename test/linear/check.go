package linear

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/anishathalye/porcupine"
)

// The ways in which a history fails.
var (
	ErrOrder     = errors.New("not linearizable")
	ErrHeldTwice = errors.New("a lock was held twice")
	ErrUndecided = errors.New("the check ran out of time")
)

const never = time.Duration(math.MaxInt64)

// Check returns nil if a history is linearizable and its lock, if any, never had two holders. The operations must be in the order of their calls.
func Check(history []Op, within time.Duration) error {
	var err error
	switch porcupine.CheckOperationsTimeout(model(), operations(history), within) {
	case porcupine.Illegal:
		err = ErrOrder
	case porcupine.Unknown:
		err = ErrUndecided
	}
	return errors.Join(err, checkHolders(history))
}

// Draw writes a web page that shows a history and its longest valid orders.
func Draw(history []Op, within time.Duration, path string) error {
	_, info := porcupine.CheckOperationsVerbose(model(), operations(history), within)
	return porcupine.VisualizePath(model(), info, path)
}

func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			op := input.(Op)
			next, reply := op.apply(state.(string))
			return op.Fate == Unknown || reply == op.Reply, next
		},
		DescribeOperation: func(input, _ any) string { return input.(Op).String() },
	}
}

// operations leaves out the operations that cannot matter. An unknown operation never returns, so it may also be ordered last, where it has no effect.
func operations(history []Op) (ops []porcupine.Operation) {
	releasing := map[string]bool{}
	for _, op := range history {
		if op.Fate == Refused || op.Fate == Unknown && op.Verb == Read {
			continue
		}
		if op.Fate == Unknown {
			op.Return = never
			// A token is acquired once, so only one release of it takes effect. The first unknown release can stand for all later ones.
			if op.Verb == Release {
				if releasing[op.Value] {
					continue
				}
				releasing[op.Value] = true
			}
		}
		ops = append(ops, porcupine.Operation{ClientId: op.Client, Input: op, Call: int64(op.Call), Return: int64(op.Return)})
	}
	return ops
}

// checkHolders needs no model. A client holds a lock from the reply that grants it until the client sends a release that is not refused.
func checkHolders(history []Op) error {
	var grants []Op
	until := map[string]time.Duration{}
	for _, op := range history {
		switch {
		case op.Verb == Acquire && op.Fate == Done && op.Reply == "OK":
			grants, until[op.Value] = append(grants, op), never
		case op.Verb == Release && op.Fate != Refused:
			until[op.Value] = min(until[op.Value], op.Call)
		}
	}
	for i, a := range grants {
		for _, b := range grants[:i] {
			if from := max(a.Return, b.Return); from < min(until[a.Value], until[b.Value]) {
				return fmt.Errorf("%w: by %s and %s at %v", ErrHeldTwice, b.Value, a.Value, from)
			}
		}
	}
	return nil
}
