package executor

import (
	"errors"
	"fmt"
	"strings"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/stats"
)

// Replies that the server needs too.
const (
	ErrInternal resp.Error = "ERR internal error"
	ErrClosing  resp.Error = "UNAVAILABLE the node is shutting down"
	ErrBadReply resp.Error = "ERR the node that ran the operation answered what this version cannot read; it was done"
)

const (
	errClockCeiling resp.Error = "OVERLOADED the clock's ceiling has to be raised, nothing was done, try again later"
	errRingChanging resp.Error = "UNAVAILABLE nodes are joining and leaving the cluster; nothing was written, try again"
	errGivenUp      resp.Error = "UNAVAILABLE the transaction's keys were locked or unreachable for too long; nothing was written, try again"
	errTooLarge     resp.Error = "ERR the rows are too large to be sent to the other replicas; nothing was stored"
	errMemory       resp.Error = "OOM the command needs more memory than memory.limit leaves free; nothing was stored. Work on the data in parts, or raise memory.limit"
)

// Outcome says what is known of an operation.
type Outcome uint8

// The outcomes.
const (
	Done      Outcome = iota // it has run, although its reply may be an error
	NotStored                // the node has failed, and nothing was stored
	Unknown                  // the node has failed, and the operation may take effect now, later or never
)

// Result is the result of a command, or of a part of it.
type Result struct {
	Reply   resp.Value
	Outcome Outcome
	// Partitions is Step.Partitions.
	Partitions int
}

// Fail returns the result of a step that has met an error, and counts the error. At LINEAR, only a write that may still take effect
// gets TIMEOUT.
func (x *Executor) Fail(t *Step, err error) Result {
	counts := &x.shared.opt.Levels[t.kind()][t.level]
	_, unavailable := errors.AsType[*quorum.UnavailableError](err)
	_, timeout := errors.AsType[*request.TimeoutError](err)
	switch {
	case stats.LevelAt(int(t.level)).Level == quorum.Linear && (recovery.Transient(err) || timeout && !t.write):
		counts.Unavailable.Add(1)
		return failure(resp.ErrNoMajority, NotStored)
	case errors.Is(err, errGivenUp):
		counts.Unavailable.Add(1)
		return failure(errGivenUp, NotStored)
	case unavailable, errors.Is(err, object.ErrUnreachable):
		counts.Unavailable.Add(1)
	case timeout:
		counts.Timeouts.Add(1)
		x.TimedOut = true
	case errors.Is(err, request.ErrOverloaded):
		counts.Overloaded.Add(1)
	}
	return x.shared.ResultOf(err)
}

// errMayBeStored is no MISCONF, because that code promises that nothing was stored, and some libraries repeat the write.
const errMayBeStored resp.Error = "TIMEOUT The store has failed during the command, which may still take effect. See the node's log for the cause."

func failure(reply resp.Error, o Outcome) Result { return Result{Reply: reply.Value(), Outcome: o} }

// ResultOf translates an error of the node for clients. It logs an error that it does not know.
func (s *Shared) ResultOf(err error) Result {
	var unavailable *quorum.UnavailableError
	var timeout *request.TimeoutError
	var remote *request.RemoteError
	switch {
	case errors.Is(err, cluster.ErrTimeUnconfirmed):
		return failure(resp.ErrTimeUnconfirmed, NotStored)
	case errors.As(err, &unavailable):
		return failure(resp.Unavailable(acksOf(&unavailable.Count)), NotStored)
	case errors.As(err, &timeout):
		return failure(resp.Timeout(acksOf(&timeout.Acks)), Unknown)
	case errors.Is(err, object.ErrMayBeStored), errors.Is(err, cluster.ErrNotDurable):
		return failure(errMayBeStored, Unknown)
	case errors.As(err, &remote):
		text := remoteError(remote.Text)
		if text == resp.ErrStoreFailed {
			return failure(errMayBeStored, Unknown)
		}
		return failure(text, NotStored)
	}
	if text, ok := errorText(err, s.opt.StoreError); ok {
		return failure(text, NotStored)
	}
	s.opt.Log.Error("an operation failed", "err", err)
	return failure(errMayBeStored, Unknown)
}

