package member

import (
	"context"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/engine/object"
)

// finishFor limits how long a starting node waits for members of release 0.6 to finish their upgrade. They may only have lacked its hello.
const finishFor = 10 * time.Second

// releases is what the handshakes have shown about the other members that are running.
type releases struct {
	tooOld, unfinished []object.NodeID
	linked             int
}

func (m *Membership) releases() (r releases) {
	view, links := m.View(), m.Links()
	if view == nil || links == nil {
		return r
	}
	for i := range view.Document.Members {
		switch id := object.NodeID(view.Document.Members[i].ID); {
		case links.TooOld(id):
			r.tooOld = append(r.tooOld, id)
		case links.Unfinished(id):
			r.unfinished = append(r.unfinished, id)
		case id != m.self && m.Linked(id):
			r.linked++
		}
	}
	return r
}

// checkReleases is releases.check. It first waits for unfinished members, unless a member that is too old keeps them from finishing.
func (m *Membership) checkReleases(ctx context.Context) (err error) {
	ctx, done := context.WithTimeout(ctx, finishFor)
	defer done()
	poll(ctx, func() bool {
		r := m.releases()
		err = r.check()
		return err == nil || len(r.tooOld) > 0
	})
	return err
}

// check refuses the start unless this node can work with a majority of the running members. A node that served nevertheless would let
// a rolling upgrade go on and split the cluster. A few old members are only logged, or they could keep an upgraded cluster from restarting.
func (r releases) check() error {
	if len(r.tooOld)+len(r.unfinished) <= r.linked {
		return nil
	}
	refused, reason := r.tooOld, peer.ErrTooOld
	if len(refused) == 0 {
		refused, reason = r.unfinished, peer.ErrUnfinished
	}
	return fmt.Errorf("this node cannot be upgraded yet, and its data is intact. Stop no further node: start release 0.6 on this node now. "+
		"Or stop all nodes, and then start this release on every node. It cannot work with node %s: %w", HexID(refused[0]), reason)
}
