package server

import (
	"errors"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/script"
)

const errNotBusy resp.Error = "NOTBUSY No scripts in execution right now."

func scriptRows() []row {
	return []row{
		{name: "script|debug", run: scriptDebug},
		{name: "script|exists", run: scriptExists},
		{name: "script|flush", run: scriptFlush, changesScripts: true},
		{name: "script|help", run: helpCommand},
		{name: "script|kill", run: scriptKill},
		{name: "script|load", run: scriptLoad, changesScripts: true},
		{name: "script|show", run: scriptShow},

		{name: "function|delete", run: functionDelete, changesScripts: true},
		{name: "function|dump", run: functionDump},
		{name: "function|flush", run: functionFlush, changesScripts: true},
		{name: "function|help", run: helpCommand},
		{name: "function|kill", run: scriptKill},
		{name: "function|list", run: functionList},
		{name: "function|load", run: functionLoad, changesScripts: true},
		{name: "function|restore", run: functionRestore, changesScripts: true},
		{name: "function|stats", run: functionStats},
	}
}

func scriptDebug(_ *session, c *resp.Command, args [][]byte) resp.Value {
	switch {
	case resp.EqualFold(args[2], "no"):
		return resp.OK()
	case resp.EqualFold(args[2], "yes"), resp.EqualFold(args[2], "sync"):
		return resp.NotSupported(c.Name, "there is no debugger; use redis.log, or watch the script's commands with MONITOR").Value()
	}
	return resp.Errf("ERR Use SCRIPT DEBUG YES/SYNC/NO")
}

// scriptLoad keeps a script on all nodes.
func scriptLoad(s *session, _ *resp.Command, args [][]byte) resp.Value {
	loaded, bad := s.srv.opt.Scripts.Load(string(args[2]))
	if bad != "" {
		return bad.Value()
	}
	s.srv.askScripts(ask.ScriptLoad, args[2])
	return resp.BulkString(loaded.Hash)
}

func scriptExists(s *session, _ *resp.Command, args [][]byte) resp.Value {
	known := make([]resp.Value, 0, len(args)-2)
	for _, hash := range args[2:] {
		n := int64(0)
		if s.srv.opt.Scripts.Find(string(hash)) != nil {
			n = 1
		}
		known = append(known, resp.Int(n))
	}
	return resp.Array(known...)
}

// scriptShow is SCRIPT SHOW of Valkey: https://valkey.io/commands/script-show
func scriptShow(s *session, _ *resp.Command, args [][]byte) resp.Value {
	hash := resp.Lower(args[2])
	source, found := s.srv.opt.Scripts.Source(hash)
	if !found {
		source, found = s.srv.fetchScript(hash)
	}
	if !found {
		return resp.Errf("NOSCRIPT No matching script.")
	}
	return resp.BulkString(source)
}

