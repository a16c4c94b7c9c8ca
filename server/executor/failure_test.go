package executor

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

func TestWriteThatMayBeStoredIsNoRefusal(t *testing.T) {
	s := new(Shared)
	s.opt.Log = slog.New(slog.DiscardHandler)
	for _, err := range []error{
		errors.Join(object.ErrMayBeStored, request.ErrDiskFull),
		&request.RemoteError{Text: string(resp.ErrStoreFailed)},
		errors.New("an error that nobody has foreseen"),
	} {
		if r := s.ResultOf(err); r.Outcome != Unknown || !strings.HasPrefix(r.Reply.Str, "TIMEOUT ") {
			t.Errorf("%v: the outcome is %d, and the reply is %q", err, r.Outcome, r.Reply.Str)
		}
	}
}
