package inflight

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// A request that one owner's store refuses has stored nothing, so the next owner runs it. The client gets the refusal only if the other
// owners cannot meet its level. See docs/design/replication.md#a-store-that-refuses.

// ownRefusal decides on a request that this node's store has refused. It returns the error to answer with, or nil if the request begins again.
func (ot *Table) ownRefusal(r *request.Call, refusal *request.StoreError) error {
	self := ot.Opts.ID
	switch {
	case errors.Is(refusal, object.ErrMayBeStored):
		return ot.StoreFailure(r, refusal.Err)
	case r.RefusedBy(self), !(local.Reserve{Env: ot.Env}).OthersSuffice(r, self):
		return refusal.Err
	case r.From.Node != 0:
		return refusal
	case r.StaysHere():
		return fmt.Errorf("%w: %w", request.ErrNotForwardable, refusal.Err)
	}
	ot.BeginWithout(r, self)
	return nil
}

// StoreFailure returns the error of a request whose rows this node's failing store may have taken.
func (ot *Table) StoreFailure(r *request.Call, err error) error {
	if r.From.Node == 0 {
		return err
	}
	// The peer recovers the operation, as if this node had died.
	return &request.TimeoutError{Acks: quorum.Count{Need: 1, Of: len(ot.Place.IDs)}}
}

// BeginWithout begins a request again in a later step, without an owner that has refused it.
func (ot *Table) BeginWithout(r *request.Call, owner object.NodeID) {
	r.Refusers = append(r.Refusers, owner)
	ot.BeginLater(r)
}
