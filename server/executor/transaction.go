package executor

import (
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
)

// Transaction runs the operations on keys of one EXEC. Call Plan for each command on keys, then Route, PlanMessage for each PUBLISH,
// and then Run. The caller runs all other commands before or after Run.
type Transaction struct {
	// Plans has one element for each queued command.
	Plans []Plan

	x       *Executor
	watched []command.Watched  // nil once they are compared
	at      Location           // of the operations and the watched keys
	forced  consistency.Levels // see levelsWithAt
	hasAt   bool
	hasKeys bool
	bySlot  bool
	linear  bool
	ordered bool // its write has a place among the writes of its keys
	tracked int  // see Track
	begun   bool // a write has run, so maxmemory refuses no later part
	failed  bool
}

// Plan is how a queued command runs, and its result. The zero Plan runs nothing.
type Plan struct {
	Invocation
	Result
	// Op is nil if the command was split, or needs no keys.
	Op command.Op
	// Keyless is a script that has ended without touching a key. The caller publishes its messages with PublishKeyless.
	Keyless command.Op
	// Refused marks a command that got its reply from Refuse.
	Refused bool
	// Published marks a PUBLISH whose message Run has published. Its reply is left to the caller.
	Published bool

	message command.Invocation // see PlanMessage
	level   quorum.Choice      // see SetLevel
	at      Location
	scatter *Scatter
}

// Refuse answers the command with an error, instead of running it.
func (p *Plan) Refuse(why resp.Error) { *p = Plan{Result: Result{Reply: why.Value()}, Refused: true} }

// OnKeys reports whether the command has an operation, whole or in parts.
func (p *Plan) OnKeys() bool { return p.Op != nil || p.scatter != nil }

// Report returns which commands the plan's script has run; nil if there is no script, or its operation has failed.
func (p *Plan) Report() *command.Report {
	switch {
	case p.Outcome != Done:
		return nil
	case p.Keyless != nil:
		return command.ReportOf(p.Keyless)
	}
	return command.ReportOf(p.Op)
}

// NewTransaction returns a transaction of so many commands. It runs only if the watched keys still have their versions.
func (x *Executor) NewTransaction(commands int, watched []command.Watched) Transaction {
	x.pipeline.running = transactionStep()
	x.pass.nextCommand()
	tx := Transaction{x: x, Plans: make([]Plan, commands), watched: watched}
	for i := range watched {
		tx.AddSlot(x.shared.slotOf(watched[i].Key))
	}
	return tx
}

// AddSlot counts a slot among those of the transaction.
func (tx *Transaction) AddSlot(slot object.Slot) {
	if !tx.hasKeys {
		tx.hasKeys, tx.at.Slot = true, slot
	}
	tx.at.Several = tx.at.Several || slot != tx.at.Slot
}

// Slot returns the transaction's slot, if it has exactly one.
func (tx *Transaction) Slot() (object.Slot, bool) { return tx.at.Slot, tx.hasKeys && !tx.at.Several }

// Plan parses command i, and probes it if it is a script. The options are those of RunScript. An error refuses the whole transaction.
func (tx *Transaction) Plan(i int, c Invocation, options command.Options) resp.Error {
	x, plan := tx.x, &tx.Plans[i]
	*plan = Plan{Invocation: c}
	op, reply := c.Parse()
	if op == nil {
		plan.Reply = reply
		return ""
	}
	if p := ProgramOf(op); p != nil {
		options.Admission, options.Spans = command.Admitted, true // a probe writes nothing
		x.applyOptions(p, options)
		reply, ended := x.probe(p)
		if ended {
			plan.Reply, plan.Keyless = reply, p
			return ""
		}
		for _, k := range p.Declared() { // or EXEC could redirect a client that has chosen its node by these keys
			tx.AddSlot(x.shared.slotOf(k))
		}
	}
	keys := op.Reads().Keys
	if bad := x.Disputed(keys); bad != "" {
		return bad
	}
	plan.Op, plan.at = op, x.Locate(keys)
	if len(keys) > 0 { // a script that lists keys has no slot
		tx.AddSlot(plan.at.Slot)
	}
	tx.at.Several = tx.at.Several || plan.at.Several || len(keys) == 0
	return ""
}

