package server

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/tracking"
)

// scattered is a command that is split into one part for each slot. Each part is atomic, the whole command is not.
type scattered struct {
	kind  command.Split
	write bool
	parts []part // in the order in which the slots first appear
	keys  int
	join  func() resp.Value // set by a driver, in place of the rules of gather
}

type part struct {
	slot object.Slot
	args [][]byte
	at   []int // positions of the part's keys among the keys of the command
	step *step
	op   command.Op
	result
}

// split divides a command into one part for each slot.
func (s *session) split(e *entry, args [][]byte, db uint8) *scattered {
	if e.driver != nil {
		return e.driver.split(s.srv.opt.Layout, e, args, db)
	}
	width := 1
	if e.split == command.SplitPairs {
		width = 2
	}
	w := &scattered{kind: e.split, write: e.write}
	index := make(map[object.Slot]int)
	for i := 1; i+width <= len(args); i += width {
		slot := s.srv.opt.Layout.Slot(object.KeyRef{DB: db, Name: args[i]})
		at, ok := index[slot]
		if !ok {
			at = len(w.parts)
			index[slot] = at
			w.parts = append(w.parts, part{slot: slot, args: [][]byte{args[0]}})
		}
		p := &w.parts[at]
		p.args = append(p.args, args[i:i+width]...)
		p.at = append(p.at, w.keys)
		w.keys++
	}
	return w
}

// parse makes the operations of the parts. If one cannot be made, bad is the reply to the command.
func (w *scattered) parse(e *entry, f mode, db uint8) (bad resp.Value, ok bool) {
	for i := range w.parts {
		p := &w.parts[i]
		if p.op, bad = e.parse[f](p.args, db); p.op == nil {
			return bad, false
		}
	}
	return bad, true
}

// eachOp calls fn with the operation of a command, or with those of its parts if it was split.
func eachOp(op command.Op, w *scattered, fn func(command.Op)) {
	if w == nil {
		fn(op)
		return
	}
	for i := range w.parts {
		fn(w.parts[i].op)
	}
}

// track makes the operations of the parts note the keys of which the client will have copies.
func (w *scattered) track(t *tracking.Client, e *entry) {
	if t != nil {
		for i := range w.parts {
			w.parts[i].op = t.Track(e.cmd, w.parts[i].op)
		}
	}
}

// scatter starts the parts of a command over several slots.
func (s *session) scatter(t *step) {
	w := s.split(t.e, t.args, s.db)
	bad, ok := w.parse(t.e, s.mode, s.db)
	if !ok {
		t.reply = bad
		return
	}
	w.track(s.tracking, t.e)
	s.srv.totals.Scattered.Add(1)
	budget, counted := object.Budget{HasRoom: s.srv.opt.HasRoom}, 0
	for i := range w.parts {
		p := &w.parts[i]
		p.step = &step{e: t.e, args: p.args}
		for ; !w.write && counted < i && !w.parts[counted].step.call.Pending(); counted++ { // the replies are kept until the last part is done
			if done := w.parts[counted].step; done.call.Err == nil {
				budget.Take(weight(&done.reply))
			}
		}
		if p.step.call.Err = budget.Err(); p.step.call.Err == nil {
			s.start(p.step, p.op, p.slot, t.e.write)
		}
	}
	t.parts, t.level = w, w.parts[0].step.level
}

// collect takes the replies of the parts from their steps. REQUIRES: the steps are finished.
func (w *scattered) collect(s *session) {
	for i := range w.parts {
		p := &w.parts[i]
		p.reply = p.step.reply
		if err := p.step.call.Err; err != nil {
			p.reply, p.known = s.failed(err, p.step.kind(), p.step.level)
		}
		p.step.call.Reset()
	}
}

// failure returns the reply if a part failed. The other parts are not undone. So the reply to a write may have a code that is
// safe to retry only if no part was done at all.
func (w *scattered) failure() (resp.Value, bool) {
	var first, lost *part
	ok := 0
	for i := range w.parts {
		switch p := &w.parts[i]; {
		case !p.reply.IsError():
			ok++
		case p.known == unknown && lost == nil:
			lost = p
		case first == nil:
			first = p
		}
	}
	switch {
	case lost != nil && (!w.write || len(w.parts) == 1):
		return lost.reply, true
	case lost != nil:
		return resp.PartlyUnknown(ok, len(w.parts), lost.reply.Str).Value(), true
	case first != nil && (ok == 0 || !w.write):
		return first.reply, true
	case first != nil:
		return resp.Partial(ok, len(w.parts), first.reply.Str).Value(), true
	}
	return resp.Value{}, false
}

// gather joins the replies of the parts.
func (w *scattered) gather() resp.Value {
	if w.join != nil {
		return w.join()
	}
	if bad, failed := w.failure(); failed {
		return bad
	}
	switch w.kind {
	case command.SplitArray:
		elems := make([]resp.Value, w.keys)
		for i := range w.parts {
			p := &w.parts[i]
			for j, at := range p.at {
				elems[at] = p.reply.Elems[j]
			}
		}
		return resp.Array(elems...)
	case command.SplitSum:
		var sum int64
		for i := range w.parts {
			sum += w.parts[i].reply.Int
		}
		return resp.Int(sum)
	}
	return resp.OK()
}
