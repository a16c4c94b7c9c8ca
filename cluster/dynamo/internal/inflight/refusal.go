package inflight

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

//   - Nodes skip a replica that announces a full disk, if the live replicas with disk space are a majority. The rule ignores the level,
//     because all steps of a transaction must reach the same replica.
//   - Until that news arrives, the refusing replica answers a forward with StatusUnable and the error's text. The client's node begins the
//     operation again without that replica.
//   - The client gets the error if the remaining replicas cannot meet the level, or are no majority for a transaction.
//   - Gossip has no flag for other refusals. So the refusing replica does not ask for the permission to write for one second. Otherwise
//     each try would end the locks of the replica that has taken over.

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
