package keyspace

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
)

const (
	// A question that has met a ring change, an unfinished transaction or an overloaded node is repeated after retryPause, for up to retryTime.
	retryPause = 10 * time.Millisecond
	retryTime  = 3 * time.Second
	// busyRetryTime replaces retryTime during a large operation. Operations on keys wait as long.
	busyRetryTime = 2 * time.Minute
)

// errSilent says that a replica counts as alive, and has not answered.
var errSilent = errors.New("keyspace: a replica has not answered")

// retries reports whether a failed question is repeated. began is the time of the first try.
//
// A large transaction keeps its entries open for long, and a replica answers nothing about a partition while it stores their rows.
func (r Reader) retries(err error, began time.Time) bool {
	refused := errors.Is(err, errNotNow) || errors.Is(err, ask.ErrOverloaded)
	switch took, busy := time.Since(began), r.keys.o.Busy; {
	case refused && took <= retryTime:
		return true
	case !refused && !errors.Is(err, errSilent), took > busyRetryTime, busy == nil:
		return false
	default:
		return busy(retryTime) && (r.client == nil || r.client.Stopped() == nil)
	}
}
