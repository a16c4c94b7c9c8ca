package sim

import (
	"slices"

	"github.com/rondokv/rondo/internal/route/order"
)

// checkOrder is I67, the promise of docs/pipelines.md. It uses no decision of package order.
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
			*w.totals.ofCheck(checkPipeline)++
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
	case p.mode != order.Normal:
		return p.mode == order.Off
	}
	kind := first.verb.bulkKind()
	return kind != "" && !slices.ContainsFunc(run, func(c piped) bool { return c.verb.bulkKind() != kind || c.scripted || c.level() == atLinear })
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
	weak := level != atLinear && (!p.transacts || level.Sloppy || !level.Level.Majority(p.replicas))
	switch {
	case earlier.levels != later.levels:
		w.fail("I67 pipeline", later.key, "commands at %v and %v share %v", earlier.levels, later.levels, rec)
	case rec.spans && weak:
		w.fail("I67 pipeline", later.key, "a command at %v needs no transaction, and shares %v", level, rec)
	case rec.outcome == succeeded:
		if a, b := &rec.results[earlier.ran.i], &rec.results[later.ran.i]; a.applied && !a.stamp.Before(b.stamp) {
			w.fail("I67 pipeline", later.key, "command %d has not run after command %d: %v", later.ran.i, earlier.ran.i, rec)
		}
	}
}
