package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// checkExpired is I14: what a SETEX or an EXPIRE gave an end does not show after it, unless somebody may have moved the end. The
// read's own time decides, which is never behind what it saw. And by real time, I4: what one read at QUORUM has shown to be
// past stays so for all that begin later, for they share a replica that has heard of that time.
func (w *world) checkExpired(rec *record, i int) {
	c, res := &rec.commands[i], &rec.results[i]
	if !w.plan.keys[c.key].expire {
		return
	}
	saw := &res.saw
	if b := &rec.before[i]; b.need >= w.majority(c.key) && w.plan.flush == 0 {
		if at, ok := w.keys[c.key].passed[expiryInEra{saw.expiry, res.stamp.HLC.EraID()}]; ok && at < rec.invoked {
			w.totals.Checks[checkExpiry]++
			if what := saw.until(endOf(saw.expiry, saw.expireAt)); what != "" {
				w.fail("I4 monotonic", c.key, "%s shows, which had expired at %d ms: %v", what, at/millisecond, rec)
			}
		}
	}
	w.checkLife(rec, i)
	if l := w.lapsed(rec, i); l.by != nil {
		w.totals.Checks[checkExpiry]++
		if what := saw.until(l.up); what != "" {
			w.fail("I14 expiry", c.key, "%s shows at %d, which had ended with %v: %v", what, res.stamp.HLC.UnixMilli(), l.by, rec)
		}
	}
}

// until names what shows of stamps up to one, "" for nothing.
func (s *seen) until(up object.Stamp) string {
	if s.present && !s.isNumber && !up.Before(object.MaxOf(s.value, s.oldest)) {
		return "a value"
	}
	for f := range s.elements {
		if e := &s.elements[f]; e.alive && !up.Before(e.stamp) {
			return "element " + string(fieldName(f))
		}
	}
	return ""
}

// lapse notes an expiry that an answer at QUORUM has shown to be past.
func (k *keyHistory) lapse(rec *record, i int) {
	res := &rec.results[i]
	if s := &res.saw; s.expireAt != 0 && s.expireAt < res.stamp.HLC.UnixMilli() {
		name := expiryInEra{s.expiry, res.stamp.HLC.EraID()}
		if at, ok := k.passed[name]; !ok || rec.finished < at {
			k.passed[name] = rec.finished
		}
	}
}

// lapsed is up to which stamp everything of a key must have ended.
type lapsed struct {
	up  object.Stamp
	by  *record // nil: nothing has for certain
	key *keyHistory
	w   *world
}

// recent is of how many expiries, from the latest on, it is asked whether they were moved.
const recent = 8

// lapsed looks for the latest expiry that has passed for rec, that it must have heard of, and that nobody has moved for certain.
func (w *world) lapsed(rec *record, i int) (l lapsed) {
	c, b := &rec.commands[i], &rec.before[i]
	k := &w.keys[c.key]
	l = lapsed{key: k, w: w}
	now := rec.results[i].stamp.HLC.UnixMilli()
	for j := len(k.ended) - 1; j >= max(0, len(k.ended)-recent); j-- {
		x := k.ended[j]
		at := x.rec.results[x.i].at
		overlap := rec.client < 0 && !w.lost || b.need > 0 && w.writeNeed(x.rec, c.key)+b.need > k.replicas
		if at >= now || x.rec.finished >= rec.invoked || !overlap {
			continue
		}
		up := object.MaxOf(x.rec.at(x.i), endOf(x.rec.at(x.i), at))
		if l.up.Before(up) && !w.moved(x, at) {
			l.up, l.by = up, x.rec
		}
	}
	return l
}

// moved reports whether somebody may have given the key another end than x did, so that what x had ended shows by right: under a
// later stamp, and before x's end or without knowing of x. Whoever comes after the end and knows of it keeps shadowed what
// is, and whoever clears the key ends as much.
func (w *world) moved(x touch, at int64) bool {
	key := x.command().key
	mine := x.rec.at(x.i)
	for _, y := range w.keys[key].touched {
		if y.rec == x.rec || y.rec.outcome == refused || y.command().verb.reads() {
			continue
		}
		for _, s := range y.stamps() {
			if !mine.Before(s) {
				continue
			}
			early, knew := s.HLC.UnixMilli() <= at, x.rec.finished < y.rec.invoked && y.rec.before[y.i].need >= w.majority(key)
			if v := y.command().verb; v.clears() && !early {
				continue
			} else if !knew || early && (v.clears() || v == verbExpire || v == verbPersist || y.command().endsExpiry() || !y.sawSome()) {
				return true
			}
		}
	}
	return false
}