func scriptFlush(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if !flushOptionsOK(args[2:]) {
		return resp.Errf("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	s.srv.opt.Scripts.Flush()
	s.srv.askScripts(ask.ScriptFlush, nil)
	return resp.OK()
}

func scriptKill(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	killed := s.srv.opt.Scripts.Kill()
	if len(s.srv.askScripts(ask.ScriptKill, nil)) > 0 || killed {
		return resp.OK()
	}
	return errNotBusy.Value()
}

// libraries returns the libraries that the client changes.
func (s *session) libraries() *script.Libraries {
	libraries := s.srv.opt.Scripts.Libraries()
	if s.mode == clusterMode {
		return libraries.Repeatable()
	}
	return libraries
}

func functionLoad(s *session, _ *resp.Command, args [][]byte) resp.Value {
	replace := false
	for _, option := range args[2 : len(args)-1] {
		if !resp.EqualFold(option, "replace") {
			return resp.Errf("ERR Unknown option given: %s", option)
		}
		replace = true
	}
	name, err := s.libraries().Load(string(args[len(args)-1]), replace)
	return s.catalogReply(resp.BulkString(name), err)
}

const errCatalogFull resp.Error = "ERR the function libraries would take more than 64 MB"

// catalogReply returns the reply to a change of the catalog: done, or the error.
func (s *session) catalogReply(done resp.Value, err error) resp.Value {
	var short *catalog.QuorumError
	switch {
	case err == nil:
		return done
	case errors.Is(err, catalog.ErrFull):
		return errCatalogFull.Value()
	case !errors.As(err, &short):
		return s.nodeError(err)
	}
	acks := resp.Acks{Got: short.Have, Need: short.Need, Of: short.Of}
	if short.Stored {
		return resp.Timeout(acks).Value()
	}
	return resp.Unavailable(acks).Value()
}

func functionDelete(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.catalogReply(resp.OK(), s.libraries().Delete(string(args[2])))
}

func functionFlush(s *session, _ *resp.Command, args [][]byte) resp.Value {
	switch {
	case len(args) > 3:
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	case !flushOptionsOK(args[2:]):
		return resp.Errf("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	return s.catalogReply(resp.OK(), s.libraries().Flush())
}

// freshLibraries returns the libraries with the changes of all reachable nodes.
func (s *Server) freshLibraries() *script.Libraries {
	libraries := s.opt.Scripts.Libraries()
	libraries.Refresh()
	return libraries
}

func functionDump(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Bulk(s.srv.freshLibraries().Dump())
}

func functionRestore(s *session, _ *resp.Command, args [][]byte) resp.Value {
	policy := script.RestoreAppend
	if len(args) > 4 {
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	}
	if len(args) == 4 {
		switch strings.ToLower(string(args[3])) {
		case "append":
		case "replace":
			policy = script.RestoreReplace
		case "flush":
			policy = script.RestoreFlush
		default:
			return resp.Errf("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
		}
	}
	return s.catalogReply(resp.OK(), s.libraries().Restore(args[2], policy))
}

func countFunctions(libraries []*script.Library) (n int64) {
	for _, lib := range libraries {
		n += int64(len(lib.Functions))
	}
	return n
}

func functionStats(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	libs := s.srv.freshLibraries().All()
	running := resp.Nil()
	if name, command, took, ok := s.srv.opt.Scripts.Running(); ok {
		running = resp.Map(resp.BulkString("name"), resp.BulkString(name), resp.BulkString("command"), resp.Array(resp.BulkStrings(command)...),
			resp.BulkString("duration_ms"), resp.Int(took.Milliseconds()))
	}
	return resp.Map(resp.BulkString("running_script"), running, resp.BulkString("engines"), resp.Map(resp.BulkString("LUA"), resp.Map(
		resp.BulkString("libraries_count"), resp.Int(int64(len(libs))), resp.BulkString("functions_count"), resp.Int(countFunctions(libs)))))
}

func functionList(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var pattern []byte
	withCode := false
	for rest := args[2:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case !withCode && resp.EqualFold(rest[0], "withcode"):
			withCode = true
		case pattern == nil && resp.EqualFold(rest[0], "libraryname"):
			if len(rest) == 1 {
				return resp.Errf("ERR library name argument was not given")
			}
			pattern, rest = rest[1], rest[1:]
		default:
			return resp.Errf("ERR Unknown argument %s", rest[0])
		}
	}
	list := []resp.Value{}
	for _, lib := range s.srv.freshLibraries().All() {
		if pattern == nil || resp.Match(pattern, []byte(lib.Name), false) {
			list = append(list, describeLibrary(lib, withCode))
		}
	}
	return resp.Array(list...)
}

func describeLibrary(lib *script.Library, withCode bool) resp.Value {
	functions := make([]resp.Value, len(lib.Functions))
	for i := range functions {
		f := &lib.Functions[i]
		description := resp.Nil()
		if f.Described {
			description = resp.BulkString(f.Description)
		}
		functions[i] = resp.Map(resp.BulkString("name"), resp.BulkString(f.Name), resp.BulkString("description"), description,
			resp.BulkString("flags"), resp.SimpleSet(f.Flags))
	}
	fields := []resp.Value{resp.BulkString("library_name"), resp.BulkString(lib.Name), resp.BulkString("engine"), resp.BulkString("LUA"),
		resp.BulkString("functions"), resp.Array(functions...)}
	if withCode {
		fields = append(fields, resp.BulkString("library_code"), resp.BulkString(lib.Source))
	}
	return resp.Map(fields...)
}

// ScriptHandlers returns the handlers of the questions that other nodes ask about scripts.
func ScriptHandlers(e *script.Engine) ask.Handlers {
	return ask.Handlers{
		ask.ScriptLoad: func(_ object.NodeID, source []byte) ([]byte, error) {
			_, _ = e.Load(string(source)) // the asking node has loaded it, and reports errors
			return nil, nil
		},
		ask.ScriptSource: func(_ object.NodeID, hash []byte) ([]byte, error) {
			source, _ := e.Source(string(hash))
			return []byte(source), nil
		},
		ask.ScriptFlush: func(object.NodeID, []byte) ([]byte, error) {
			e.Flush()
			return nil, nil
		},
		ask.ScriptKill: func(object.NodeID, []byte) ([]byte, error) {
			if e.Kill() {
				return []byte{1}, nil
			}
			return nil, nil
		},
	}
}

// askScripts sends a message about scripts to all other nodes, and returns the answers that are not empty.
func (s *Server) askScripts(q ask.Question, body []byte) (answers [][]byte) {
	if s.topology().Standalone() {
		return nil
	}
	for _, a := range s.node.AskAll(q, body) {
		if len(a) > 0 {
			answers = append(answers, a)
		}
	}
	return answers
}

// fetchScript asks the other servers for a script.
func (s *Server) fetchScript(hash string) (string, bool) {
	for _, source := range s.askScripts(ask.ScriptSource, []byte(hash)) {
		if script.HashOf(string(source)) == hash {
			return string(source), true
		}
	}
	return "", false
}
