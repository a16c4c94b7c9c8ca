package sim

import (
	"strconv"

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