// stamps returns every stamp that a command is known to have taken.
func (t touch) stamps() []object.Stamp {
	all := slices.Clip(t.rec.stamps[t.i])
	if s := t.rec.written[t.i]; !s.IsZero() && !slices.Contains(all, s) {
		all = append(all, s)
	}
	return all
}

// sawSome reports whether the key was there for a command that has answered: else it may have ended what was left of an expiry.
func (t touch) sawSome() bool {
	if t.rec.outcome != succeeded {
		return false
	}
	s := &t.rec.results[t.i].saw
	for f := range s.elements {
		if s.elements[f].alive {
			return true
		}
	}
	return s.present
}

// seen reports whether an increment ended with the expiry, and for good: all who wrote since knew of both.
func (l *lapsed) seen(t touch) bool {
	if l.by == nil || t.rec.outcome != succeeded || l.up.Before(t.rec.at(t.i)) {
		return false
	}
	key := t.command().key
	if l.w.writeNeed(t.rec, key) < l.w.majority(key) {
		return false
	}
	for _, y := range l.key.touched {
		if y.rec == t.rec || y.rec == l.by || y.rec.outcome == refused || y.command().verb.reads() {
			continue
		}
		knew := y.rec.before[y.i].need >= l.w.majority(key) && t.rec.finished < y.rec.invoked && l.by.finished < y.rec.invoked
		for _, s := range y.stamps() {
			if !knew && (t.rec.at(t.i).Before(s) || l.up.Before(s)) {
				return false
			}
		}
	}
	return true
}

// mayLapse reports whether some expiry may have ended an increment.
func (w *world) mayLapse(t touch, res *result) bool {
	return slices.ContainsFunc(w.keys[t.command().key].touched, func(x touch) bool { return w.eras.mayHaveEnded(x, t, res.stamp.HLC) })
}

// scheduleSweeps lets a node look for expired fields in its own rows now and then, and have them removed. A sweep is no write to the checks of
// tallies, so whatever it changes of what clients see is a failure.
func (w *world) scheduleSweeps() {
	expires := func(k keyPlan) bool { return k.class == classTally && k.expire }
	if !slices.ContainsFunc(w.plan.keys, expires) {
		return
	}
	r := w.plan.rng("field sweeps")
	var next func()
	next = func() {
		if w.phase != chaos {
			return
		}
		n := w.nodes[r.IntN(len(w.nodes))]
		for key := range w.plan.keys {
			if expires(w.plan.keys[key]) && n.up && n.pausedUntil <= w.now && len(n.parts) > 0 && n.clock.Confirmed() {
				n.sweep(key, r)
				if r.chance(0.3) {
					n.addExpiringField(key, r)
				}
			}
		}
		w.after(r.around(100*millisecond), nil, next)
	}
	w.after(r.around(100*millisecond), nil, next)
}

// addExpiringField gives the next sweeps a field to remove, because the clients seldom leave one.
func (n *node) addExpiringField(key int, r rng) {
	field := fieldName(r.IntN(fields))
	call := func(v verb, then func()) {
		n.w.callWith(n, r, [2]quorum.Choice{atQuorum, atQuorum}, then, func(*client) command {
			return command{verb: v, key: key, field: field, n: 5}
		})
	}
	call(verbHIncr, func() { call(verbHExpire, nil) })
}

func (n *node) sweep(key int, r rng) {
	k := n.keyState(key)
	k.Look(n.clock.Read())
	for i := range k.Elements {
		if sub := k.Elements[i].Sub; k.ElementExpiryPassed(sub) {
			n.w.callWith(n, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, func(*client) command {
				return command{verb: verbHSweep, key: key, field: sub[1]}
			})
		}
	}
}

// runSweep evaluates the operation that real nodes run. REQUIRES: the command is the only one of its operation.
func runSweep(c *command, res *result, k *object.KeyState, m *object.Mutation) {
	sub := subOf(c)
	if i, ok := k.FindElement(sub); ok {
		tombstone, _ := k.Elements[i].Row.ExpiryTombstone(k.Clear, res.stamp.HLC)
		res.swept = tombstone.Stamp
	}
	op := request.ExpiryOp{Fields: [][]byte{sub}}
	op.Eval(&object.Input{Stamp: res.stamp}, &object.View{Keys: []object.KeyState{*k}}, m)
}
