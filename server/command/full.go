package command

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// A node that is over maxmemory refuses commands that need memory. A script or a transaction is refused before its first write or not at
// all. The node that runs an operation decides: it parses a forwarded command again.

// Admission says how maxmemory applies to the commands of an operation. Values are permanent.
type Admission uint8

const (
	// AdmitEach refuses single commands: those of a pipeline, or those of a script up to its first write.
	AdmitEach Admission = iota
	// AdmitWhole refuses the whole transaction if one of its commands would be refused.
	AdmitWhole
	// Admitted refuses nothing, because an earlier part of the transaction has run.
	Admitted
)

// ErrTransactionOOM refuses a whole transaction.
const ErrTransactionOOM = "EXECABORT Transaction discarded because of: " + resp.ErrOOM

// overLimit is a command that needs memory, and was parsed while the node was over maxmemory. No other type wraps it.
type overLimit struct{ Op }

// Eval implements Op.
func (overLimit) Eval(*object.Input, *object.View, *object.Mutation) resp.Value {
	return resp.ErrOOM.Value()
}

// Events returns no events, because a refused command has not run.
func (overLimit) Events() []Event { return nil }

// OverLimit reports whether maxmemory refuses a command, unless it is part of an operation that was admitted.
func OverLimit(op Op) bool {
	_, over := op.(overLimit)
	return over
}

// admit returns the command without its refusal.
func admit(op Op) Op {
	if over, ok := op.(overLimit); ok {
		return over.Op
	}
	return op
}

// refuseWhenFull makes a command that needs memory answer OOM if l.Full reports true when it is parsed. Consumers of the change
// feed may still create their groups, because maxmemory does not count its database.
func (c *Command) refuseWhenFull(l *Limits) Parser {
	parse, ofGroup := c.Parse, strings.HasPrefix(c.Name, "xgroup|")
	if !c.Facts.Is(resp.DenyOOM) {
		return parse
	}
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		op, reply := parse(args, db)
		if op != nil && l.Full() && (!ofGroup || !l.FeedDatabase().Has(db)) {
			return overLimit{op}, reply
		}
		return op, reply
	}
}

func (t *Multi) setAdmission(a Admission) {
	t.exec = a != AdmitEach
	switch a {
	case AdmitWhole:
		t.refused = slices.ContainsFunc(t.Ops, OverLimit)
	case Admitted:
		t.refused = false
		for i, op := range t.Ops {
			t.Ops[i] = admit(op)
		}
	}
}

// Admit lets the program run to its end, whatever maxmemory says. A write admits it too.
func (s *Steps) Admit() { s.admitted = true }

// RefuseOverLimit is called where the program needs memory and the node is over maxmemory. It returns the error for the script, or none if the
// program was admitted. It ends a transaction that was not, and does not return then.
func (s *Steps) RefuseOverLimit() resp.Error {
	switch admission := s.p.options.Admission; {
	case s.admitted, admission == Admitted:
		return ""
	case admission == AdmitWhole:
		panic(ErrTransactionOOM)
	}
	return resp.ErrOOM
}
