package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/causal"
	product "github.com/rondokv/rondo/server/command"
)

// keepsSiblings is local.Options.KeepsSiblings.
func keepsSiblings(name []byte) bool { return bytes.HasPrefix(name, []byte(classSiblings.String())) }

// onSiblings spells PUT and DROP. Without a context they are an ordinary SET and DEL, whose changes the rule translates.
func (s speller) onSiblings(c *command) []product.Invocation {
	args := []any{s.value(c)}
	switch {
	case c.verb == verbDrop && c.hasContext:
		return s.call("delctx", s.seal(c.context))
	case c.verb == verbDrop:
		return s.call("del")
	case c.hasContext:
		args = append(args, "ctx", s.seal(c.context))
	case c.verb == verbPut:
		args = append(args, "get")
	}
	if c.n != 0 {
		args = append(args, "px", c.n)
	} else if c.hasContext {
		args = append(args, "keepttl")
	}
	return s.call("set", args...)
}

func (s speller) seal(dots []object.Dot) []byte { return causal.Seal(s.secret, s.key.ref(), dots) }

// expectContext is the model of GETCTX, which returns the newest value first.
func (e *evaluation) expectContext() resp.Value {
	live := e.key.LiveSiblings()
	slices.SortFunc(live, func(a, b object.Sibling) int { return a.Stamp.Compare(b.Stamp) })
	var values []resp.Value
	for _, v := range slices.Backward(live) {
		values = append(values, resp.Bulk(v.Bytes))
	}
	return resp.Array(resp.Bulk(e.speller.seal(e.res.saw.context)), resp.Array(values...))
}

// expectSiblings is the model of PUT and DROP.
func (e *evaluation) expectSiblings(want *object.Mutation) resp.Value {
	if e.cmd.hasContext {
		return e.expectInContext(want)
	}
	if set := e.key.Row.Siblings; set != nil {
		for j := range set.Values {
			token, _ := lastToken(set.Values[j].Bytes)
			e.res.gone = append(e.res.gone, token)
		}
	}
	if e.cmd.verb == verbDrop {
		return e.expectLifetime(want)
	}
	reply := e.expectSet(want)
	if e.cmd.verb == verbPut {
		return e.text()
	}
	return reply
}

// expectInContext is the model of DELCTX, and of SET with CTX.
func (e *evaluation) expectInContext(want *object.Mutation) resp.Value {
	c := &e.cmd
	e.res.gone = c.covers
	if c.verb == verbDrop {
		if len(c.context) > 0 {
			want.DropSiblings(0, c.context, true)
		}
		removed := slices.DeleteFunc(e.key.LiveSiblings(), func(v object.Sibling) bool {
			return !slices.ContainsFunc(c.context, func(d object.Dot) bool { return d.Actor == v.Dot.Actor && d.Seq >= v.Dot.Seq })
		})
		return resp.Int(int64(len(removed)))
	}
	if e.key.TooManySiblings(c.context, true) {
		return resp.Err("TOOMANYSIBLINGS")
	}
	want.PutSibling(0, c.context, true, e.speller.value(c))
	if c.n != 0 {
		e.res.at = e.expiry()
		want.Expire(0, e.res.at)
	}
	return resp.OK()
}

// isPlain reports whether the command is a SET or DEL of a key with siblings.
func (c *command) isPlain() bool { return (c.verb.puts() || c.verb == verbDrop) && !c.hasContext }

// endsExpiry reports whether a PUT or DROP replaces the key's expiry.
func (c *command) endsExpiry() bool { return c.isPlain() || c.verb.puts() && c.n != 0 }

