package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// pipeline is the commands that a client has sent together, and the connection that runs them. Package order decides which commands overlap
// and which share an operation. Each operation is a record of the history, so all checks apply to it.
type pipeline struct {
	client     *client
	node       *node
	life       uint32 // of the node
	mode       order.Mode
	replicas   int
	alone      bool // the ring has one member
	writesOnly bool // so that its stages get long
	readsOnly  bool // likewise
	commands   []piped
	steps      []order.Step // by command

	next     int  // the first command that has not begun
	stageEnd int  // the commands from next up to here run separately
	sharing  bool // a shared operation is under way
	broken   bool // the connection has ended
}

// piped is a command of a pipeline.
type piped struct {
	command
	levels [2]quorum.Choice
	ran    touch // its operation; zero until it has begun
}

func (c *piped) pending() bool { return c.ran.rec != nil && c.ran.rec.outcome == pending }

func (c *piped) level() quorum.Choice { return c.levels[b2u(!c.verb.reads())] }

// maxPiped is how many commands the tokens of one record can tell apart.
const maxPiped = 8

// sendPipeline sends a pipeline in place of the client's next operation, if it is time for one.
func (c *client) sendPipeline(n *node) bool {
	w, r := c.w, c.r
	if !w.plan.has(featurePipelines) || !r.chance(0.15) {
		return false
	}
	p := &pipeline{client: c, node: n, life: n.life, mode: oneOf(r, order.Strict, order.Strict, order.Normal, order.Off), replicas: w.ring.Replicas()}
	p.alone = len(w.doc.Members) == 1
	p.writesOnly = r.chance(0.4)
	p.readsOnly = !p.writesOnly && r.chance(0.4)
	if g := oneOf(r, w.plan.register.groups...); !g.ledger && r.chance(0.5) {
		p.drawOnGroup(&g)
	} else {
		p.drawOnClientKeys()
	}
	if len(p.commands) < 2 {
		return false
	}
	for i := range p.commands {
		cmd := &p.commands[i]
		cmd.scripted = !cmd.verb.reads() && !cmd.verb.blind() && r.chance(0.1)
		p.steps = append(p.steps, p.describe(i))
	}
	c.busy, w.opsLeft = true, max(w.opsLeft-len(p.commands)+1, 0)
	p.advance()
	return true
}

// drawOnGroup draws commands that may use a key several times.
func (p *pipeline) drawOnGroup(g *group) {
	t := p.client.groups
	for range t.r.between(2, maxPiped) {
		p.add([2]quorum.Choice{g.level, g.level}, func() command { return t.draw(oneOf(t.r, g.keys...), false) })
	}
}

// drawOnClientKeys draws commands at any levels. The checks of these keys allow an operation only one command on each key.
func (p *pipeline) drawOnClientKeys() {
	c, plan := p.client, p.client.w.plan
	levels := c.drawLevels()
	for _, key := range c.r.Perm(plan.common) {
		if k := &plan.keys[key]; k.class > classHash || k.paged || len(p.commands) == maxPiped {
			continue
		}
		if c.r.chance(0.1) {
			levels = c.drawLevels()
		}
		p.add(levels, func() command { return c.drawCommand(key) })
	}
}

func (p *pipeline) add(levels [2]quorum.Choice, draw func() command) {
	c := draw()
	for p.writesOnly && c.verb.reads() || p.readsOnly && !c.verb.reads() {
		c = draw()
	}
	p.commands = append(p.commands, piped{command: c, levels: levels})
}

// describe returns the facts that the server gives package order for command i.
func (p *pipeline) describe(i int) order.Step {
	w, c := p.node.w, &p.commands[i]
	key := &w.plan.keys[c.key]
	s := order.Step{Write: !c.verb.reads(), Linear: c.level() == atLinear, Slot: key.slot, Commands: 1}
	if calls := (speller{key: key}).spell(&c.command); c.scripted {
		s.Reach = order.Unknown
	} else if s.Write && len(calls) == 1 && corecmd.Overwrites(calls[0]) {
		s.Overwrite = calls[0].Name
	}
	s.Class = 1 + slices.IndexFunc(p.commands, func(o piped) bool { return o.levels == c.levels })
	shared := route.Choose(route.Operation{Write: true, Level: c.level(), Compound: true}, route.Cluster{Standalone: p.alone, Replicas: p.replicas})
	s.MaySpan = shared.Path == route.Register && (key.group != 0 || w.plan.has(featureMixed))
	return s
}

// advance begins all commands that may begin now. After the last answer, it checks the pipeline and lets the client go on.
func (p *pipeline) advance() {
	n, c := p.node, p.client
	p.broken = p.broken || !n.up || n.life != p.life || len(n.parts) == 0
	for began := true; began && !p.broken && !p.sharing && p.next < len(p.commands); {
		began = p.beginNext()
	}
	if p.idle() {
		p.checkOrder()
		c.busy = false
		n.w.after(c.think(), nil, c.next)
	}
}

func (p *pipeline) idle() bool {
	return !slices.ContainsFunc(p.commands, func(c piped) bool { return c.pending() })
}

