package cluster

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Member has the parts of a node that can have peers. Every part is required.
type Member struct {
	// Ring is the ring that the node belongs to. Keeper takes the node from ring to ring.
	Ring   *ring.Ring
	Keeper Keeper

	Links Links
	// CopiedBytes is the wire.Size up to which Links.Send keeps no part of a message. The node reuses the memory of such messages.
	CopiedBytes int
	Peers       Peers

	// Parse decodes an operation that a peer forwarded.
	Parse func(slot object.Slot, body []byte) (request.ForwardedOp, error)
	// Batch, Errors, SyncTransactions and Checkpoints are those of local.Options. They are called with mutexes held.
	Batch            func([]request.Op) (request.Op, int)
	Errors           request.ErrorWriter
	SyncTransactions func() bool
	Checkpoints      local.Checkpoints

	// HintWindow is how long hints are kept for a node that accepts none; 0 for 3 hours. HintBytes returns the limit of all hints
	// together, and must not block.
	HintWindow time.Duration
	HintBytes  func() int64
	// TransferRate limits how fast the node receives and hands over rows in moves, repairs and hints together, in bytes a second; 0 for
	// no limit.
	TransferRate int64

	// Catalog is kept in sync with the catalogs of the other members.
	Catalog *catalog.Catalog
	// Usage returns the node's use of its machine, for nodes that ask. It is called by any goroutine.
	Usage func() Usage
	// Handlers answer the questions of other nodes that this package does not answer itself. See Node.AskAll.
	Handlers ask.Handlers
}

// Peers is the failure detector, and the gossip about sick nodes. No method may block.
type Peers interface {
	// Peer returns the state of a member, or of this node. The node adds its own findings: Overdue, BusyUntil and sickness.Late.
	// Peer is called several times for each operation, with mutexes held.
	Peer(object.NodeID) local.Peer
	// Distance returns the round trip to a peer without any load.
	Distance(object.NodeID) time.Duration
	// Silent reports whether the link to a peer is down for lack of answers, as in a split. The link to a killed process breaks instead.
	Silent(object.NodeID) bool
	// AnnounceSickness spreads this node's state to all members.
	AnnounceSickness(sickness.State)
}

// standalone returns the Member of a standalone node: a ring of one that never changes, and nobody to talk to. The node gets no message, keeps
// no hint and runs no round, so it uses none of the parts that are left out.
func standalone(id object.NodeID, slotsPerPartition int) (*Member, error) {
	r, err := ring.Build([]ring.Node{{ID: ring.NodeID(id), Weight: 1}}, ring.Options{Replicas: 1, SlotsPerPartition: slotsPerPartition})
	if err != nil {
		return nil, fmt.Errorf("build the ring of one: %w", err)
	}
	return &Member{
		Ring: r, Links: nobody{}, Peers: nobody{}, Catalog: catalog.New(catalog.Options{}),
		Parse:            func(object.Slot, []byte) (request.ForwardedOp, error) { return nil, errNoPeers },
		Batch:            func([]request.Op) (request.Op, int) { return nil, 0 },
		SyncTransactions: func() bool { return false },
		HintBytes:        func() int64 { return math.MaxInt64 },
		Usage:            func() Usage { return Usage{} },
	}, nil
}

var errNoPeers = errors.New("cluster: operations of peers are not taken")

// nobody is the Links and the Peers of a standalone node.
type nobody struct{}

func (nobody) Send(object.NodeID, wire.Message) bool            { return false }
func (nobody) Linked(object.NodeID) bool                        { return false }
func (nobody) Crowded(object.NodeID) bool                       { return false }
func (nobody) TakesLong(object.NodeID, int, time.Duration) bool { return true }
func (nobody) Peer(object.NodeID) local.Peer                    { return local.Peer{} }
func (nobody) Silent(object.NodeID) bool                        { return false }
func (nobody) Distance(object.NodeID) time.Duration             { return 0 }
func (nobody) AnnounceSickness(sickness.State)                  {}
