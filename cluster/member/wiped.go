package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// ErrWiped is the reason to stop a standalone node at the address of a cluster's member. Its clients would use a second database.
var ErrWiped = errors.New("this node is standalone, but a cluster expects one of its members at this address")

const (
	// wipedState is the name of the gossip.Missing that has stopped the node. It keeps a supervisor's restarts from serving.
	wipedState = "wiped"
	// missingEvery is how often each node reports a member that has no link.
	missingEvery = 250 * time.Millisecond
	// missingWait is how long a new standalone node with a gossip key listens for such a report before it takes clients.
	missingWait = 3 * missingEvery
)

// wipeCheck recognises the first node of a cluster after the loss of its data directory. The settings of that node name no other node, so only
// the other members know that it is not standalone.
type wipeCheck struct {
	gossip   *gossip.Gossip
	store    Store
	dir      string
	accepted bool          // the operator wants a standalone node here
	wait     time.Duration // before the first client
}

func newWipeCheck(c *State, accepted bool) *wipeCheck {
	w := &wipeCheck{gossip: c.gossip, store: c.store, dir: c.Dir, accepted: accepted}
	if c.fresh && len(c.Keys) > 0 { // without a key, a node is most likely started for a test, and should start at once
		w.wait = missingWait
	}
	return w
}

// neverGrew reports whether a ring has had only one node since it was made.
func neverGrew(d *ring.Document) bool { return d.Epoch == founding.FirstEpoch && len(d.Members) == 1 }

// start fails if the node must not take clients, because of a report in this run or an earlier one.
func (w *wipeCheck) start(ctx context.Context, d *ring.Document) error {
	if !neverGrew(d) {
		return nil
	}
	stored, err := w.store.LoadState(wipedState)
	var report gossip.Missing
	if err == nil && stored != nil {
		err = json.Unmarshal(stored, &report)
	}
	switch {
	case err == nil && stored == nil:
		_ = stdx.Sleep(ctx, w.wait)
		return w.check(d)
	case w.accepted:
		return w.store.SaveState(wipedState, nil)
	case err != nil:
		return fmt.Errorf("read whether a cluster expects a member at this address: %w", err)
	}
	return w.refusal(report)
}

// check fails if a report has arrived that stops the node, and stores the report.
func (w *wipeCheck) check(d *ring.Document) error {
	report := w.gossip.Missed()
	if report == nil || w.accepted || !neverGrew(d) {
		return nil
	}
	stored, err := json.Marshal(report)
	if err == nil {
		err = errors.Join(w.store.SaveState(wipedState, stored), w.store.Sync())
	}
	return errors.Join(w.refusal(*report), err)
}

func (w *wipeCheck) refusal(report gossip.Missing) error {
	return fmt.Errorf("%w. Check that %s is the right data directory, and that its disk is mounted. If the member's data is lost: empty that directory, "+
		"and start this node with --join %s --replace %s. "+
		"To run a separate database here, remove that member from its cluster, and start this node once with --accept-data-loss",
		ErrWiped, w.dir, report.Sender, HexID(report.Member))
}

// watchMissing reports the members without a link to their addresses, and stops this node if such a report is about its own address.
func (m *Membership) watchMissing(ctx context.Context) {
	for stdx.Sleep(ctx, stdx.UntilTick(missingEvery)) == nil {
		c := m.view.Load()
		if c == nil {
			continue
		}
		err := m.wipe.check(c.Document)
		if err != nil {
			m.o.End(&Stop{err})
			return
		}
		met := *m.met.Load()
		for i := range c.Document.Members {
			id := c.Document.Members[i].ID
			if a := met[object.NodeID(id)]; a.Gossip != "" && !m.Linked(a.ID) && c.Document.Stays(id) && ctx.Err() == nil {
				m.gossip.ReportMissing(a.ID, a.Gossip)
			}
		}
	}
}