// beginNext begins the next operation, unless that must wait for an answer.
func (p *pipeline) beginNext() bool {
	step := &p.steps[p.next]
	if p.next >= p.stageEnd {
		stage := order.Next(p.mode, p.steps[p.next:])
		if stage.Shared && !p.idle() {
			return false
		}
		p.stageEnd, p.sharing = p.next+stage.Len, stage.Shared
		if stage.Shared {
			p.begin(p.commands[p.next:p.stageEnd])
			return true
		}
	}
	for i := range p.next {
		if earlier := &p.steps[i]; p.commands[i].pending() && (earlier.Slot == step.Slot || !order.Overlaps(p.mode, earlier, step)) {
			return false
		}
	}
	p.begin(p.commands[p.next : p.next+1])
	return true
}

// begin runs the next commands as one operation.
func (p *pipeline) begin(stage []piped) {
	w := p.node.w
	commands := make([]command, len(stage))
	for i := range stage {
		commands[i] = stage[i].command
	}
	levels := stage[0].levels
	if w.plan.groupOf(commands[0].key) == nil {
		levels = w.plan.levelsFor(commands, levels)
	}
	rec := w.invoke(p.client.index, p.node, commands, levels, false, w.plan.deadline)
	rec.shared, rec.script = p.sharing, !p.sharing && commands[0].scripted
	for i := range stage {
		stage[i].ran = touch{rec, i}
	}
	p.next += len(stage)
	w.begin(p.node, rec, &client{w: w, guest: true, told: p.answered})
}

// answered takes the result of an operation. If a shared operation has stored nothing, its commands run again separately.
func (p *pipeline) answered(rec *record) {
	p.sharing, p.broken = false, p.broken || errors.Is(rec.err, errBroken)
	if rec.shared && rec.outcome == refused {
		p.next -= len(rec.commands)
	}
	p.node.w.totals.effects[sharedSpans] += b2u(rec.shared && rec.spans && rec.outcome == succeeded)
	p.advance()
}

// checkOrder is I67, the promise of docs/transactions.md. It uses no decision of package order.
//
// If two commands must keep their order, the later command began after the answer to the earlier command, or ran after it in the same
// operation. The other checks show that clients see this order: I9, I10 and I35 between operations, and I35 and I36 within a transaction.
func (p *pipeline) checkOrder() {
	w := p.node.w
	for j := range p.commands {
		for i := range j {
			earlier, later := p.commands[i].ran, p.commands[j].ran
			if later.rec == nil || later.rec.outcome == refused {
				continue
			}
			w.totals.Checks[checkPipeline]++
			if earlier.rec == later.rec {
				p.checkShared(&p.commands[i], &p.commands[j])
			} else if later.rec.invoked < earlier.rec.finished && !p.mayOverlap(p.commands[i:j+1]) {
				w.fail("I67 pipeline", later.command().key, "with pipeline-order %s, %v began before the answer to %v", p.mode, later.rec, earlier.rec)
			}
		}
	}
}

// mayOverlap reports whether the first and the last of some consecutive commands may be under way together.
func (p *pipeline) mayOverlap(run []piped) bool {
	keys, first, last := p.node.w.plan.keys, &run[0], &run[len(run)-1]
	switch {
	case keys[first.key].slot == keys[last.key].slot, first.scripted, last.scripted: // a script may touch any slot
		return false
	case p.mode == order.Off:
		return true
	case p.mode == order.Strict && slices.ContainsFunc(run, p.maySpan):
		return false
	}
	kind := first.verb.bulkKind()
	return kind != "" && !slices.ContainsFunc(run, func(c piped) bool { return c.verb.bulkKind() != kind || c.scripted || c.level() == atLinear })
}

// weak reports whether a command runs without transactions.
func (p *pipeline) weak(c piped) bool {
	level := c.level()
	return level != atLinear && (level.Sloppy || !level.Level.Majority(p.replicas))
}

// maySpan reports whether a command can join a transaction over several slots. The checks of the clients' keys allow that only in a mixed run.
func (p *pipeline) maySpan(c piped) bool {
	w := p.node.w
	return !p.weak(c) && !p.alone && (w.plan.keys[c.key].group != 0 || w.plan.has(featureMixed))
}

// bulkKind is equal for all reads, and for the uses of one plain overwrite. It is empty for other commands.
func (v verb) bulkKind() string {
	switch v {
	case verbGet, verbHGet:
		return "read"
	case verbSet, verbSetEx:
		return "SET"
	case verbDel, verbHSet, verbHDel, verbExpire, verbPersist:
		return v.String()
	}
	return ""
}

// checkShared checks two commands of one operation. Neither may get another level, or need a majority, because of its neighbour.
func (p *pipeline) checkShared(earlier, later *piped) {
	w, rec, level := p.node.w, later.ran.rec, later.level()
	switch {
	case earlier.levels != later.levels:
		w.fail("I67 pipeline", later.key, "commands at %v and %v share %v", earlier.levels, later.levels, rec)
	case rec.spans && p.weak(*later):
		w.fail("I67 pipeline", later.key, "a command at %v needs no transaction, and shares %v", level, rec)
	case rec.outcome == succeeded:
		if a, b := &rec.results[earlier.ran.i], &rec.results[later.ran.i]; a.applied && !a.stamp.Before(b.stamp) {
			w.fail("I67 pipeline", later.key, "command %d has not run after command %d: %v", later.ran.i, earlier.ran.i, rec)
		}
	}
}
