package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/executor"
)

// KeyspaceRule sets the consistency levels of keys that begin with Prefix. It applies if neither the operation nor its connection
// nor the user sets a level.
type KeyspaceRule struct {
	Prefix string
	Levels consistency.Levels
	// Conflict is "lww", "siblings" or empty. CONSISTENCY only shows it: cluster.Options.KeepsSiblings decides.
	Conflict string
}

// SetLevels replaces Options.Levels and Options.Keyspaces. Each connection uses them from its next batch of commands on.
func (s *Server) SetLevels(defaults consistency.Levels, rules []KeyspaceRule) {
	s.policy.Store(&executor.Policy{
		Defaults: defaults.Or(defaultLevels()),
		Rules:    object.NewPrefixTable(rules, func(r KeyspaceRule) (string, executor.Rule) { return r.Prefix, executor.Rule(r) }),
	})
}

// defaultLevels returns the levels of a server without settings.
func defaultLevels() consistency.Levels {
	quorum := quorum.Choice{Level: quorum.Quorum}
	return consistency.Levels{Read: quorum, Write: quorum}
}

// consistencyCommand is CONSISTENCY. Without arguments it shows the levels and where they come from. Otherwise it sets one level
// for both kinds, or those given with READ and WRITE. CONSISTENCY ORDER sets the order of pipelines.
func consistencyCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if len(args) == 1 {
		l := &s.exec.Levels
		var f resp.Fields
		f.Text("read", l.Current().Read.String())
		f.Text("write", l.Current().Write.String())
		f.Text("read_from", levelOrigin(l.Own().Read, l.User().Read))
		f.Text("write_from", levelOrigin(l.Own().Write, l.User().Write))
		f.Text("user", s.login.Name())
		f.Add("keyspaces", rulesReply(l.Policy().Rules))
		return resp.Map(f...)
	}
	if len(args) == 3 && resp.EqualFold(args[1], "order") {
		return setOrder(&s.exec, args[2])
	}
	own, bad := s.exec.Levels.Own().Parse(args[1:])
	if bad != "" {
		return bad.Value()
	}
	s.exec.Levels.SetOwn(own)
	return resp.OK()
}

// setOrder overrides the setting pipeline-order for a connection.
func setOrder(x *executor.Executor, name []byte) resp.Value {
	mode := order.Mode(resp.Lower(name))
	switch mode {
	case order.Normal, order.Strict, order.Off:
	case "default":
		mode = ""
	default:
		return resp.Error("ERR the order must be NORMAL, STRICT, OFF or DEFAULT").Value()
	}
	x.Settle() // earlier commands keep the former order
	x.Order = mode
	return resp.OK()
}

// rulesReply shows the rules, shortest prefixes first.
func rulesReply(r object.PrefixTable[executor.Rule]) resp.Value {
	all := make([]resp.Value, 0, len(r))
	for _, found := range slices.Backward(r) {
		rule := found.Value
		var f resp.Fields
		f.Text("prefix", rule.Prefix)
		if read := rule.Levels.Read; read.Level != 0 {
			f.Text("read", read.String())
		}
		if write := rule.Levels.Write; write.Level != 0 {
			f.Text("write", write.String())
		}
		if rule.Conflict != "" {
			f.Text("conflict", rule.Conflict)
		}
		all = append(all, resp.Map(f...))
	}
	return resp.Array(all...)
}

// levelOrigin returns where a level comes from. For "default" a rule may apply to some keys.
func levelOrigin(own, user quorum.Choice) string {
	switch {
	case own.Level != 0:
		return "connection"
	case user.Level != 0:
		return "user"
	}
	return "default"
}

// runAt is AT. It runs the command in its arguments at the given level, as if the client had sent that command alone.
func (s *session) runAt(at *entry, args [][]byte) {
	inner := args[2:]
	level, bad := consistency.ParseLevel(args[1])
	if bad != "" {
		s.reject(at, args, bad)
		return
	}
	e, bad := s.resolve(inner)
	switch {
	case bad != "":
		s.reject(e, inner, bad)
		return
	case !e.takesLevel():
		s.reject(at, args, resp.Error("ERR AT takes a command that reads or writes keys, not '"+e.cmd.Name+"'"))
		return
	}
	before := s.exec.Levels
	s.exec.Levels.Force(level)
	s.execute(e, inner)
	s.exec.Levels = before
}

// takesLevel reports whether a level matters to the command: it is an operation on keys, or it lists, counts or empties databases.
func (e *entry) takesLevel() bool {
	return e.onKeys[clusterMode].Parse != nil || e.levels
}