// AppendError appends an error for the client of another node, which gets the same text as a client of this node. storeError may be nil.
func AppendError(dst []byte, err error, storeError func(error) (resp.Error, bool)) []byte {
	if text, ok := errorText(err, storeError); ok {
		return append(dst, text...)
	}
	return append(dst, err.Error()...)
}

// errorText returns the error text for an error after which nothing is stored; false for all other errors. The text does not
// depend on the node that reports the error.
func errorText(err error, storeError func(error) (resp.Error, bool)) (resp.Error, bool) {
	var coded resp.Error
	var level *quorum.LevelError
	var keyLevel *request.KeyLevelError
	var limit *span.LimitError
	switch {
	case errors.As(err, &limit):
		return limitError(limit), true
	case errors.As(err, &keyLevel):
		return resp.Error("ERR " + keyLevel.Error()), true
	case errors.As(err, &level):
		return resp.Error("ERR " + level.Error()), true
	case errors.Is(err, cluster.ErrRingChanging):
		return errRingChanging, true
	case errors.Is(err, request.ErrOverloaded):
		return resp.Overloaded("the queue of operations"), true
	case errors.Is(err, request.ErrClockCeiling):
		return errClockCeiling, true
	case errors.Is(err, request.ErrDiskFull):
		return storeText(err, storeError, resp.ErrDiskFull), true
	case errors.Is(err, object.ErrUnreachable):
		return storeText(err, storeError, resp.ErrTierUnreachable), true
	case errors.Is(err, outbox.ErrFull):
		return resp.ErrOutboxFull, true
	case errors.Is(err, outbox.ErrManyEvents):
		return resp.ErrManyEvents, true
	case errors.Is(err, request.ErrTooLarge):
		return errTooLarge, true
	case errors.Is(err, object.ErrMemory):
		return errMemory, true
	case errors.Is(err, object.ErrStuck):
		return resp.Error("ERR " + object.ErrStuck.Error()), true
	case errors.As(err, &coded):
		return coded, true
	case errors.Is(err, ask.ErrClosed):
		return ErrClosing, true
	case errors.Is(err, object.ErrCorrupt):
		return resp.ErrUnreadable, true
	case storeError == nil:
		return "", false
	}
	return storeError(err)
}

// storeText prefers the text of storeError, which can name the affected nodes.
func storeText(err error, storeError func(error) (resp.Error, bool), otherwise resp.Error) resp.Error {
	if storeError != nil {
		if text, ok := storeError(err); ok {
			return text
		}
	}
	return otherwise
}

// remoteError returns the error that came from the node that ran the operation. If it was no reply for clients, it gets the code
// ERR.
func remoteError(text string) resp.Error {
	code, _, more := strings.Cut(text, " ")
	if more && code != "" && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		return resp.Error(text)
	}
	return resp.Error("ERR the node that ran the operation refused it: " + text)
}

func acksOf(c *quorum.Count) resp.Acks {
	return resp.Acks{Got: c.Have, Need: c.Need, Of: c.Of, DC: c.DC}
}

// limitError returns the reply to a spanning transaction that went over a limit.
func limitError(e *span.LimitError) resp.Error {
	var what, setting string
	switch e.Limit {
	case span.LimitKeys:
		what, setting = fmt.Sprintf("touches more than %d keys", e.Most), "transaction-max-keys"
	case span.LimitBytes:
		what, setting = fmt.Sprintf("reads and writes more than %d bytes", e.Most), "transaction-max-bytes"
	default:
		what, setting = fmt.Sprintf("took more than %d ms", e.Most/1e6), "transaction-max-time"
	}
	return resp.Error("ERR the transaction " + what + ", the limit of " + setting + "; nothing was written")
}
