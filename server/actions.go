package server

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/actionlog"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/monitor"
	"github.com/rondokv/rondo/server/stats"
)

// This file decides which commands of clients are in the action log, and what their lines show.
//
// A mistyped command can have a password in any argument, and an error reply can quote that argument. So a line has details only if the
// server has accepted the arguments, and has only the code of an error.

// action is a command that has run.
type action struct {
	cmd   *resp.Command
	args  [][]byte
	db    uint8
	reply resp.Value
}

// detailsOf returns the function that describes an accepted command; nil if the action log leaves out the command.
func detailsOf(name string) func(action) string {
	switch name {
	case "flushdb":
		return func(a action) string { return "database " + strconv.Itoa(int(a.db)) }
	case "acl|setuser":
		return action.userRules
	case "acl|deluser", "config|set", "config|unset", "function|delete", "client|kill", "client|pause":
		return func(a action) string { return joinWords(monitor.Redact(a.cmd, a.args)[2:]) }
	case "function|load":
		return action.library
	case "function|restore":
		return func(a action) string { return joinWords(a.args[3:]) }
	case "flushall", "sync", "shutdown", "monitor", "client|unpause", "config|rewrite", "config|resetstat", "slowlog|reset",
		"function|flush", "function|kill", "script|flush", "script|kill":
		return func(action) string { return "" }
	}
	return nil
}

// userRules returns the user and the modifiers of ACL SETUSER, without passwords and hashes.
func (a action) userRules() string {
	words := slices.Clone(a.args[2:])
	for i, word := range words {
		for part := range bytes.FieldsFuncSeq(word, func(r rune) bool { return r <= ' ' || r == '(' }) {
			if bytes.ContainsAny(part[:1], "><#!") {
				words[i] = []byte(string(part[:1]) + monitor.Redacted)
				break
			}
		}
	}
	return joinWords(words)
}

// library returns the name of the library that FUNCTION LOAD has loaded.
func (a action) library() string {
	if a.reply.IsError() {
		return ""
	}
	return a.reply.Str
}

// joinWords copies no more of the arguments than a line can show.
func joinWords(words [][]byte) string {
	const mostBytes = 4 << 10
	var text []byte
	for _, word := range words {
		if len(text) >= mostBytes {
			break
		}
		text = append(text, word[:min(len(word), mostBytes)]...)
		text = append(text, ' ')
	}
	return strings.TrimSuffix(string(text), " ")
}

// withActionLog makes the handlers of rows write the action log.
func withActionLog(rows []row) []row {
	for i, r := range rows {
		if detailsOf(r.name) != nil && r.name != "sync" { // an export has no reply that shows its outcome, so it writes its own lines
			rows[i].run = logged(r.run)
		}
	}
	return rows
}

func logged(run handler) handler {
	return func(s *session, c *resp.Command, args [][]byte) resp.Value {
		wasEnabled := actionlog.Enabled(s.srv.log)
		e := s.actionEntry(c.Name, actionlog.OK) // the command may delete its own user
		reply := run(s, c, args)
		if wasEnabled || actionlog.Enabled(s.srv.log) {
			actionlog.WriteAlways(s.srv.log, action{c, args, s.db, reply}.complete(e))
		}
		return reply
	}
}

// complete adds the outcome and the details to an entry.
func (a action) complete(e actionlog.Entry) actionlog.Entry {
	if a.reply.IsError() {
		e.Outcome = actionlog.Failed
		e.Error = stats.ErrorCode(a.reply.Str)
	}
	partly := strings.HasPrefix(a.cmd.Name, "flush") && e.Error != "" && e.Error != "ERR" // the other partitions may be empty
	if partly || e.Error == "TIMEOUT" {
		e.Outcome = actionlog.Unknown
	}
	if e.Outcome != actionlog.Failed {
		e.Details = detailsOf(a.cmd.Name)(a)
	}
	return e
}

func (s *session) actionEntry(name string, outcome actionlog.Outcome) actionlog.Entry {
	return actionlog.Entry{User: s.login.Name(), Client: s.addr, Action: name, Outcome: outcome}
}

// logDeniedAction logs a command that the user's rights forbid, if it is an action.
func (s *session) logDeniedAction(c *resp.Command) {
	if detailsOf(c.Name) != nil {
		actionlog.Write(s.srv.log, s.actionEntry(c.Name, actionlog.Denied))
	}
}

// logFailedLogin names only a user who exists, because any other name may be a password in the wrong field.
func (s *session) logFailedLogin(user string) {
	e := actionlog.Entry{Client: s.addr, Action: actionlog.Login, Outcome: actionlog.Denied}
	if s.srv.users.Get(user) != nil {
		e.User = user
	}
	actionlog.Write(s.srv.log, e)
}

// logScriptFlushes logs the flushes of a script that is done, once for each of the two commands. r may be nil.
func (s *session) logScriptFlushes(r *command.Report, reply *resp.Value) {
	if r == nil {
		return
	}
	for _, c := range r.Commands {
		if c.Name != "flushdb" && c.Name != "flushall" {
			continue
		}
		e := s.actionEntry(c.Name, actionlog.OK)
		e.Details = "in a script"
		switch {
		case c.Calls == 0 && len(r.Denied) > 0:
			e.Outcome = actionlog.Denied
		case c.Calls == c.Failed:
			e.Outcome = actionlog.Failed
		case reply.IsError(): // some errors undo the writes of a script
			e.Outcome = actionlog.Unknown
		}
		actionlog.Write(s.srv.log, e)
	}
}

// logFlushes logs the flushes within the operation of a transaction. abort is the reply to EXEC unless the operation ran.
func (x *execution) logFlushes(ran bool, abort resp.Value) {
	if !ran && !abort.IsError() { // a watched key has changed
		return
	}
	for i, q := range x.queue {
		switch p := &x.tx.Plans[i]; {
		case p.Refused:
		case q.e.script && ran:
			x.s.logScriptFlushes(p.Report(), &p.Reply)
		case q.e.allKeys && q.e.write && x.isOperation(q.e):
			a := action{q.e.cmd, q.args, p.DB, p.Reply}
			if !ran {
				a.reply = abort
			}
			actionlog.Write(x.s.srv.log, a.complete(x.s.actionEntry(a.cmd.Name, actionlog.OK)))
		}
	}
}
