package executor

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

func TestWriteThatMayBeStoredIsNoRefusal(t *testing.T) {
	err := errors.Join(object.ErrMayBeStored, request.ErrDiskFull)
	if r := new(Shared).ResultOf(err, false); r.Outcome != Unknown {
		t.Errorf("the reply is %v", r.Reply)
	}
}
