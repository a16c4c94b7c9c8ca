package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// keepsSiblings is dynamo.Options.KeepsSiblings.
func keepsSiblings(name []byte) bool { return bytes.HasPrefix(name, []byte(classSiblings.String())) }

// runSiblings runs PUT and DROP. Without a context they make the ordinary changes of SET and DEL, which the rule translates.
func (o *op) runSiblings(i int, c *command, res *result, k *object.KeyState, m *object.Mutation) {
	if c.verb.puts() && k.TooManySiblings(c.context, c.hasContext) || c.verb == verbDrop && !k.Exists() {
		return
	}
	res.gone = c.covers
	if set := k.Row.Siblings; set != nil && !c.hasContext {
		for j := range set.Values {
			token, _ := lastToken(set.Values[j].Bytes)
			res.gone = append(res.gone, token)
		}
	}
	if c.n != 0 {
		res.at = res.stamp.HLC.UnixMilli() + c.n
	}
	switch {
	case c.verb == verbDrop && c.hasContext:
		m.DropSiblings(i, c.context, true)
	case c.verb == verbDrop:
		m.Delete(i)
	case c.hasContext:
		m.PutSibling(i, c.context, true, o.value(c))
		if res.at != 0 {
			m.Expire(i, res.at)
		}
	default:
		m.Set(i, o.value(c), res.at)
	}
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
			at = t.rec.evaluations[len(t.rec.evaluations)-1].Tick(t.i)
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
