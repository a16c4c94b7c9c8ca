package adminhttp

import (
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/hlc"
)

// Now returns the cluster's time, or the wall clock while the node starts.
func (api *API) Now() time.Time {
	return time.Now().Add(-time.Duration(api.clockAheadMs()) * time.Millisecond)
}

// clockAheadMs returns by how much the wall clock is ahead of the cluster's time; 0 while the node starts, and for less than a second.
func (api *API) clockAheadMs() int64 {
	t, _ := api.times()
	return t.WallSkew()
}

func (api *API) guessesTime() bool {
	t, ok := api.times()
	return ok && !t.Confirmed
}

// times returns the times of the node's clock; false while the node starts.
func (api *API) times() (hlc.Times, bool) {
	if core := api.servingCore(); core != nil {
		return core.Times(), true
	}
	return hlc.Times{}, false
}

// servingCore returns nil while the node starts.
func (api *API) servingCore() *cluster.Node {
	switch _, m := api.progress(); {
	case api.node.Server() == nil:
	case m != nil && m.Core() != nil:
		return m.Core()
	case api.node.State == nil:
		return api.node.Core()
	}
	return nil
}