// checkSiblings is I6. A value that was acknowledged by enough replicas to be seen shows until it expires or a write supersedes it. A write
// supersedes the values in its context or, without a context, all that its node held when it was evaluated. Once such a write is
// acknowledged by enough replicas to be seen, the value never shows again. The check uses tokens only, and knows nothing of dots.
func (w *world) checkSiblings(rec *record, i int) {
	c, saw, b := &rec.commands[i], &rec.results[i].saw, &rec.before[i]
	k := &w.keys[c.key]
	w.totals.Checks[checkSiblings]++
	shows := map[uint64]bool{}
	for _, token := range saw.siblings {
		t, ok := w.byToken(token)
		if !ok || t.command().key != c.key || !t.command().verb.puts() || t.rec.outcome == refused {
			w.fail("I6 siblings", c.key, "%x shows, which nobody wrote: %v", token, rec)
			return
		}
		if shows[token] {
			w.fail("I6 siblings", c.key, "%x shows twice: %v", token, rec)
		}
		shows[token] = true
		w.checkSuperseded(rec, i, t)
		at := t.rec.written[t.i]
		if at.IsZero() && len(t.rec.evaluations) > 0 { // a later member of its batch sees it, though no row has it
			at = t.lastStamp()
		}
		if at.Before(b.floor.acked.cleared) {
			w.fail("I3 revived", c.key, "%x shows, which was flushed at %v: %v", token, b.floor.acked.cleared, rec)
		}
	}
	superseded := map[uint64]bool{}
	var flushed object.Stamp
	for _, t := range k.touched {
		if t.rec.outcome == refused || t.command().verb.reads() {
			continue
		}
		for _, token := range t.rec.gone[t.i] {
			superseded[token] = true
		}
		if t.command().verb == verbFlush {
			for _, s := range t.rec.evaluations {
				flushed = object.MaxOf(flushed, s)
			}
		}
		if t.rec == rec || !w.mustShow(t, rec, b) {
			continue
		}
		for _, token := range t.rec.results[t.i].gone {
			if shows[token] {
				w.fail("I6 siblings", c.key, "%x shows, which %v had superseded: %v", token, t.rec, rec)
			}
		}
	}
	for _, t := range k.touched {
		if token := t.command().token; t.command().verb.puts() && t.rec != rec && w.mustShow(t, rec, b) && !shows[token] && !superseded[token] &&
			flushed.Before(t.rec.at(t.i)) && !w.eras.mayHaveExpired(k, t, rec.results[i].stamp.HLC) {
			w.fail("I6 siblings", c.key, "%x does not show, and nobody superseded it: %v", token, rec)
		}
	}
}

// checkSuperseded checks a value that command i saw, by real time alone. A plain write at QUORUM supersedes every value that was acknowledged at
// QUORUM before the write began, even if the command is blind.
func (w *world) checkSuperseded(rec *record, i int, value touch) {
	key := rec.commands[i].key
	strong := func(t touch) bool { return t.rec.outcome == succeeded && w.writeNeed(t.rec, key) >= w.majority(key) }
	if !strong(value) {
		return
	}
	for _, t := range w.keys[key].touched {
		if t.command().isPlain() && value.rec.finished < t.rec.invoked && strong(t) && w.mustShow(t, rec, &rec.before[i]) {
			w.fail("I6 siblings", key, "%x shows, which was acknowledged before %v began: %v", value.command().token, t.rec, rec)
			return
		}
	}
}

// mayHaveExpired reports whether the key was given an expiry that covers a value, and that has passed at now or for any command on the key.
func (l *eraLog) mayHaveExpired(k *keyHistory, value touch, now object.HLC) bool {
	for _, t := range k.touched {
		for _, s := range t.rec.evaluations {
			now = max(now, s.Tick(len(t.rec.commands)).HLC)
		}
		if t.rec.outcome == succeeded {
			now = max(now, t.rec.results[t.i].stamp.HLC)
		}
	}
	return slices.ContainsFunc(k.touched, func(x touch) bool { return l.mayHaveEnded(x, value, now) })
}

// mustShow reports whether what a command wrote must be in what rec sees.
func (w *world) mustShow(t touch, rec *record, b *before) bool {
	if t.rec.outcome != succeeded || !t.rec.results[t.i].applied || t.rec.finished >= rec.invoked {
		return false
	}
	if rec.client < 0 && !w.lost {
		return true
	}
	return b.need > 0 && w.writeNeed(t.rec, t.command().key)+b.need > w.keys[t.command().key].replicas
}
