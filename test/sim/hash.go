package sim

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// mixesTypes reports whether the key has fields of a hash beside members of a set or of a sorted set, as after a split. Every other key has.
// A real write would remove the hidden type, so the simulator writes these elements itself.
func (c *command) mixesTypes() bool { return c.key%2 == 1 }

// subOf names an element.
func subOf(c *command) []byte {
	switch {
	case c.paged:
		return object.Generation{}.Sub(int(c.field - 'a'))
	case !c.mixesTypes() || c.field <= 'b':
		return []byte{object.SubHashField, c.field}
	case c.key%4 == 1:
		return []byte{object.SubZSetMember, c.field}
	}
	return []byte{object.SubSetMember, c.field}
}

// onField spells a command on one field of a hash.
func (s speller) onField(c *command) []product.Invocation {
	if c.paged || c.mixesTypes() || s.key.class == classRoster {
		return nil
	}
	field := []byte{c.field}
	switch c.verb {
	case verbHSet:
		return s.call("hset", field, s.value(c))
	case verbHDel:
		return s.call("hdel", field)
	case verbHIncr:
		return s.call("hincrby", field, c.n)
	case verbHExpire:
		return s.call("hpexpire", c.n, "fields", 1, field)
	case verbHPersist:
		return s.call("hpersist", "fields", 1, field)
	}
	return s.call("hget", field)
}

// expectFields is the model of HGETALL.
func (e *evaluation) expectFields() resp.Value {
	if e.isOther(object.TypeHash) {
		return wrongType.Value()
	}
	var pairs []resp.Value
	for f := range fields {
		name := []byte{fieldName(f)}
		if value, alive := e.key.Element(object.Field(name)); alive {
			pairs = append(pairs, resp.Bulk(name), resp.Bulk(value))
		}
	}
	return resp.Map(pairs...)
}

// expectField is the model of HGET, HSET, HDEL and HINCRBY.
func (e *evaluation) expectField(want *object.Mutation) resp.Value {
	c, k, sub := &e.cmd, e.key, subOf(&e.cmd)
	value, alive := k.Element(sub)
	switch {
	case k.Type() == object.TypeString && !object.Paged(k):
		return wrongType.Value()
	case c.verb == verbHGet && alive:
		return resp.Bulk(value)
	case c.verb == verbHGet:
		return resp.Nil()
	case e.real != nil && k.Mixed(): // a split has left a string under the hash
		want.DropValue(0)
	}
	switch c.verb {
	case verbHSet:
		want.SetElement(0, sub, e.speller.value(c))
		return oneIf(!alive)
	case verbHDel:
		if alive {
			want.DropElement(0, sub)
		}
		return oneIf(alive)
	}
	sum := e.res.saw.elements[c.field-'a'].number + c.n
	if e.real != nil && e.in.Alone {
		want.SetElementKeepTTL(0, sub, strconv.AppendInt(nil, sum, 10))
	} else {
		want.AddToElement(0, sub, c.n)
	}
	return resp.Int(sum)
}

// expectFieldExpiry is the model of HPEXPIRE and HPERSIST.
func (e *evaluation) expectFieldExpiry(want *object.Mutation) resp.Value {
	sub := subOf(&e.cmd)
	switch _, alive := e.key.Element(sub); {
	case !alive, sub[0] == object.SubZSetMember: // a member cannot expire
		return resp.Array(resp.Int(-2))
	case e.cmd.verb == verbHExpire:
		e.res.until = e.expiry()
	case e.key.ElementExpiry(sub) == 0:
		return resp.Array(resp.Int(-1))
	}
	want.ExpireElement(0, sub, e.res.until)
	return resp.Array(resp.Int(1))
}

// A tally is a hash or a sorted set whose fields or members count, and either expire or are deleted, or neither. The keys of class tally are drawn among the hashes.

// drawTallies makes some of the hashes tallies.
func (p *plan) drawTallies(r rng) {
	for i := range p.keys {
		if chosen := r.chance(0.7); chosen && p.has(featureTallies) && p.keys[i].class == classHash {
			p.keys[i].class = classTally
		}
	}
}

// tallyWeights is verbWeights for a tally.
func tallyWeights(k *keyPlan) (w [verbs]int) {
	w[verbGet], w[verbHGet], w[verbHIncr] = 20, 10, 50
	switch {
	case k.expire:
		w[verbHExpire], w[verbHPersist] = 15, 5
		if k.brief {
			w[verbHExpire] = 30
		}
	case k.resets:
		w[verbHIncr], w[verbHDel], w[verbHExpire], w[verbHPersist] = 20, 25, 25, 2
	}
	return w
}

// forTally returns what a command of a recipe is on a tally: whatever else it is on other keys, an increment.
func (k *keyPlan) forTally(c command) command {
	switch c.verb {
	case verbGet, verbHGet, verbFlush, verbHIncr, verbHDel, verbHExpire, verbHPersist, verbHSweep:
		return c
	}
	return command{verb: verbHIncr, key: c.key, field: fieldName(0), n: 1}
}

// tallyFieldTTL is how long a field of a tally lives, in ms: where fields are deleted as well, longer than any run.
func tallyFieldTTL(k *keyPlan, r rng) int64 {
	if !k.expire {
		return 3_600_000
	}
	most := 4 * second
	if k.brief {
		most = 100 * millisecond
	}
	return int64(r.log(5*millisecond, most) / millisecond)
}

