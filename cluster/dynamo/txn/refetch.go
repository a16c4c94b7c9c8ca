package txn

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// refetchAgain is the pause before a question for a register is repeated.
	refetchAgain = 250 * timing.Millisecond
	// refetchPatience is how long all owners are awaited although Options.AcceptDataLoss is set.
	refetchPatience = 10_000 * timing.Millisecond
)

// ErrRegisterLost refuses an operation while the register is damaged.
var ErrRegisterLost = fmt.Errorf("this node's register is damaged: %w", object.ErrCorrupt)

// refetch recovers a register that this node cannot read. Until it ends, the node casts no vote, answers no read and runs no operation in the
// partition. It asks all other owners twice, and stores only the result. docs/design/storage.md has the reasons.
//
//	survey: Prepare without a ballot ──> fence: Prepare above all promises ──> store the highest promise and version
type refetch struct {
	*local.Env
	voter    *Voter
	found    *register.Acceptor // the answers so far; nil before the first question
	since    ring.Epoch         // of the owners that are asked
	id       uint64             // of the question
	ballot   wire.Ballot        // of the fence; zero during the survey
	waits    []object.NodeID    // the owners that have not answered
	againAt  timing.Time
	giveUpAt timing.Time
}

// lose begins a refetch. The acceptor stays in memory for the step under way, and is never stored again.
func (v *Voter) lose() {
	v.need().MissUpTo(^object.HLC(0))
	v.lost = &refetch{Env: v.en, voter: v}
	v.en.Agenda.Wake(1)
}

// step goes on as far as the answers allow.
func (f *refetch) step(now timing.Time) {
	if f.found == nil || f.since != f.Place.Since {
		f.found, f.since = register.NewAcceptor(f.Place.FirstSlot), f.Place.Since
		f.begin(now, wire.Ballot{})
	}
	if f.ballot == (wire.Ballot{}) && f.answered(now) {
		f.begin(now, wire.Ballot{Counter: f.found.Promised().Counter + 1, Node: f.Opts.ID, Inc: f.Opts.Inc})
	}
	if f.answered(now) {
		f.finish(now)
		return
	}
	if now >= f.againAt {
		f.ask(now)
	}
}

func (f *refetch) begin(now timing.Time, b wire.Ballot) {
	f.id, f.ballot, f.againAt, f.giveUpAt = f.Out.NextID(), b, now, now+refetchPatience
	f.waits = slices.DeleteFunc(slices.Clone(f.Place.IDs), func(id object.NodeID) bool { return id == f.Opts.ID })
}

func (f *refetch) ask(now timing.Time) {
	for _, id := range f.waits {
		if f.Alive(id) {
			f.Out.Send(id, &wire.Prepare{Header: f.Out.Header(f.id, 0), Ballot: f.ballot})
		}
	}
	f.againAt = now + refetchAgain + timing.WorkOfEntries(f.found.Entries()).Time()
	f.Agenda.Wake(f.againAt)
}

// answered reports whether the question needs no more answers. A node that is no owner needs no register.
func (f *refetch) answered(now timing.Time) bool {
	if f.Opts.AcceptDataLoss && (len(f.waits) == 0 || now >= f.giveUpAt) {
		return true
	}
	return f.Place.Self < 0 || len(f.waits) == 0 && f.replaceable()
}

// replaceable reports whether another owner has every committed version that this node had. After a move, only half of an even list may have it.
func (f *refetch) replaceable() bool {
	pl := &f.Place
	return !pl.Leads() || pl.Lead > 2 || pl.Lead == 2 && pl.Ring.Since(pl.Number) <= 1
}

// receive handles all messages about the register.
func (f *refetch) receive(from object.NodeID, message wire.Message) {
	m, ok := message.(*wire.Promise)
	if !ok {
		f.Out.Reject(from, message, wire.StatusUnable)
		return
	}
	if f.found == nil || m.Asker != f.Opts.Inc || m.ID != f.id || f.Out.Outdated(from, &m.Header, m.Status) || m.Status != wire.StatusOK {
		return
	}
	f.found.Copy(m)
	f.waits = slices.DeleteFunc(f.waits, func(id object.NodeID) bool { return id == from })
	f.Agenda.Add(local.Work{Kind: local.WorkSettle})
}

// finish stores the register. The node may lack the rows of any entry that was dropped before.
func (f *refetch) finish(now timing.Time) {
	v := f.voter
	f.found.MissUpTo(f.Host.Now())
	v.acceptor, v.lost, f.Out.Undo.Settles = f.found, nil, now
	v.store(register.Change{Writes: f.found.Rows(), Sync: true})
	f.Agenda.Wake(now)
}
