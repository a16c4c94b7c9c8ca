package executor

import (
	"math/rand/v2"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
)

// ProgramOf returns the program of a script, of SORT with patterns, or of a transaction that has either; nil for other operations.
func ProgramOf(op command.Op) *command.Program {
	p, _ := command.Inner(op).(*command.Program)
	return p
}

// RunScript starts the program of a step's command. at is the location of its declared keys. The options describe the client; RunScript
// sets their Admission and Spans.
func (x *Executor) RunScript(t *Step, p *command.Program, at Location, options command.Options) {
	// A script that cannot leave its slot is ordered like a plain command.
	confined := !x.Topology.Standalone() && !at.Several && len(p.Reads().Keys) > 0 && p.Confined()
	options.Admission, options.Spans = command.AdmitEach, !confined
	x.applyOptions(p, options)
	reply, ended := x.probe(p)
	if ended {
		if len(command.MessagesOf(p)) > 0 {
			x.Settle() // its messages follow the earlier commands of the pipeline
			if x.InDoubt() {
				t.Reply = ErrAfterTimeout.Value()
				return
			}
		}
		x.PublishKeyless(p)
		t.Reply, t.keyless = reply, p
		return
	}
	if bad := x.Disputed(p.Reads().Keys); bad != "" { // the probe may have found the first key
		t.Reply = bad.Value()
		return
	}
	t.write, t.body = t.Command.Write, withOptions(p, options)
	x.sequencer().add(&runnable{t: t, op: p, at: x.Locate(p.Reads().Keys), program: p, options: options})
}

// applyOptions prepares a program for its try in one slot.
func (x *Executor) applyOptions(p *command.Program, options command.Options) {
	options.Apply(p)
	if x.Topology.Standalone() {
		p.SetReach(command.ReachMore)
	}
}

// startProgram tries a program in the slot of its keys. If it needs further slots, the try has no effect, and the program starts again on
// several slots. REQUIRES: its scripts were probed.
func (x *Executor) startProgram(t *Step, p *command.Program) {
	at, reach := x.Locate(p.Reads().Keys), p.Reach()
	at.Several = at.Several || p.NeedsAll() || p.Elsewhere()
	d := x.decide(t, p, at, false)
	x.dispatch(t, p, at.Slot, d)
	if at.Several || reach == command.ReachSlot {
		return
	}
	if reach == command.ReachTry || t.call.Pending() {
		x.Settle() // a later command on any slot may depend on the program
	}
	if t.call.Err == nil && p.Elsewhere() {
		d.Path, d.levels = d.Path.After(route.FurtherSlot), x.Levels.forOp(x.Topology, p, at.Slot) // the further key may have a rule
		x.dispatch(t, p, at.Slot, d)
	}
}

// multiSlot returns cluster.Call.Multi for an operation.
func (x *Executor) multiSlot(op command.Op, deferred bool) *cluster.MultiSlot {
	m := cluster.MultiSlot{SlotOf: x.shared.slotOf, Limits: x.shared.settings.Load().Limits, Deferred: deferred}
	m.Confirm = x.Confirm
	// Another node may put a key of a disputed database into another slot. Tracking needs the keys that a script reads.
	m.Portable = x.Topology.Disputed == 0 && (x.Tracking == nil || ProgramOf(op) == nil)
	p := ProgramOf(op)
	if p == nil {
		return new(m)
	}
	wide := &wideProgram{Program: p, disputed: x.Topology.Disputed, multi: m}
	wide.multi.Program = wide
	return &wide.multi
}

// wideProgram implements cluster.Program.
type wideProgram struct {
	*command.Program
	disputed object.OneSlotDBs
	multi    cluster.MultiSlot // here to save an allocation
}

func (p *wideProgram) Widen(standalone bool) {
	if standalone {
		p.SetReach(command.ReachAny)
	} else {
		p.Span(p.disputed)
	}
}

// probe finds the slot of a script whose declared keys do not tell it: it runs the script up to its first key. A script that ends before
// any key is done, except for PublishKeyless.
func (x *Executor) probe(p *command.Program) (reply resp.Value, ended bool) {
	x.applyHint(p)
	if len(p.Reads().Keys) > 0 {
		return resp.Value{}, false
	}
	t := Step{op: p}
	var m object.Mutation
	t.Eval(&object.Input{Stamp: object.Stamp{HLC: x.shared.opt.Node.Present()}, Rand: rand.Uint64()}, &object.View{}, &m)
	if t.panicked != nil {
		x.reportPanic(&t)
	}
	if keys, declared := p.Reads().Keys, p.Declared(); len(keys) > 0 && len(declared) > 0 && x.Locate(declared) == x.Locate(keys[:1]) {
		x.shared.opt.Hints.Forget(p.Name()) // the declared keys tell the slot again
	}
	return t.Reply, !m.WantsMore() && !p.Elsewhere()
}

// applyHint uses the routing hint of a script in a cluster. It skips the try of a script that will need several slots, and drops declared
// keys that would name the wrong slot.
func (x *Executor) applyHint(p *command.Program) {
	if p.Reach() != command.ReachTry || len(p.Reads().Keys) == 0 {
		return
	}
	hint, several := x.shared.opt.Hints.Of(p.Name()), x.Locate(p.Reads().Keys).Several
	switch {
	case several && (hint == script.Spans || p.Name() == ""): // SORT has no name, and touches all keys that it declares
		p.Leave()
	case several || hint == script.Strays:
		p.Undeclare()
	}
}

// updateHints records which slots the scripts of an operation have touched under two-phase commit. keys is MultiSlot.Keys.
func (x *Executor) updateHints(op command.Op, keys []object.KeyRef) {
	p := ProgramOf(op)
	if p == nil {
		return
	}
	for _, part := range p.Parts() {
		x.updateHints(part, nil)
	}
	if keys == nil {
		keys = p.Reads().Keys
	}
	if p.Name() == "" || len(keys) == 0 {
		return
	}
	hint := script.Spans
	if touched := x.Locate(keys); !touched.Several {
		hint = script.Stays
		if declared := x.Locate(p.Declared()); !declared.Several && declared != touched {
			hint = script.Strays
		}
	}
	x.shared.opt.Hints.Set(p.Name(), hint)
}
