package adminhttp

import (
	"time"

	"github.com/rondokv/rondo/cluster/hlc"
)

// Now returns the cluster's time, or the wall clock while the node starts.
func (api *API) Now() time.Time {
	return time.Now().Add(-time.Duration(api.clockAheadMs()) * time.Millisecond)
}

// clockAheadMs returns by how much the wall clock is ahead of the cluster's time; 0 while the node starts, and for less than a second.
func (api *API) clockAheadMs() int64 {
	if ms := api.times().WallAhead(); max(ms, -ms) >= 1000 {
		return ms
	}
	return 0
}

// times returns the times of the node's clock, which are zero while the node starts.
func (api *API) times() (t hlc.Times) {
	switch _, m := api.progress(); {
	case api.node.Server() == nil:
	case m != nil && m.Core() != nil:
		t = m.Core().Times()
	case api.node.State == nil:
		t = api.node.Core().Times()
	}
	return t
}
