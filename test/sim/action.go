package sim

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// action is one command of an operation, ready to run. It wraps the real command, and records its evaluations for the checks.
type action struct {
	product.Defaults
	op      *op
	index   int     // in the record
	cmd     command // a copy, because the record's verb changes if a script skips the command
	speller speller
	calls   []product.Invocation
	real    product.Op // nil if there are no calls
	reply   resp.Value // of the last evaluation
}

// action returns the action of command i. Each node that gets the operation parses its commands once.
func (o *op) action(i int) *action {
	if o.actions == nil {
		o.actions = make([]action, len(o.rec.commands))
	}
	a, p := &o.actions[i], o.w.plan
	if a.op == nil {
		a.op, a.index, a.cmd = o, i, o.rec.commands[i]
		a.speller = speller{key: &p.keys[a.cmd.key], padded: p.padded, secret: o.w.secret}
		if a.cmd.verb == verbXAdd && !p.has(featureMixed) { // only I41 needs long entries
			a.speller.padded = false
		}
		a.calls = a.speller.spell(&a.cmd)
		a.real = parse(o.w.table, a.calls)
	}
	return a
}

// Reads implements product.Op.
func (a *action) Reads() (rs object.ReadSet) {
	if a.real != nil {
		rs = a.real.Reads()
	} else {
		rs = object.ReadSet{Keys: []object.KeyRef{a.speller.key.ref()}, Elements: a.ownReads(), Blind: a.cmd.verb.blind()}
	}
	if a.cmd.hasContext && !a.cmd.verb.blind() { // as in a MULTI that also reads the key
		rs.Blind = false
	}
	if a.op.rec.id%7 < 2 { // these two hints only save work, so any command must be right with wrong hints
		rs.Heads, rs.Strings = true, false
	}
	rs.Elements = a.widen(rs.Elements)
	return rs
}

// ownReads returns the elements that an action without a real command reads.
func (a *action) ownReads() []object.ElementRef {
	o, c := a.op, &a.cmd
	switch a.speller.key.class {
	case classStream:
		return o.stream.reader.Reads(nil, 0)
	case classDocument:
		return o.json.selected(c).Reads(0)
	case classRoster:
		return rosterReads(c)
	}
	if c.field == 0 {
		return nil
	}
	return []object.ElementRef{{Sub: subOf(c)}}
}

// widen adds the elements that the checks need to the elements that the command reads.
func (a *action) widen(refs []object.ElementRef) []object.ElementRef {
	c, rec := &a.cmd, a.op.rec
	switch class := a.speller.key.class; {
	case rec.client < 0 && (class == classQueue || class == classBoard): // the final read must repair the deleted elements too
		return []object.ElementRef{{}}
	case rec.client < 0 && class == classFilter && slices.ContainsFunc(a.op.w.filter, filterClear.isExpiry):
		return append(slices.Clip(refs), object.ElementRef{}) // and the blocks of expired layers, which no command reads
	case rec.client < 0 && class == classStrict && a.speller.key.shape != shapeString:
		return append(slices.Clip(refs), object.ElementRef{})
	case class != classHash && class != classTally || !c.verb.looksInside():
	case c.field == 0 && a.op.drafted(): // a draft shows a deleted field only to a command that names it
		refs = slices.Clip(refs)
		for f := range fields {
			refs = append(refs, object.ElementRef{Sub: subOf(&command{key: c.key, paged: c.paged, field: fieldName(f)})})
		}
	case c.readsText():
	case c.field == 0: // floors need the stamps of deleted fields too
		return []object.ElementRef{{}}
	case rec.id%2 == 0 && !c.verb.blind(): // as under WATCH, replicas must agree on all fields
		return append(slices.Clip(refs), object.ElementRef{Count: true})
	}
	return refs
}

// Eval implements product.Op.
func (a *action) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o := a.op
	a.reply = resp.OK()
	e := evaluation{action: a, in: in, view: v, m: m, from: len(m.Changes), res: &o.results[a.index]}
	*e.res = result{stamp: in.Stamp, looked: !o.rec.blind(), batched: o.pass.batched, fast: o.w.offering}
	if a.cmd.needsString() && v.Keys[0].UnloadedLen() != 0 { // the checks need the bytes, even if the command does not
		v.Keys[0].Text()
		m.ReadMore()
	} else if a.real != nil {
		e.reply = a.real.Eval(in, v, m)
	}
	if m.WantsMore() {
		return e.reply
	}
	e.key = a.modelKey(v, in.Stamp.HLC)
	e.judge()
	if !o.pass.guessed && !m.WantsMore() {
		o.w.counted(a.cmd.key, e.key)
	}
	e.res.applied = len(e.changes()) > 0
	return e.reply
}

