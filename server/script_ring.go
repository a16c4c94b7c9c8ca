package server

import "github.com/rondokv/rondo/server/script"

// What the servers of a ring tell and ask each other about scripts: the first byte of a message. Values are permanent.
const (
	toldScript  = 1 // source
	askedScript = 2 // hash -> source, nothing for none
	toldFlush   = 3
	toldKill    = 4 // -> a byte if a script was ended
	// These two are used only with nodes that have no catalog: see SyncOldLibraries.
	toldLibrarySet  = 5 // as script.Libraries.ExportSet
	askedLibrarySet = 6 // -> the same
)

// AnswerScripts returns the function that answers the messages of other servers about scripts.
func AnswerScripts(e *script.Engine) func(message []byte) ([]byte, error) {
	return func(message []byte) ([]byte, error) {
		if len(message) == 0 {
			return nil, nil
		}
		switch rest := message[1:]; message[0] {
		case toldScript:
			_, _ = e.Load(string(rest)) // it was loaded where it comes from
		case askedScript:
			source, _ := e.Source(string(rest))
			return []byte(source), nil
		case toldFlush:
			e.Flush()
		case toldKill:
			if e.Kill() {
				return []byte{1}, nil
			}
		case toldLibrarySet:
			return nil, e.Libraries().ImportSet(rest)
		case askedLibrarySet:
			return e.Libraries().ExportSet(), nil
		}
		return nil, nil
	}
}

// tellScripts sends a message about scripts to all other servers, and reports whether one of them answered something.
func (s *Server) tellScripts(kind byte, body []byte) (answered bool) {
	return len(s.askScripts(kind, body)) > 0
}

// askScripts returns the answers that say something.
func (s *Server) askScripts(kind byte, body []byte) (answers [][]byte) {
	if s.topology().alone() {
		return nil
	}
	for _, a := range s.node.AskServers(append([]byte{kind}, body...)) {
		if len(a) > 0 {
			answers = append(answers, a)
		}
	}
	return answers
}

// fetchScript asks the other servers for a script.
func (s *Server) fetchScript(hash string) (string, bool) {
	for _, source := range s.askScripts(askedScript, []byte(hash)) {
		if script.HashOf(string(source)) == hash {
			return string(source), true
		}
	}
	return "", false
}
