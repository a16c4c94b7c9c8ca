package script

import (
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// newTestEngine returns an engine whose default clock advances by a microsecond at each reading, so a slow machine ends no script.
func newTestEngine(o Options) *Engine {
	if o.Now == nil {
		var now atomic.Int64
		o.Now = func() int64 { return now.Add(int64(time.Microsecond)) }
	}
	return NewEngine(o)
}

// runner returns a function that runs a script command which touches no keys.
func runner(e *Engine) func(words ...string) resp.Value {
	table := corecmd.NewTable(command.DefaultLimits())
	e.Extend(table)
	return func(words ...string) resp.Value {
		args := make([][]byte, len(words))
		for i, word := range words {
			args[i] = bytesOf(word)
		}
		op, reply := table[words[0]].Parse(args, 0)
		if op == nil {
			return reply
		}
		return op.Eval(&object.Input{}, &object.View{}, &object.Mutation{})
	}
}

// oneMachine makes every run of e use the same machine, and keeps that machine alive.
func oneMachine(e *Engine) *Engine {
	vm := newMachine(e)
	e.machines.New = func() any { return vm }
	return e
}

func TestMachineKeepsNoState(t *testing.T) {
	e := oneMachine(newTestEngine(Options{}))
	e.SetLimits(Limits{Time: time.Minute, Memory: 1 << 20})
	mustLoad(t, e.Libraries(), library("f", "local n = 0 redis.register_function('count', function() n = n + 1 return n end)"))
	do := runner(e)
	const look = `local names = '' for name in pairs(_G) do names = names..name end
		return {names, tostring({}), cjson.encode(1/3), math.random(1e9), true, #KEYS, #ARGV, collectgarbage('count')}`
	first := do("eval", look, "0")
	if first.Kind != resp.KindArray {
		t.Fatal(first)
	}
	const change = "cjson.encode_number_precision(2) redis.setresp(3) math.randomseed(7) KEYS[1], ARGV[1] = {}, {} "
	for _, end := range []string{"", "error('x')", "local s = ('x'):rep(2^21)", "coroutine.wrap(function() pcall(string.rep, 'x', 2^21) end)()"} {
		do("eval", change+end, "0")
		if got := do("fcall", "count", "0"); got.Int != 1 {
			t.Errorf("after %q: the function returns %v", end, got)
		}
		if got := do("eval", look, "0"); string(got.AppendTo(nil, 3)) != string(first.AppendTo(nil, 3)) {
			t.Errorf("after %q: %v, want %v", end, got, first)
		}
	}
}

func TestMachineKeepsNoMemory(t *testing.T) {
	e := oneMachine(newTestEngine(Options{}))
	mustLoad(t, e.Libraries(), library("f", "local s = ('x'):rep(4e6) redis.register_function('big', function() return #s end)"))
	do, big := runner(e), strings.Repeat("x", 4<<20)
	before := liveHeap()
	for _, words := range [][]string{
		{"eval", "return #cjson.encode(ARGV) + #cmsgpack.pack(ARGV) + #ARGV[1]:gsub('y', 'z')", "0", big},
		{"eval", "error(ARGV[1])", "0", big},
		{"eval", "local function f(s) return 1 + f(s) end f(ARGV[1])", "0", big},
		{"fcall", "big", "0", big},
	} {
		do(words...)
		if kept := liveHeap() - before; kept > 256<<10 {
			t.Errorf("%s: %d bytes stay", words[1], kept)
		}
	}
	runtime.KeepAlive(big)
	runtime.KeepAlive(do)
}

// The clock advances only when it is read, so a script ends only if the function in its loop reads it.
func TestSlowFunctionsReadTheClock(t *testing.T) {
	now := int64(0)
	e := newTestEngine(Options{Now: func() int64 { now += int64(time.Second); return now }})
	do := runner(e)
	for _, call := range []string{"redis.call('ping')", "redis.pcall('ping')", "redis.log(0, 'x')", "redis.sha1hex(s)"} {
		reply := do("eval", "local s = ('x'):rep(50000) for i = 1, 10 do pcall(function() "+call+" end) end", "0")
		if !strings.HasPrefix(reply.Str, "ERR the script ran longer than 5s") {
			t.Errorf("%s: %v", call, reply)
		}
	}
}

func TestKillEndsAScriptAtItsNextCommand(t *testing.T) {
	var e *Engine
	logged := 0
	e = newTestEngine(Options{Log: func(int, string) { logged++ }})
	e.SetServices(command.Services{Subscribers: func(bool, []byte) int {
		e.Kill()
		return 0
	}})
	reply := runner(e)("eval", "redis.call('publish', 'c', 'm') pcall(redis.call, 'ping') redis.log(0, 'x')", "0")
	if reply.Str != string(command.ErrKilled) || logged > 0 {
		t.Errorf("%v after %d lines of log", reply, logged)
	}
}

func BenchmarkRun(b *testing.B) {
	const body = "redis.call('echo', 12) return {ARGV[1], ARGV[2]}"
	e := NewEngine(Options{})
	s, _ := e.Load(body)
	if _, err := e.Libraries().Load(library("l", "redis.register_function('f', function(KEYS, ARGV) "+body+" end)"), false); err != nil {
		b.Fatal(err)
	}
	do := runner(e)
	for _, words := range [][]string{{"eval", body}, {"evalsha", s.Hash}, {"fcall", "f"}} {
		words = append(words, "0", "first", "second", "third")
		b.Run(words[0], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				do(words...)
			}
		})
	}
}
