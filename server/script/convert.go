package script

import (
	"slices"
	"strings"
	"unsafe"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/lua"
)

// converter translates between replies and Lua values. Both directions are metered.
type converter struct {
	s     *lua.State
	resp3 bool // as chosen by redis.setresp
}

// toLua makes a Lua value of a command's reply. It copies strings, because they may be small parts of a large row or reply.
func (c *converter) toLua(v *resp.Value) lua.Value {
	s := c.s
	s.Meter.Step(1)
	switch v.Kind {
	case resp.KindInt:
		return lua.Number(float64(v.Int))
	case resp.KindBulk:
		return s.CopyString(v.Str)
	case resp.KindSimple:
		return wrap(s, "ok", s.NewString(v.Str))
	case resp.KindError:
		t := s.NewTable(0, 2)
		s.SetField(t, "ignore_error_stats_update", lua.Bool(true))
		s.SetField(t, "err", s.NewString(v.Str))
		return t.Value()
	case resp.KindArray, resp.KindPush:
		return c.list(v.Elems)
	case resp.KindBulks:
		t := s.NewTable(int(v.Int), 0)
		for i, text := range v.Strings() {
			s.SetAt(t, i+1, s.CopyString(text))
		}
		return t.Value()
	}
	if c.resp3 {
		return c.toLua3(v)
	}
	switch v.Kind {
	case resp.KindMap, resp.KindSet, resp.KindPairs:
		return c.list(v.Elems)
	case resp.KindVersioned:
		return c.toLua(&v.Elems[0])
	case resp.KindKeyed:
		return c.pairs(v.Elems)
	case resp.KindDouble, resp.KindDecimal, resp.KindLongDouble:
		var digits [32]byte
		return s.StringFromBytes(v.AppendFloat(digits[:0]))
	case resp.KindBool:
		return lua.Int(int(v.Int))
	case resp.KindBigNumber, resp.KindVerbatim:
		return s.CopyString(v.Str)
	}
	return lua.Bool(false)
}

// pairs returns a list that has a list for each two values.
func (c *converter) pairs(kvs []resp.Value) lua.Value {
	t := c.s.NewTable(len(kvs)/2, 0)
	for i := 0; i < len(kvs); i += 2 {
		c.s.SetAt(t, i/2+1, c.list(kvs[i:i+2]))
	}
	return t.Value()
}

func (c *converter) toLua3(v *resp.Value) lua.Value {
	s := c.s
	switch v.Kind {
	case resp.KindMap, resp.KindKeyed:
		t := s.NewTable(0, len(v.Elems)/2)
		for i := 0; i < len(v.Elems); i += 2 {
			s.RawSet(t, c.toLua(&v.Elems[i]), c.toLua(&v.Elems[i+1]))
		}
		return wrap(s, "map", t.Value())
	case resp.KindSet:
		t := s.NewTable(0, len(v.Elems))
		for i := range v.Elems {
			s.RawSet(t, c.toLua(&v.Elems[i]), lua.Bool(true))
		}
		return wrap(s, "set", t.Value())
	case resp.KindVersioned:
		return c.toLua(&v.Elems[1])
	case resp.KindPairs:
		return c.pairs(v.Elems)
	case resp.KindDouble, resp.KindDecimal, resp.KindLongDouble:
		return wrap(s, "double", lua.Number(v.Float()))
	case resp.KindBool:
		return lua.Bool(v.Int != 0)
	case resp.KindBigNumber:
		return wrap(s, "big_number", s.CopyString(v.Str))
	case resp.KindVerbatim:
		t := s.NewTable(0, 2)
		s.SetField(t, "string", s.CopyString(v.Str))
		s.SetField(t, "format", lua.Literal("txt"))
		return wrap(s, "verbatim_string", t.Value())
	}
	return lua.Nil()
}

func (c *converter) list(elems []resp.Value) lua.Value {
	t := c.s.NewTable(len(elems), 0)
	for i := range elems {
		c.s.SetAt(t, i+1, c.toLua(&elems[i]))
	}
	return t.Value()
}

