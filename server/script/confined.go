package script

import (
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/lua/syntax"
)

// A script that may touch an undeclared key can end up in any slot, so the later commands of a pipeline have to wait for it. Most short
// scripts plainly cannot. This file recognises them by their source, and says no when in doubt.

// Confined implements command.Code. The source is examined once, on demand.
func (s *Script) Confined() bool {
	s.examined.Do(func() {
		_, text, _ := scriptHeader(s.Source) // it has been compiled
		s.confined = confined(text)
	})
	return s.confined
}

// confined reports whether each key in each redis.call of a program is KEYS[...], or a variable that is set to that once.
func confined(source string) bool {
	if len(source) >= largeSource {
		return false
	}
	tree, err := syntax.Parse(source, func(int) {})
	if err != nil {
		return false
	}
	c := confinement{keys: make(map[*syntax.Variable]bool), calls: make(map[*syntax.Variable]bool)}
	return c.block(tree.Body)
}

// confinement walks a program. Its methods return false where the program may touch an undeclared key, or change KEYS.
type confinement struct {
	keys  map[*syntax.Variable]bool // variables that always hold an element of KEYS
	calls map[*syntax.Variable]bool // variables that always hold redis.call or redis.pcall
}

func (c *confinement) block(body []syntax.Statement) bool {
	for _, s := range body {
		if !c.statement(s) {
			return false
		}
	}
	return true
}

func (c *confinement) statement(s syntax.Statement) bool {
	switch s := s.(type) {
	case *syntax.Declare:
		return c.declare(s)
	case *syntax.DeclareFunction:
		return c.block(s.Function.Body)
	case *syntax.Assign:
		for _, t := range s.Targets {
			if isDeclaredKey(t) {
				return false
			}
		}
		return c.all(s.Targets...) && c.all(s.Values...)
	case *syntax.Call:
		return c.call(s)
	case *syntax.Do:
		return c.block(s.Body)
	case *syntax.While:
		return c.all(s.Condition) && c.block(s.Body)
	case *syntax.Repeat:
		return c.block(s.Body) && c.all(s.Until)
	case *syntax.If:
		for _, b := range s.Branches {
			if !c.all(b.Condition) || !c.block(b.Body) {
				return false
			}
		}
		return c.block(s.Else)
	case *syntax.NumericFor:
		return c.all(s.Start, s.Limit, s.Step) && c.block(s.Body)
	case *syntax.GenericFor:
		return c.all(s.Values...) && c.block(s.Body)
	case *syntax.Return:
		return c.all(s.Values...)
	case *syntax.Break:
		return true
	}
	return false
}

func (c *confinement) declare(s *syntax.Declare) bool {
	for i, e := range s.Values {
		if i < len(s.Variables) && !s.Variables[i].Assigned {
			v := s.Variables[i]
			if c.keys[v], c.calls[v] = c.isKey(e), c.isCall(e); c.calls[v] {
				continue
			}
		}
		if !c.expression(e) {
			return false
		}
	}
	return true
}

func (c *confinement) all(list ...syntax.Expression) bool {
	for _, e := range list {
		if !c.expression(e) {
			return false
		}
	}
	return true
}

func (c *confinement) expression(e syntax.Expression) bool {
	switch e := e.(type) {
	case nil, *syntax.Keyword, *syntax.Number, *syntax.String, *syntax.Varargs:
		return true
	case *syntax.Local:
		return !c.calls[e.Variable]
	case *syntax.Global:
		switch e.Name {
		case "redis", "KEYS", "_G", "load", "loadstring": // a use that the other cases do not know
			return false
		}
		return true
	case *syntax.Index:
		if _, ok := redisField(e); ok {
			return !c.isCall(e)
		}
		return (isGlobal(e.Table, "KEYS") || c.expression(e.Table)) && c.expression(e.Key)
	case *syntax.Call:
		return c.call(e)
	case *syntax.First:
		return c.expression(e.Of)
	case *syntax.Unary:
		return isGlobal(e.Operand, "KEYS") || c.expression(e.Operand)
	case *syntax.Binary:
		return c.all(e.Left, e.Right)
	case *syntax.Table:
		for _, f := range e.Fields {
			if !c.all(f.Key, f.Value) {
				return false
			}
		}
		return true
	case *syntax.Function:
		return c.block(e.Body)
	}
	return false
}

func (c *confinement) call(e *syntax.Call) bool {
	if e.Method == nil && c.isCall(e.Target) {
		return c.command(e.Args) && c.all(e.Args...)
	}
	return c.expression(e.Target) && c.all(e.Args...)
}

// command reports whether the arguments of a redis.call spell a command on declared keys of the script's database.
func (c *confinement) command(args []syntax.Expression) bool {
	if len(args) == 0 {
		return false
	}
	name, ok := args[0].(*syntax.String)
	if !ok {
		return false
	}
	cmd := resp.Lookup(strings.ToLower(name.Value))
	if cmd == nil || len(cmd.Subcommands) > 0 || cmd.Is(resp.MovableKeys) {
		return false
	}
	switch cmd.Name {
	case "select", "move", "copy", "keys", "scan", "dbsize", "randomkey", "flushdb", "flushall":
		return false
	case "spublish": // it may have to wait for its count, since a key of a one-slot database is not in its channel's slot
		return false
	}
	if cmd.FirstKey == 0 {
		return len(cmd.KeySpecs) == 0
	}
	last := cmd.LastKey
	if last < 0 {
		if last += len(args); syntax.IsMultiple(args[len(args)-1]) {
			return false
		}
	}
	for i := cmd.FirstKey; i <= last; i += max(cmd.Step, 1) {
		if i >= len(args) || !c.isKey(args[i]) {
			return false
		}
	}
	return true
}

func (c *confinement) isKey(e syntax.Expression) bool {
	local, ok := e.(*syntax.Local)
	return ok && c.keys[local.Variable] || isDeclaredKey(e)
}

func (c *confinement) isCall(e syntax.Expression) bool {
	if local, ok := e.(*syntax.Local); ok {
		return c.calls[local.Variable]
	}
	name, _ := redisField(e)
	return name == "call" || name == "pcall"
}

// isDeclaredKey reports whether e is KEYS[...].
func isDeclaredKey(e syntax.Expression) bool {
	index, ok := e.(*syntax.Index)
	return ok && isGlobal(index.Table, "KEYS")
}

// redisField returns name if e is redis.name.
func redisField(e syntax.Expression) (name string, ok bool) {
	if index, ok := e.(*syntax.Index); ok && isGlobal(index.Table, "redis") {
		if key, ok := index.Key.(*syntax.String); ok {
			return key.Value, true
		}
	}
	return "", false
}

func isGlobal(e syntax.Expression, name string) bool {
	g, ok := e.(*syntax.Global)
	return ok && g.Name == name
}
