package script

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/script/lua"
)

// Errors of redis.call and its like, as Redis 7.0 words them.
const (
	errNoArguments resp.Error = "ERR Please specify at least one argument for this redis lib call"
	errArgument    resp.Error = "ERR Lua redis lib command arguments must be strings or integers"
)

// Version is the version of Redis that scripts are told.
const (
	Version    = "7.0.15"
	versionNum = 7<<16 | 0<<8 | 15
)

// openRedis makes the table redis.
func (vm *machine) openRedis() {
	vm.api = vm.L.Register("redis", []lua.Entry{
		{Name: "call", Fn: func(L *lua.LState) int { return vm.redisCall(L, true) }},
		{Name: "pcall", Fn: func(L *lua.LState) int { return vm.redisCall(L, false) }},
		{Name: "log", Fn: vm.redisLog}, {Name: "sha1hex", Fn: redisSHA1},
		{Name: "error_reply", Fn: vm.errorReply}, {Name: "status_reply", Fn: vm.statusReply},
		{Name: "setresp", Fn: vm.setResp}, {Name: "set_repl", Fn: vm.setRepl},
		{Name: "replicate_commands", Fn: func(L *lua.LState) int {
			L.Push(lua.LTrue)
			return 1
		}},
		{Name: "breakpoint", Fn: func(L *lua.LState) int {
			L.Push(lua.LFalse) // there is no debugger
			return 1
		}},
		{Name: "debug", Fn: func(*lua.LState) int { return 0 }},
		{Name: "acl_check_cmd", Fn: vm.aclCheck},
	})
	for _, c := range []struct {
		name string
		n    lua.LNumber
	}{
		{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
		{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}, {"REDIS_VERSION_NUM", versionNum},
	} {
		vm.api.RawSetString(c.name, c.n)
	}
	vm.api.RawSetString("REDIS_VERSION", lua.LString(Version))
}

// fail raises an error of the table redis: its text has no position.
func (vm *machine) fail(L *lua.LState, text resp.Error) {
	L.Error(vm.field("err", vm.text(string(text))), 0)
}

func (vm *machine) redisCall(L *lua.LState, raise bool) int {
	args, bad := commandArgs(L)
	v := bad.Value()
	if bad == "" {
		L.G.Meter.Step(20)
		v = vm.calls.Call(args)
	}
	if v.IsError() {
		t := vm.errorTable(v.Str)
		if bad != "" {
			t.RawSetString("ignore_error_stats_update", lua.LNil)
		}
		if raise {
			L.Error(t, 0)
		}
		L.Push(t)
		return 1
	}
	L.Push(vm.toLua(&v))
	return 1
}

// commandArgs returns the arguments of the running function as those of a command.
func commandArgs(L *lua.LState) ([][]byte, resp.Error) {
	n := L.GetTop()
	if n == 0 {
		return nil, errNoArguments
	}
	args := make([][]byte, n)
	for i := range args {
		switch v := L.Get(i + 1).(type) {
		case lua.LString:
			args[i] = unsafe.Slice(unsafe.StringData(string(v)), len(v)) // nobody changes arguments
		case lua.LNumber:
			if n, ok := v.Whole(); ok {
				args[i] = strconv.AppendInt(nil, n, 10)
			} else {
				args[i] = []byte(lua.FormatG(float64(v), 17))
			}
		default:
			return nil, errArgument
		}
	}
	return args, ""
}

func redisSHA1(L *lua.LState) int {
	if L.GetTop() != 1 {
		L.Error(lua.LString("wrong number of arguments"), 0)
	}
	s := lua.LVAsString(L.Get(1))
	L.G.Meter.Step(len(s) / 16)
	L.Push(lua.LString(HashOf(s)))
	return 1
}

// HashOf returns the name that a script has: its SHA-1.
func HashOf(source string) string {
	sum := sha1.Sum([]byte(source))
	return hex.EncodeToString(sum[:])
}

const errReplyArgument = "ERR wrong number or type of arguments"

func (vm *machine) statusReply(L *lua.LState) int {
	s, ok := L.Get(1).(lua.LString)
	if !ok || L.GetTop() != 1 {
		L.Push(vm.field("err", vm.text(errReplyArgument)))
		return 1
	}
	L.Push(vm.field("ok", s))
	return 1
}

// errorReply makes an error of a text, which begins with its code if it has several words.
func (vm *machine) errorReply(L *lua.LState) int {
	s, ok := L.Get(1).(lua.LString)
	if !ok || L.GetTop() != 1 {
		L.Push(vm.field("err", vm.text(errReplyArgument)))
		return 1
	}
	text := strings.TrimPrefix(string(s), "-")
	if !strings.Contains(text, " ") {
		text = "ERR " + text
	}
	L.Push(vm.field("err", vm.text(text)))
	return 1
}

func (vm *machine) redisLog(L *lua.LState) int {
	if L.GetTop() < 2 {
		vm.fail(L, "ERR redis.log() requires two arguments or more.")
	}
	n, ok := lua.ToNumber(L.Get(1))
	if !ok {
		vm.fail(L, "ERR First argument must be a number (log level).")
	}
	if !withinThree(n) {
		vm.fail(L, "ERR Invalid debug level.")
	}
	var words []string
	for i := 2; i <= L.GetTop(); i++ {
		if v := L.Get(i); lua.LVCanConvToString(v) {
			words = append(words, lua.LVAsString(v))
		}
	}
	if vm.engine.opt.Log != nil {
		vm.engine.opt.Log(int(n), strings.Join(words, " "))
	}
	return 0
}

// withinThree reports whether the whole part of a number is 0 to 3. It is false for NaN.
func withinThree(n lua.LNumber) bool { return n > -1 && n < 4 }

func (vm *machine) setResp(L *lua.LState) int {
	if L.GetTop() != 1 {
		vm.fail(L, "ERR redis.setresp() requires one argument.")
	}
	n, _ := lua.ToNumber(L.Get(1))
	if n != 2 && n != 3 {
		vm.fail(L, "ERR RESP version must be 2 or 3.")
	}
	vm.resp3 = n == 3
	return 0
}

// setRepl is accepted: all replicas get the rows that a script wrote.
func (vm *machine) setRepl(L *lua.LState) int {
	if L.GetTop() != 1 {
		vm.fail(L, "ERR redis.set_repl() requires two arguments.")
	}
	if n, _ := lua.ToNumber(L.Get(1)); !withinThree(n) {
		vm.fail(L, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

func (vm *machine) aclCheck(L *lua.LState) int {
	args, bad := commandArgs(L)
	if bad != "" {
		vm.fail(L, bad)
	}
	allowed, known := vm.calls.Allowed(args)
	if !known {
		vm.fail(L, "ERR Invalid command passed to redis.acl_check_cmd()")
	}
	L.Push(lua.LBool(allowed))
	return 1
}

func tooLong(limit time.Duration, setting string) func() resp.Error {
	return func() resp.Error {
		return resp.Error(fmt.Sprintf("ERR the script ran longer than %s and was ended, nothing was written; the setting %s allows more", limit, setting))
	}
}

func tooLarge(limit int64) resp.Error {
	return resp.Error(fmt.Sprintf("ERR the script took more than %d MB of memory and was ended, nothing was written; the setting script-max-memory allows more", limit>>20))
}

const errKilled resp.Error = "ERR Error running script: Script killed by user with SCRIPT KILL. Nothing was written"
