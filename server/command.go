package server

import (
	"slices"

	"github.com/rondokv/rondo/resp"
)

// COMMAND describes the commands that this server serves. Commands that are refused by name are left out, so that clients do not
// route by them.

func commandRows(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	var rows []resp.Value
	for _, c := range s.srv.table.listed {
		rows = append(rows, c.Row())
	}
	return resp.Array(rows...)
}

func commandCount(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(int64(len(s.srv.table.listed)))
}

func commandInfo(s *session, c *resp.Command, args [][]byte) resp.Value {
	names := args[2:]
	if len(names) == 0 {
		return commandRows(s, c, args)
	}
	out := make([]resp.Value, len(names))
	for i, name := range names {
		out[i] = resp.Nil()
		if c := s.srv.table.command(name); c != nil {
			out[i] = c.Row()
		}
	}
	return resp.Array(out...)
}

// commandDocs is COMMAND DOCS. Unknown names are left out, and a repeated name is answered repeatedly.
func commandDocs(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var docs resp.Fields
	if len(args) == 2 {
		for _, c := range s.srv.table.listed {
			docs.Add(c.Name, c.Doc())
		}
	}
	for _, name := range args[2:] {
		if c := s.srv.table.command(name); c != nil {
			docs.Add(c.Name, c.Doc())
		}
	}
	return resp.Map(docs...)
}

// commandFilter reads the options of COMMAND LIST, and returns which commands they select; nil if the syntax is wrong.
func commandFilter(args [][]byte) func(*resp.Command) bool {
	switch {
	case len(args) == 0:
		return func(*resp.Command) bool { return true }
	case len(args) != 3 || !resp.EqualFold(args[0], "filterby"):
	case resp.EqualFold(args[1], "module"):
		return func(c *resp.Command) bool { return inModule(c, string(args[2])) }
	case resp.EqualFold(args[1], "aclcat"):
		want := "@" + resp.Lower(args[2])
		return func(c *resp.Command) bool { return slices.Contains(c.Categories.Names(), want) }
	case resp.EqualFold(args[1], "pattern"):
		return func(c *resp.Command) bool { return resp.Match(args[2], []byte(c.Name), true) }
	}
	return nil
}

// commandList is COMMAND LIST: the names of commands and subcommands.
func commandList(s *session, _ *resp.Command, args [][]byte) resp.Value {
	keep := commandFilter(args[2:])
	if keep == nil {
		return resp.ErrSyntax.Value()
	}
	var names []resp.Value
	for _, c := range s.srv.table.listed {
		if keep(c) {
			names = append(names, resp.BulkString(c.Name))
		}
		for _, sub := range c.Subcommands {
			if keep(sub) {
				names = append(names, resp.BulkString(sub.Name))
			}
		}
	}
	return resp.Array(names...)
}

// commandGetKeys is COMMAND GETKEYS and GETKEYSANDFLAGS: the keys of the command in its arguments.
func commandGetKeys(s *session, asked *resp.Command, args [][]byte) resp.Value {
	withFlags := asked.Name == "command|getkeysandflags"
	args = args[2:]
	t := s.srv.table
	c := t.command(args[0])
	for c != nil && c.Name == "at" && len(args) > 2 {
		args = args[2:] // AT level command: the keys are those of the inner command
		c = t.command(args[0])
	}
	if c != nil && len(c.Subcommands) > 0 && len(args) > 1 {
		c = t.command([]byte(c.Name + "|" + string(args[1])))
	}
	if c == nil {
		return resp.ErrGetKeysCommand.Value()
	}
	refs, bad := c.KeyRefs(args)
	if bad != "" {
		return bad.Value()
	}
	keys := make([]resp.Value, len(refs))
	for i, r := range refs {
		keys[i] = resp.Bulk(args[r.Pos])
		if withFlags {
			keys[i] = resp.Array(keys[i], resp.SimpleSet(r.Flags.Names()))
		}
	}
	return resp.Array(keys...)
}
