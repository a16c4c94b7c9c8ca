package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// quietPolls is how many queries in a row must show no work before the watch ends, if it does not follow an order. The members
// need a moment to learn of a node that has just started and waits.
const quietPolls = 6

// maxFailedPolls is how many queries in a row may fail before a watch gives up.
const maxFailedPolls = 3

// watchRing shows progress until a member confirms that the goal is reached. A node that has left confirms its own departure, because the
// admin ports of the other members may be unreachable.
func (o *adminFlags) watchRing(ctx context.Context, source *ringSource, goal ringGoal) error {
	var pace movesPace
	failures, quiet, aborted := 0, 0, 0
	heard := goal.from > 0 // an order reached the node
	for {
		p, body, err := source.read(ctx)
		switch {
		case goal.leaves && goal.node != "" && source.left == goal.node:
			return nil
		case err != nil && !heard:
			return err
		case err != nil && failures < maxFailedPolls:
			failures++
		case err != nil && source.left != "" && (goal.node == "" || goal.node == source.left):
			return o.print(nil, endedUnseenText)
		case err != nil:
			return fmt.Errorf("%w\nno member has confirmed that the change is done. Delete no data until rondo admin ring status at a member shows that", err)
		default:
			failures, heard = 0, true
			if err := o.printProgress(body, pace.line(*p, time.Now())); err != nil {
				return err
			}
			goal.observe(p)
			if !goal.aborted(p) {
				aborted = 0
			} else if aborted++; !goal.survivesAbort() || aborted >= quietPolls {
				return errors.New(o.client().Suggest("the change was aborted before it was done: see rondo admin ring status"))
			}
			if !goal.reached(p) {
				quiet = 0
			} else if quiet++; goal.from > 0 || quiet >= quietPolls {
				return nil
			}
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

const endedUnseenText = "The node has left the cluster, so the plan has ended. No other member answers; some members may still be deleting moved data.\n"

// paceStall is how long a watch shows a rate without seeing progress. The members report once a second.
const paceStall = 5 * time.Second

// movesPace averages the rate of a move since the watch has seen it begin or resume.
type movesPace struct {
	epoch           uint64
	first, last     movesTotal
	began, advanced time.Time
}

// line takes a sample, and formats the progress.
func (m *movesPace) line(p adminapi.Ring, now time.Time) string {
	t := totalMoves(p)
	if t.bytesDone != m.last.bytesDone {
		if now.Sub(m.advanced) >= paceStall || t.bytesDone < m.last.bytesDone || p.Epoch != m.epoch {
			m.first, m.began = t, now
		}
		m.epoch, m.last, m.advanced = p.Epoch, t, now
	}
	if now.Sub(m.advanced) >= paceStall {
		return t.line(p, movesTotal{}, 0)
	}
	return t.line(p, m.first, m.advanced.Sub(m.began))
}

// movesTotal is the progress of all nodes together.
type movesTotal struct {
	done, left           uint64 // partitions
	bytesDone, bytesLeft uint64
}

func totalMoves(p adminapi.Ring) (t movesTotal) {
	for _, m := range p.Members {
		if m.MovesEpoch != 0 && m.MovesEpoch != p.Epoch { // the figures are of other work
			continue
		}
		t.done += uint64(m.PartitionsDone)
		t.left += uint64(m.PartitionsLeft)
		t.bytesDone += m.BytesDone
		t.bytesLeft += m.BytesLeft
	}
	return t
}

// line formats the progress with a bar. It shows the rate since the earlier sample was, if there is one.
func (t movesTotal) line(p adminapi.Ring, was movesTotal, since time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, "epoch %d  %-8s", p.Epoch, p.Stage)
	if p.Stage == ring.Copying.String() && p.Stages[ring.Epoch(p.Epoch-1)] == ring.Copying {
		b.WriteString("(second pass: recent writes)")
	}
	if p.Stage == ring.Stable.String() {
		fmt.Fprintf(&b, " %s", clearingText(p))
		if len(p.Waiting) > 0 {
			fmt.Fprintf(&b, "; %s", waitingText(p))
		}
	} else if all := t.done + t.left; all > 0 {
		fmt.Fprintf(&b, " %s %d/%d partitions, %s copied", cli.Bar(t.done, all), t.done, all, humanize.IBytes(t.bytesDone))
		if t.bytesLeft > 0 {
			fmt.Fprintf(&b, ", about %s left", humanize.IBytes(t.bytesLeft))
		}
		if rate := float64(t.bytesDone-min(was.bytesDone, t.bytesDone)) / since.Seconds(); t.left > 0 && was.bytesDone > 0 && since > 0 && rate > 0 {
			fmt.Fprintf(&b, ", %s/s", humanize.IBytes(uint64(rate)))
			if t.bytesLeft > 0 {
				fmt.Fprintf(&b, ", %s to go", time.Duration(float64(t.bytesLeft)/rate*float64(time.Second)).Round(time.Second))
			}
		}
	}
	if p.Stage != ring.Stable.String() && p.Rate > 0 && p.ETA > 0 { // the queried node copies
		fmt.Fprintf(&b, "; this node: %s/s, %s to go", humanize.IBytes(uint64(p.Rate)), time.Duration(p.ETA*float64(time.Second)).Round(time.Second))
	}
	if p.Wait != "" {
		fmt.Fprintf(&b, "  %s", waitText(p))
	}
	return b.String()
}

// clearingText says what is left to clear on a stable ring.
func clearingText(p adminapi.Ring) string {
	var who, silent []string
	for i := range p.Members {
		l := &p.Members[i]
		switch {
		case !l.Alive:
		case l.PartitionsToClear(p.Epoch) > 0:
			who = append(who, fmt.Sprintf("%s %s", p.Label(l.ID), movesText(l)))
		case l.Leaving:
			who = append(who, p.Label(l.ID)+" leaves once it has handed over all its data")
		case l.MovesEpoch > p.Epoch:
			return fmt.Sprintf("waiting for epoch %d, which %s already has", l.MovesEpoch, p.Label(l.ID))
		case l.Adopted > 0 && l.Adopted < p.Epoch:
			who = append(who, fmt.Sprintf("%s is at epoch %d", p.Label(l.ID), l.Adopted))
		case l.MovesEpoch < p.Epoch:
			silent = append(silent, p.Label(l.ID))
		}
	}
	switch {
	case p.Cleared:
		return "the ring is settled, and nothing is left to be cleared"
	case p.Clearing > 0:
		return fmt.Sprintf("the ring is settled; %d partitions are still to be cleared from nodes that held them before: %s", p.Clearing, listText(&p, who))
	case len(who) > 0:
		return "the ring is settled; not done yet: " + listText(&p, who)
	}
	return "the ring is settled; waiting for a cleanup report from " + listText(&p, silent)
}

// waitingText says which nodes wait for admission, and for what.
func waitingText(p adminapi.Ring) string {
	var who []string
	for _, x := range p.Waiting {
		goal := "be admitted"
		if x.Replaces != "" {
			goal = "replace " + p.Label(x.Replaces)
		}
		who = append(who, fmt.Sprintf("%s (%s) waits to %s", p.Label(x.ID), x.Client, goal))
	}
	next := "admit waiting nodes with rondo admin ring plan and commit"
	switch {
	case p.Minority+p.Dead > 0:
		next = "some partitions have most of their replicas down, which can block that. Start these replicas, or run rondo admin node replace for advice"
	case p.Auto:
		next = "the ring admits waiting nodes of its own datacenters automatically, a few seconds after the last one has started"
	}
	return listText(&p, who) + ": " + next
}

// maxStandIns limits the other members that one query tries. The next query tries further members.
const maxStandIns = 3

// ringSource queries the ring of one cluster again and again. It turns to the other members when its node stops, because silence does not
// say whether that node has left or crashed.
type ringSource struct {
	node adminapi.Client
	last *adminapi.Ring // the last answer with members; nil: none yet
	left string         // the id of a node that has answered that it is no member any more
	turn int            // of the next member to try
}

// read returns the ring and its JSON. If no member answers, it returns the error of the node that answered last.
func (s *ringSource) read(ctx context.Context) (*adminapi.Ring, []byte, error) {
	left := s.left
	p, body, err := s.ask(ctx, s.node)
	if err == nil || s.last == nil || s.left != left { // a departure may be all that the caller waits for
		return p, body, err
	}
	others := slices.DeleteFunc(slices.Clone(s.last.Members), func(m adminapi.Member) bool { return m.ID == s.last.Self || m.Admin == "" || !m.Alive })
	own, _ := s.node.URL() // it has worked before
	for range min(len(others), maxStandIns) {
		other := s.node.Remembering()
		other.Addr = own.Scheme + "://" + others[s.turn%len(others)].Admin
		s.turn++
		if p, body, err := s.ask(ctx, other); err == nil {
			return p, body, nil
		}
	}
	return nil, nil, err
}

func (s *ringSource) ask(ctx context.Context, node adminapi.Client) (*adminapi.Ring, []byte, error) {
	p, body, err := decode[adminapi.Ring](node.Get(ctx, "/admin/ring"))
	switch {
	case err != nil:
		return nil, nil, err
	case s.last != nil && p.Self != s.last.Self && !hasMember(s.last, p.Self): // addresses are reused
		return nil, nil, fmt.Errorf("the node at %s is no member of the cluster", node.Addr)
	case p.State == adminapi.StateRemoved:
		s.left = p.Self
		return nil, nil, fmt.Errorf("the node at %s has left the cluster", node.Addr)
	case len(p.Members) > 0:
		s.node, s.last = node, p
	}
	return p, body, nil
}
