package script

import (
	"math"
	"strings"
	"unsafe"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/lua"
)

// Errors of redis.call, as Redis 7.0 words them.
const (
	errNoArguments resp.Error = "ERR Please specify at least one argument for this redis lib call"
	errArgument    resp.Error = "ERR Lua redis lib command arguments must be strings or integers"
)

// bridge carries arguments and replies between a script and the commands that it calls.
type bridge struct {
	converter
	caller     *command.Caller // nil while FUNCTION LOAD runs a library
	maxCommand int             // bytes of the arguments of one command

	// shared is how many bytes of pending writes are taken to be strings that the meter counts already: a pending write shares the bytes
	// of its argument. It is the size of KEYS and ARGV or of the largest command, so a script can store a value of nearly its whole limit.
	shared int
}

func (b *bridge) reset() { *b = bridge{converter: converter{s: b.s}} }

// arguments makes the tables KEYS and ARGV. The strings are one copy, because a published message outlives the client's request.
func (b *bridge) arguments(keys []object.KeyRef, args [][]byte) (k, a lua.Value) {
	s, size := b.s, 0
	for i := range keys {
		size += len(keys[i].Name)
	}
	for _, arg := range args {
		size += len(arg)
	}
	b.shared = size
	s.Meter.Charge(size)
	var all strings.Builder
	all.Grow(size)
	add := func(t *lua.Table, i int, arg []byte) {
		all.Write(arg)
		s.SetAt(t, i+1, lua.Literal(all.String()[all.Len()-len(arg):]))
	}
	keyTable, argTable := s.NewTable(len(keys), 0), s.NewTable(len(args), 0)
	for i := range keys {
		add(keyTable, i, keys[i].Name)
	}
	for i, arg := range args {
		add(argTable, i, arg)
	}
	return keyTable.Value(), argTable.Value()
}

// call is redis.call.
func (b *bridge) call(s *lua.State) int {
	result, failed := b.command()
	if failed {
		s.Raise(result)
	}
	return s.Return(result)
}

// pcall is redis.pcall.
func (b *bridge) pcall(s *lua.State) int {
	result, _ := b.command()
	return s.Return(result)
}

// command runs the command that the arguments of the running function spell.
func (b *bridge) command() (result lua.Value, failed bool) {
	args, bad := b.commandArgs()
	if bad != "" {
		return errorTable(b.s, bad), true
	}
	meter := &b.s.Meter
	meter.Poll()
	reply := b.caller.Call(args)
	meter.SetExternal(max(b.caller.Held()-b.shared, 0))
	return b.toLua(&reply), reply.IsError()
}

// maxDigits is the length of the longest number in a command: a sign, 17 digits and 7 zeros.
const maxDigits = 25

// commandArgs returns the arguments of the running function as those of a command. They share the bytes of Lua's strings.
func (b *bridge) commandArgs() ([][]byte, resp.Error) {
	values, meter := b.s.Stack(), &b.s.Meter
	if len(values) == 0 {
		return nil, errNoArguments
	}
	numbers, size := 0, 0
	for _, v := range values {
		if text, ok := v.Str(); ok {
			size += len(text)
		} else if v.Kind() == lua.KindNumber {
			numbers++
		} else {
			return nil, errArgument
		}
	}
	if size > b.maxCommand { // one string may be many arguments, and the command may copy each
		meter.Stop(lua.ErrMemory)
	}
	b.shared = max(b.shared, size)
	meter.StepBytes(size)
	meter.Charge(len(values)*int(unsafe.Sizeof([]byte{})) + numbers*maxDigits)
	args, digits := make([][]byte, len(values)), make([]byte, 0, numbers*maxDigits)
	for i, v := range values {
		if text, ok := v.Str(); ok {
			args[i] = bytesOf(text)
			continue
		}
		f, _ := v.Number()
		start := len(digits)
		digits = appendArgument(digits, f)
		args[i] = digits[start:len(digits):len(digits)]
	}
	return args, ""
}

// appendArgument appends a number as in a reply, except that Redis drops the sign of zero here, and keeps that of NaN.
func appendArgument(dst []byte, f float64) []byte {
	switch {
	case f == 0:
		return append(dst, '0')
	case math.IsNaN(f):
		return lua.AppendG(dst, f, 1)
	}
	return resp.AppendDouble(dst, f)
}

// aclCheck is redis.acl_check_cmd.
func (b *bridge) aclCheck(s *lua.State) int {
	args, bad := b.commandArgs()
	if bad != "" {
		fail(s, bad)
	}
	allowed, known := b.caller.Allowed(args)
	if !known {
		fail(s, "ERR Invalid command passed to redis.acl_check_cmd()")
	}
	return s.Return(lua.Bool(allowed))
}

// setResp is redis.setresp.
func (b *bridge) setResp(s *lua.State) int {
	if s.NArgs() != 1 {
		fail(s, "ERR redis.setresp() requires one argument.")
	}
	n, _ := s.ToNumber(s.Arg(1))
	if n != 2 && n != 3 {
		fail(s, "ERR RESP version must be 2 or 3.")
	}
	b.resp3 = n == 3
	return 0
}
