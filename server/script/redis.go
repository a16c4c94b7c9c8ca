package script

import (
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/lua"
)

// ReportedVersion returns the version of Redis that scripts see.
func ReportedVersion() string { return "7.4.7" }

const versionNum = 7<<16 | 4<<8 | 7

// openRedis makes the table redis. log may be nil.
func openRedis(s *lua.State, b *bridge, log func(level int, text string)) {
	t := s.NewLibrary("redis", []lua.Func{
		{Name: "call", Fn: b.call},
		{Name: "pcall", Fn: b.pcall},
		{Name: "setresp", Fn: b.setResp},
		{Name: "acl_check_cmd", Fn: b.aclCheck},
		{Name: "log", Fn: func(s *lua.State) int { return b.writeLog(s, log) }},
		{Name: "sha1hex", Fn: sha1Hex},
		{Name: "error_reply", Fn: errorReply},
		{Name: "status_reply", Fn: statusReply},
		{Name: "set_repl", Fn: setRepl},
		{Name: "replicate_commands", Fn: func(s *lua.State) int { return s.Return(lua.Bool(true)) }},
		{Name: "breakpoint", Fn: func(s *lua.State) int { return s.Return(lua.Bool(false)) }}, // there is no debugger
		{Name: "debug", Fn: func(*lua.State) int { return 0 }},
	})
	for _, c := range []struct {
		name string
		n    int
	}{
		{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
		{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}, {"REDIS_VERSION_NUM", versionNum},
	} {
		s.SetField(t, c.name, lua.Int(c.n))
	}
	s.SetField(t, "REDIS_VERSION", lua.Literal(ReportedVersion()))
}

func errorTable(s *lua.State, text resp.Error) lua.Value {
	return wrap(s, "err", s.NewString(string(text)))
}

// fail raises an error of the table redis: its text has no position.
func fail(s *lua.State, text resp.Error) { s.Raise(errorTable(s, text)) }

// sha1Steps is the cost of a hash beside its bytes, of which sha1BytesPerStep take one step.
const sha1Steps, sha1BytesPerStep = 50, 2

func sha1Hex(s *lua.State) int {
	if s.NArgs() != 1 {
		fail(s, "ERR wrong number of arguments")
	}
	text, _ := s.ToString(s.Arg(1))
	s.Meter.Step(sha1Steps + len(text)/sha1BytesPerStep)
	return s.Return(s.NewString(HashOf(text)))
}

const errReplyArgument resp.Error = "ERR wrong number or type of arguments"

func statusReply(s *lua.State) int {
	if s.NArgs() != 1 || s.Arg(1).Kind() != lua.KindString {
		return s.Return(errorTable(s, errReplyArgument))
	}
	return s.Return(wrap(s, "ok", s.Arg(1)))
}

// errorReply makes an error of a text, which begins with its code if it has several words.
func errorReply(s *lua.State) int {
	text, ok := s.Arg(1).Str()
	if !ok || s.NArgs() != 1 {
		return s.Return(errorTable(s, errReplyArgument))
	}
	s.Meter.StepBytes(len(text))
	text = strings.TrimPrefix(text, "-")
	code, message, ok := strings.Cut(text, " ")
	if !ok {
		code, message = "ERR", text
	}
	message = strings.Trim(message, "\r\n")
	s.Meter.Charge(len(code) + 1 + len(message))
	return s.Return(wrap(s, "err", lua.Literal(code+" "+message)))
}

func (b *bridge) writeLog(s *lua.State, log func(level int, text string)) int {
	if s.NArgs() < 2 {
		fail(s, "ERR redis.log() requires two arguments or more.")
	}
	level, ok := s.ToNumber(s.Arg(1))
	if !ok {
		fail(s, "ERR First argument must be a number (log level).")
	}
	if !withinThree(level) {
		fail(s, "ERR Invalid debug level.")
	}
	line, separator := s.NewBuffer(), ""
	for i := 2; i <= s.NArgs(); i++ {
		if word, ok := s.ToString(s.Arg(i)); ok {
			line.Add(separator)
			line.Add(word)
			separator = " "
		}
	}
	if log != nil && (b.caller == nil || !b.caller.IsCopy()) {
		log(int(level), line.Value().String())
	}
	s.Meter.Poll()
	return 0
}

// withinThree reports whether the whole part of a number is 0 to 3. It is false for NaN.
func withinThree(n float64) bool { return n > -1 && n < 4 }

// setRepl is accepted: all replicas get the rows that a script wrote.
func setRepl(s *lua.State) int {
	if s.NArgs() != 1 {
		fail(s, "ERR redis.set_repl() requires two arguments.")
	}
	if n, _ := s.ToNumber(s.Arg(1)); !withinThree(n) {
		fail(s, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}