// modelKey returns the key on which the model runs. In a MULTI that is the key as the core has loaded it, and not the command's draft.
func (a *action) modelKey(v *object.View, now object.HLC) *object.KeyState {
	o, at := a.op, a.index
	switch {
	case len(v.Keys) == 0: // a Multi of blind writes makes no drafts
		at = slices.IndexFunc(o.Reads().Keys, func(k object.KeyRef) bool { return bytes.Equal(k.Name, a.speller.key.name) })
	case o.drafted() || !o.rec.multi:
		return &v.Keys[0]
	}
	k := o.pass.view.Keys[at]
	k.Look(now)
	return &k
}

// evaluation is one run of an action.
//
// I65: the real command has the reply and the changes that the model expects for the same rows. The model calls nothing in server/command.
// The other checks decide whether the command may have seen these rows, and whether its changes last.
type evaluation struct {
	*action
	in   *object.Input
	view *object.View     // as the real command has got it
	key  *object.KeyState // see action.modelKey
	m    *object.Mutation
	from int // the command's first change in m
	res  *result
}

func (e *evaluation) changes() []object.Change { return e.m.Changes[e.from:] }

// judge fills in the result, and checks the real command. Without a real command, it makes the changes.
func (e *evaluation) judge() {
	o, c := e.op, &e.cmd
	switch e.speller.key.class {
	case classQueue:
		e.compare(e.expectQueue)
	case classBoard:
		e.judgeBoard()
	case classStream:
		o.stream.judge(e)
	case classFilter:
		e.judgeFilter()
	case classDocument:
		o.json.judge(e)
	case classFeed: // only the finale reads it, and repeats a read that fails
		o.w.feed.streams[c.key-o.w.plan.feed.first] = e.reply.Elems
	case classStrict: // I10 judges the reply that reaches the client
		e.res.looked = false
	case classRoster:
		runRoster(c, e.res, e.key, e.m)
	default:
		if e.res.looked {
			e.res.saw = o.w.lookAtString(e.key, c)
		}
		e.compare(e.expect)
	}
}

// compare checks the real command against a model. Without a real command, the model's changes take effect.
func (e *evaluation) compare(expect func(want *object.Mutation) resp.Value) {
	if e.real == nil {
		expect(e.m)
		return
	}
	var want object.Mutation
	e.mustReply(expect(&want))
	if !slices.EqualFunc(e.changes(), want.Changes, sameChange) {
		e.fail("makes the changes %+v, not %+v", e.changes(), want.Changes)
	}
}

func (e *evaluation) mustReply(want resp.Value) {
	e.op.w.totals.Checks[checkCommand]++
	if !sameReply(e.reply, want) {
		e.fail("replies %.200q, not %.200q", e.reply.AppendTo(nil, 3), want.AppendTo(nil, 3))
	}
}

// fail reports a violation of I65. A guessed key lacks even its rules, and the coordinator discards that evaluation.
func (e *evaluation) fail(format string, args ...any) {
	if e.op.pass.guessed {
		return
	}
	e.op.w.fail("I65 command", e.cmd.key, "%.40q %s: %v", e.calls[0].Args, fmt.Sprintf(format, args...), e.op.rec)
}

// sameReply compares two replies. The model knows only the first word of an error.
func sameReply(got, want resp.Value) bool {
	if want.IsError() {
		return got.IsError() && strings.HasPrefix(got.Str, want.Str)
	}
	return got.Kind == want.Kind && got.Int == want.Int && got.Str == want.Str && slices.EqualFunc(got.Elems, want.Elems, sameReply)
}

func sameChange(got, want object.Change) bool {
	if len(got.Context)+len(want.Context) == 0 {
		got.Context, want.Context = nil, nil
	}
	return reflect.DeepEqual(&got, &want)
}
