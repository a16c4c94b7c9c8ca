package server

import (
	"errors"
	"strings"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/counter"
)

const (
	errClockCeiling resp.Error = "OVERLOADED the clock's ceiling has to be raised, nothing was done, try again later"

	errClosing  resp.Error = "UNAVAILABLE the node is shutting down"
	errTooLarge resp.Error = "ERR the rows are too large to be sent to the other replicas; nothing was stored"
	errMemory   resp.Error = "OOM the command needs more memory than memory.limit leaves free; nothing was stored. Work on the data in parts, or raise memory.limit"
)

// outcome says what is known of an operation.
type outcome uint8

const (
	done    outcome = iota
	nothing         // it failed, and nothing was stored
	unknown         // it may take effect now, later or never
)

// callError returns the reply to an operation that failed, as clients of this port expect it, and what is known of the outcome.
func (s *Server) callError(err error, f mode) (resp.Value, outcome) {
	var unavailable *cluster.UnavailableError
	var timeout *cluster.TimeoutError
	var remote *cluster.RemoteError
	switch {
	case errors.As(err, &unavailable):
		return resp.Unavailable(acksOf(&unavailable.Count), f == clusterMode).Value(), nothing
	case errors.As(err, &timeout):
		return resp.Timeout(acksOf(&timeout.Acks)).Value(), unknown
	case errors.As(err, &remote):
		words := remoteError(remote.Text)
		if words == resp.ErrStoreFailed {
			return words.Value(), unknown
		}
		return words.Value(), nothing
	}
	if words, ok := errorWords(err, s.opt.StoreError); ok {
		return words.Value(), nothing
	}
	s.log.Error("an operation failed", "err", err)
	return resp.ErrStoreFailed.Value(), unknown
}

// errorWords returns the error text for an error after which nothing is stored; false for all other errors. The text is the same
// on both ports, and does not depend on the node that reports the error.
func errorWords(err error, storeError func(error) (resp.Error, bool)) (resp.Error, bool) {
	var coded resp.Error
	var level *cluster.LevelError
	var keyLevel *cluster.KeyLevelError
	var limit *cluster.SpanLimitError
	switch {
	case errors.As(err, &limit):
		return limitError(limit), true
	case errors.As(err, &keyLevel):
		return resp.Error("ERR " + keyLevel.Error()), true
	case errors.Is(err, cluster.ErrOlderMembers):
		return resp.Error("ERR " + cluster.ErrOlderMembers.Error()), true
	case errors.As(err, &level):
		return resp.Error("ERR " + level.Error()), true
	case errors.Is(err, cluster.ErrNotAlone):
		return resp.ErrCrossSlot, true // the node is in a cluster now, and a member is too old for spanning transactions
	case errors.Is(err, errWaiting):
		return resp.Overloaded("the room for commands that wait for other nodes"), true
	case errors.Is(err, cluster.ErrOverloaded):
		return resp.Overloaded("the queue of operations"), true
	case errors.Is(err, cluster.ErrClockCeiling):
		return errClockCeiling, true
	case errors.Is(err, cluster.ErrTooLarge):
		return errTooLarge, true
	case errors.Is(err, object.ErrMemory):
		return errMemory, true
	case errors.As(err, &coded):
		return coded, true
	case errors.Is(err, cluster.ErrClosed):
		return errClosing, true
	case errors.Is(err, object.ErrCorrupt):
		return resp.ErrUnreadable, true
	case storeError == nil:
		return "", false
	}
	return storeError(err)
}

// remoteError returns the error that came from the node that ran the operation. If it was no reply for clients, it gets the code
// ERR.
func remoteError(text string) resp.Error {
	code, _, more := strings.Cut(text, " ")
	if more && code != "" && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		return resp.Error(text)
	}
	// Only the text tells this error from others, since older nodes send no code for it.
	if why, ok := strings.CutPrefix(text, command.ErrBody.Error()+": "); ok {
		return resp.Error("ERR the node that serves this key does not know the command or one of its options, so nothing was done; " +
			"upgrade all nodes to the same version (its reply: " + why + ")")
	}
	return resp.Error("ERR the node that ran the operation refused it: " + text)
}

func acksOf(c *cluster.Count) resp.Acks {
	return resp.Acks{Got: c.Have, Need: c.Need, Of: c.Of, DC: c.DC}
}

// failed is callError for a call of this connection, and counts the error by the call's level. A timeout may end the connection.
// At LINEAR only a write that may still take effect is answered as a timeout.
func (s *session) failed(err error, kind int, level uint8) (resp.Value, outcome) {
	l := &s.srv.levels[kind][level]
	var unavailable *cluster.UnavailableError
	var timeout *cluster.TimeoutError
	switch {
	case counter.LevelAt(int(level)).Level == cluster.LevelLinear && (cluster.Transient(err) || kind == counter.Read && errors.As(err, &timeout)):
		l.Unavailable.Add(1)
		return resp.NoMajority(s.port == clusterMode).Value(), nothing
	case errors.Is(err, errGivenUp):
		l.Unavailable.Add(1)
		return errGivenUp.Value(), nothing
	case errors.As(err, &unavailable):
		l.Unavailable.Add(1)
	case errors.As(err, &timeout):
		l.Timeouts.Add(1)
		if s.srv.live.Load().CloseOnTimeout {
			s.out.flush() // the replies before this one
			s.out.abort()
		}
	case errors.Is(err, cluster.ErrOverloaded):
		l.Overloaded.Add(1)
	}
	return s.srv.callError(err, s.port)
}

// nodeError returns the reply to a failed operation on the whole keyspace.
func (s *session) nodeError(err error) resp.Value { return s.srv.nodeError(err, s.port) }

func (s *Server) nodeError(err error, port mode) resp.Value {
	if errors.Is(err, keyspace.ErrCounting) {
		return resp.Error(keyspace.ErrCounting.Error()).Value()
	}
	reply, _ := s.callError(err, port)
	return reply
}