// SetLevel gives command i, which is planned, the level of AT.
func (tx *Transaction) SetLevel(i int, level quorum.Choice) {
	tx.Plans[i].level, tx.hasAt = level, true
}

// PlanMessage offers command i, a PUBLISH or an SPUBLISH, to the transaction. See Plan.Published.
func (tx *Transaction) PlanMessage(i int, facts *resp.Command, args [][]byte) {
	tx.Plans[i].message = command.Invocation{Name: facts.Name, Args: args}
}

// carriesMessages reports whether the transaction's write publishes its messages. They then keep the order of the writes.
func (tx *Transaction) carriesMessages() bool {
	return (tx.ordered || tx.HasScript()) && tx.writes()
}

// Route decides whether the transaction runs slot by slot. maySplit is false for a client that relies on all or nothing.
func (tx *Transaction) Route(maySplit bool) {
	x := tx.x
	tx.forced = tx.levelsWithAt()
	levels := tx.forced.Or(x.Levels.Current())
	if tx.forced.Write.Level == 0 && x.Levels.dependOnKeys() {
		levels = x.Levels.forKeys(x.Topology, tx.keys(), tx.at.Slot)
	}
	write := tx.writes()
	op := route.Operation{Write: write, Level: levelOf(levels, write), SeveralSlots: tx.at.Several, Compound: true}
	op.Divisible = maySplit && tx.divisible()
	path := x.choose(&op, tx.at.Slot).Path
	tx.linear = levels.Linear(op.Write)
	tx.bySlot = path == route.BySlot
	tx.ordered = path != route.BySlot && path != route.Quorum
	if !tx.bySlot {
		return
	}
	x.shared.opt.Totals.SplitMulti.Add(1)
	for i := range tx.Plans {
		if p := &tx.Plans[i]; p.at.Several {
			p.Op = nil
			p.scatter, p.Reply = p.split(x.shared.opt.Layout)
		}
	}
}

// levelsWithAt returns the strictest levels among the commands and the watched keys; zero if no command has AT.
func (tx *Transaction) levelsWithAt() (most consistency.Levels) {
	if !tx.hasAt {
		return most
	}
	x := tx.x
	add := func(l consistency.Levels) { most = stricterOfEach(x.Topology, most.Or(l), l, tx.at.Slot) }
	for i := range tx.Plans {
		switch p := &tx.Plans[i]; {
		case p.Op == nil:
		case p.level.Level != 0:
			add(consistency.Levels{Read: p.level, Write: p.level})
		default:
			add(x.Levels.forOp(x.Topology, p.Op, tx.at.Slot))
		}
	}
	for i := range tx.watched {
		add(x.Levels.forKeys(x.Topology, []object.KeyRef{tx.watched[i].Key}, tx.at.Slot))
	}
	return most
}

// Failed reports whether the node has failed to run a slot of a transaction that runs slot by slot.
func (tx *Transaction) Failed() bool { return tx.failed }

// HasScript reports whether the transaction has a script that touches keys.
func (tx *Transaction) HasScript() bool {
	for i := range tx.Plans {
		if ProgramOf(tx.Plans[i].Op) != nil {
			return true
		}
	}
	return false
}

// divisible reports whether the transaction could run slot by slot. A script may touch any slot, so it must keep its place in the order.
func (tx *Transaction) divisible() bool {
	for i := range tx.Plans {
		if p := &tx.Plans[i]; p.at.Several && p.Command.Split == command.SplitNone {
			return false
		}
	}
	return len(tx.watched) == 0 && !tx.HasScript()
}

// keys returns the keys that the transaction is known to touch or watch.
func (tx *Transaction) keys() (keys []object.KeyRef) {
	for i := range tx.Plans {
		if op := tx.Plans[i].Op; op != nil {
			keys = append(keys, op.Reads().Keys...)
		}
	}
	for i := range tx.watched {
		keys = append(keys, tx.watched[i].Key)
	}
	return keys
}

func (tx *Transaction) writes() bool {
	for i := range tx.Plans {
		if p := &tx.Plans[i]; p.OnKeys() && p.Command.Write {
			return true
		}
	}
	return false
}
