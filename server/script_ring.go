package server

import (
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/script"
)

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