// scheduleRevivals lets, now and then, one node delete a field of a tally while another, which does not hear it, gives the field an expiry.
func (w *world) scheduleRevivals() {
	if w.plan.profile != ProfileChaos {
		return
	}
	r := w.plan.rng("revivals")
	var next func()
	next = func() {
		if w.phase != chaos {
			return
		}
		for key := range w.plan.keys {
			if k := &w.plan.keys[key]; k.class == classTally && k.resets && !k.expire {
				w.revive(key, r)
			}
		}
		w.after(r.around(400*millisecond), nil, next)
	}
	if slices.ContainsFunc(w.plan.keys, func(k keyPlan) bool { return k.class == classTally && k.resets && !k.expire }) {
		w.after(r.around(400*millisecond), nil, next)
	}
}

func (w *world) revive(key int, r rng) {
	replicas := w.replicasOf(key)
	if len(replicas) < 2 || w.plan.onlyFailovers {
		return
	}
	a, b, lasts := replicas[0], replicas[1], 60*millisecond
	b.suspect(a, w.now+lasts)
	w.cut(lasts, func(from, to *node) bool { return from == a && to == b || from == b && to == a })
	field := fieldName(r.IntN(fields))
	send := func(n *node, v verb) {
		w.callWith(n, r, [2]quorum.Choice{atOne, atOne}, nil, func(*client) command {
			return command{verb: v, key: key, field: field, n: tallyFieldTTL(&w.plan.keys[key], r)}
		})
	}
	send(a, verbHDel)
	w.after(20*millisecond, nil, func() { send(b, verbHExpire) })
	w.after(2*lasts, nil, func() { w.volley(b, key, r, atQuorum, 0, verbGet) })
}

// checkTally is I24: of each field that an operation saw,
//
//   - all acknowledged increments that it must have heard of count, if no reset and no expiry may have ended them, and none counts that
//     may not;
//   - it shows nothing if the latest write that it must have heard of deleted it, or if the end that was given to it last has passed. An
//     HEXPIRE brings nothing back.
func (w *world) checkTally(rec *record, i int) {
	saw := &rec.results[i].saw
	for f := range saw.elements {
		if saw.which>>f&1 == 0 {
			continue
		}
		w.totals.Checks[checkFields]++
		t := w.tallyOf(rec, i, fieldName(f))
		switch e := &saw.elements[f]; {
		case e.number < t.must || e.number > t.may:
			w.fail("I24 fields", rec.commands[i].key, "field %c is %d, not from %d to %d: %v", fieldName(f), e.number, t.must, t.may, rec)
		case e.alive && t.latest.Before(t.ended):
			w.fail("I24 fields", rec.commands[i].key, "field %c shows, which had ended at %v: %v", fieldName(f), t.ended, rec)
		}
	}
}

// fieldTally is what the history says of a field.
type fieldTally struct {
	must, may int64
	latest    object.Stamp // of all increments that may have happened
	ended     object.Stamp // everything up to here must be gone
}

func (w *world) tallyOf(rec *record, i int, field byte) (t fieldTally) {
	key, b := rec.commands[i].key, &rec.before[i]
	k := &w.keys[key]
	now := rec.results[i].stamp.HLC
	var reset, expiry object.Stamp // the greatest that may be
	for _, x := range k.touched {
		if c := x.command(); x.rec.outcome == refused || x.rec == rec || c.field != field && c.verb != verbFlush {
			continue
		}
		for _, s := range x.stamps() {
			switch x.command().verb {
			case verbHDel, verbFlush:
				reset = object.MaxOf(reset, s)
			case verbHExpire, verbHPersist:
				expiry = object.MaxOf(expiry, s)
			case verbHIncr:
				t.latest = object.MaxOf(t.latest, s)
			}
		}
	}
	for _, x := range k.touched {
		c := x.command()
		if x.rec == rec || c.field != field && c.verb != verbFlush {
			continue
		}
		heard, can := w.increment(x, rec, b, object.Stamp{})
		switch c.verb {
		case verbHIncr:
			if can {
				t.may += c.n
			}
			if heard && reset.Before(x.rec.at(x.i)) && !w.fieldMayLapse(x, now) {
				t.must += c.n
			}
		case verbHDel, verbFlush:
			if heard {
				t.ended = object.MaxOf(t.ended, x.rec.at(x.i))
			}
		case verbHExpire:
			// Who finds a field dead that has an end to come takes that away: this needs a reset.
			if heard && reset.IsZero() && x.rec.at(x.i) == expiry && x.rec.results[x.i].until < now.UnixMilli() {
				t.ended = object.MaxOf(t.ended, endOf(expiry, x.rec.results[x.i].until))
			}
		}
	}
	return t
}

// fieldMayLapse reports whether some expiry of its field may have ended an increment by now.
func (w *world) fieldMayLapse(t touch, now object.HLC) bool {
	c := t.command()
	return slices.ContainsFunc(w.keys[c.key].touched, func(x touch) bool { return x.command().field == c.field && w.eras.mayHaveEnded(x, t, now) })
}
