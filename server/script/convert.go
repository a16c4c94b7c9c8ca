package script

import (
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/script/lua"
)

// toLua makes a Lua value of a command's reply, as a client of the protocol version that redis.setresp has chosen sees it.
func (vm *machine) toLua(v *resp.Value) lua.LValue {
	L := vm.L
	L.G.Meter.Step(1)
	switch v.Kind {
	case resp.KindInt:
		return lua.LNumber(v.Int)
	case resp.KindBulk:
		return vm.text(v.Str)
	case resp.KindSimple:
		return vm.field("ok", vm.text(v.Str))
	case resp.KindError:
		return vm.errorTable(v.Str)
	case resp.KindArray, resp.KindPush:
		return vm.list(v.Elems)
	case resp.KindBulks:
		t := L.NewTable()
		for i, s := range v.Strings() {
			L.G.Meter.Step(1)
			t.RawSetInt(i+1, vm.text(s))
		}
		return t
	}
	if vm.resp3 {
		return vm.toLua3(v)
	}
	switch v.Kind {
	case resp.KindMap, resp.KindSet, resp.KindPairs:
		return vm.list(v.Elems)
	case resp.KindDouble:
		return lua.LString(resp.AppendDouble(nil, v.Float()))
	case resp.KindBool:
		return lua.LNumber(v.Int)
	case resp.KindBigNumber, resp.KindVerbatim:
		return vm.text(v.Str)
	}
	return lua.LFalse
}

func (vm *machine) toLua3(v *resp.Value) lua.LValue {
	switch v.Kind {
	case resp.KindMap:
		t := vm.L.NewTable()
		for i := 0; i < len(v.Elems); i += 2 {
			vm.L.RawSet(t, vm.toLua(&v.Elems[i]), vm.toLua(&v.Elems[i+1]))
		}
		return vm.field("map", t)
	case resp.KindSet:
		t := vm.L.NewTable()
		for i := range v.Elems {
			vm.L.RawSet(t, vm.toLua(&v.Elems[i]), lua.LTrue)
		}
		return vm.field("set", t)
	case resp.KindPairs:
		t := vm.L.NewTable()
		for i := 0; i < len(v.Elems); i += 2 {
			t.RawSetInt(i/2+1, vm.list(v.Elems[i:i+2]))
		}
		return t
	case resp.KindDouble:
		return vm.field("double", lua.LNumber(v.Float()))
	case resp.KindBool:
		return lua.LBool(v.Int != 0)
	case resp.KindBigNumber:
		return vm.field("big_number", vm.text(v.Str))
	case resp.KindVerbatim:
		t := vm.L.CreateTable(0, 2)
		t.RawSetString("string", vm.text(v.Str))
		t.RawSetString("format", lua.LString("txt"))
		return vm.field("verbatim_string", t)
	}
	return lua.LNil
}

func (vm *machine) text(s string) lua.LValue {
	vm.L.G.Meter.Add(len(s) + 16)
	return lua.LString(s)
}

// list makes a table of elements. It grows as that of Redis does: its size says what # is where there are holes.
func (vm *machine) list(elems []resp.Value) lua.LValue {
	t := vm.L.NewTable()
	for i := range elems {
		t.RawSetInt(i+1, vm.toLua(&elems[i]))
	}
	return t
}

func (vm *machine) field(name string, v lua.LValue) lua.LValue {
	t := vm.L.CreateTable(0, 1)
	t.RawSetString(name, v)
	return t
}

// errorTable is an error as scripts see it.
func (vm *machine) errorTable(text string) *lua.LTable {
	t := vm.L.NewTable()
	t.RawSetString("err", vm.text(text))
	t.RawSetString("ignore_error_stats_update", lua.LTrue)
	return t
}

// maxReplyDepth is how deep the tables of a reply may be nested.
const maxReplyDepth = 100

const errReplyDepth resp.Error = "ERR reached lua stack limit"

// toReply makes the reply of what a script returns.
func (vm *machine) toReply(v lua.LValue, depth int) resp.Value {
	vm.L.G.Meter.Step(1)
	if vm.replied += 64; vm.replied > int(vm.limits.Memory) { // one table may be in the reply many times
		vm.full()
	}
	switch v := v.(type) {
	case lua.LString:
		return resp.BulkString(string(v))
	case lua.LNumber:
		return resp.Int(lua.ToInt64(v))
	case lua.LBool:
		switch {
		case vm.resp3:
			return resp.Bool(bool(v))
		case bool(v):
			return resp.Int(1)
		}
	case *lua.LTable:
		if depth >= maxReplyDepth {
			return errReplyDepth.Value()
		}
		return vm.tableReply(v, depth+1)
	}
	return resp.Nil()
}

// cText returns what C takes a string for: it ends at a zero byte.
func cText(s string) string {
	text, _, _ := strings.Cut(s, "\x00")
	return text
}

// oneLine replaces line breaks, which would end the reply.
func oneLine(s string) string { return strings.NewReplacer("\r", " ", "\n", " ").Replace(s) }

func (vm *machine) tableReply(t *lua.LTable, depth int) resp.Value {
	if s, ok := t.RawGetString("err").(lua.LString); ok {
		return resp.Err(resp.Error(cText(string(s))))
	}
	if s, ok := t.RawGetString("ok").(lua.LString); ok {
		return resp.Simple(cText(string(s)))
	}
	if n, ok := t.RawGetString("double").(lua.LNumber); ok {
		return resp.Double(float64(n))
	}
	if m, ok := t.RawGetString("map").(*lua.LTable); ok {
		var kvs []resp.Value
		m.ForEach(func(k, v lua.LValue) { kvs = append(kvs, vm.toReply(k, depth), vm.toReply(v, depth)) })
		return resp.Map(kvs...)
	}
	if m, ok := t.RawGetString("set").(*lua.LTable); ok {
		var members []resp.Value
		m.ForEach(func(k, _ lua.LValue) { members = append(members, vm.toReply(k, depth)) })
		return resp.Set(members...)
	}
	if s, ok := t.RawGetString("big_number").(lua.LString); ok {
		return resp.Value{Kind: resp.KindBigNumber, Str: oneLine(string(s))}
	}
	if m, ok := t.RawGetString("verbatim_string").(*lua.LTable); ok {
		text, isText := m.RawGetString("string").(lua.LString)
		if _, hasFormat := m.RawGetString("format").(lua.LString); isText && hasFormat {
			return resp.Verbatim(string(text))
		}
	}
	var elems []resp.Value
	for i := 1; ; i++ {
		v := t.RawGetInt(i)
		if v == lua.LNil {
			return resp.Array(elems...)
		}
		elems = append(elems, vm.toReply(v, depth))
	}
}