// wrap returns the table {name = v}.
func wrap(s *lua.State, name string, v lua.Value) lua.Value {
	t := s.NewTable(0, 1)
	s.SetField(t, name, v)
	return t.Value()
}

const (
	// maxReplyDepth is how deep the tables of a reply may be nested.
	maxReplyDepth = 100
	replySize     = int(unsafe.Sizeof(resp.Value{}))
)

const errReplyDepth resp.Error = "ERR reached lua stack limit"

// toReply makes the reply of what a script returns. A string or table counts each time that it occurs, as it does in the encoded reply.
func (c *converter) toReply(v lua.Value, depth int) resp.Value {
	switch v.Kind() {
	case lua.KindString:
		text, _ := c.replyText(v)
		return resp.BulkString(text)
	case lua.KindNumber:
		f, _ := v.Number()
		return resp.Int(lua.Truncate(f))
	case lua.KindBool:
		switch {
		case c.resp3:
			return resp.Bool(v.Truthy())
		case v.Truthy():
			return resp.Int(1)
		}
	case lua.KindTable:
		if depth >= maxReplyDepth {
			return errReplyDepth.Value()
		}
		return c.tableReply(v.Table(), depth+1)
	}
	return resp.Nil()
}

// replyText returns v if it is a string, and charges it as a part of the reply.
func (c *converter) replyText(v lua.Value) (string, bool) {
	text, ok := v.Str()
	c.s.Meter.Charge(len(text))
	return text, ok
}

func (c *converter) tableReply(t *lua.Table, depth int) resp.Value {
	if text, ok := c.replyText(t.Field("err")); ok {
		return resp.Err(resp.Error(cText(text)))
	}
	if text, ok := c.replyText(t.Field("ok")); ok {
		return resp.Simple(cText(text))
	}
	if f, ok := t.Field("double").Number(); ok {
		return resp.Double(f)
	}
	if m := t.Field("map").Table(); m != nil {
		return resp.Map(c.entries(m, depth, true)...)
	}
	if m := t.Field("set").Table(); m != nil {
		return resp.Set(c.entries(m, depth, false)...)
	}
	if text, ok := c.replyText(t.Field("big_number")); ok {
		return resp.BigNumber(strings.ReplaceAll(strings.ReplaceAll(text, "\r", " "), "\n", " "))
	}
	if m := t.Field("verbatim_string").Table(); m != nil && m.Field("format").Kind() == lua.KindString {
		if text, ok := c.replyText(m.Field("string")); ok {
			return resp.Verbatim(text)
		}
	}
	values := t.Sequence()
	if hole := slices.IndexFunc(values, lua.Value.IsNil); hole >= 0 {
		values = values[:hole]
	}
	c.s.Meter.Charge(len(values) * replySize)
	elems := make([]resp.Value, len(values))
	for i, v := range values {
		elems[i] = c.toReply(v, depth)
	}
	return resp.Array(elems...)
}

// entries converts the keys of t, with or without their values.
func (c *converter) entries(t *lua.Table, depth int, withValues bool) []resp.Value {
	n := 0
	c.s.Each(t, func(_, _ lua.Value) bool {
		n++
		return true
	})
	if withValues {
		n *= 2
	}
	c.s.Meter.Charge(n * replySize)
	elems := make([]resp.Value, 0, n)
	c.s.Each(t, func(key, v lua.Value) bool {
		if elems = append(elems, c.toReply(key, depth)); withValues {
			elems = append(elems, c.toReply(v, depth))
		}
		return true
	})
	return elems
}

// cText cuts a text at its first zero byte, as Redis does with statuses and errors.
func cText(s string) string {
	text, _, _ := strings.Cut(s, "\x00")
	return text
}

// isText reports whether v is a string or a number, which Lua converts to a string where it needs one.
func isText(v lua.Value) bool { return v.Kind() == lua.KindString || v.Kind() == lua.KindNumber }

// bytesOf returns the bytes of a string without a copy. Nothing may change them.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
