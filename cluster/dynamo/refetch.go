package dynamo

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// refetchAgain is the pause before a question for a register is repeated.
	refetchAgain = 250 * Millisecond
	// refetchPatience is how long all owners are awaited although Options.AcceptDataLoss is set.
	refetchPatience = 10_000 * Millisecond
)

// errRegisterLost refuses an operation while the register is damaged.
var errRegisterLost = fmt.Errorf("this node's register is damaged: %w", object.ErrCorrupt)

// ErrMarkUnreadable reports that a partition cannot be opened without its purge watermark, which no other node can send.
var ErrMarkUnreadable = errors.New("the purge watermark cannot be read")

// refetch recovers a register that this node cannot read. Until it ends, the node casts no vote, answers no read and runs no operation in the
// partition. It asks all other owners twice, and stores only the result. docs/design/storage.md has the reasons.
//
//	survey: Prepare without a ballot ──> fence: Prepare above all promises ──> store the highest promise and version
type refetch struct {
	*env
	voter    *voter
	found    *register.Acceptor // the answers so far; nil before the first question
	since    ring.Epoch         // of the owners that are asked
	id       uint64             // of the question
	ballot   wire.Ballot        // of the fence; zero during the survey
	waits    []object.NodeID    // the owners that have not answered
	againAt  Time
	giveUpAt Time
}

// lose begins a refetch. The acceptor stays in memory for the step under way, and is never stored again.
func (v *voter) lose() {
	v.need().MissUpTo(^object.HLC(0))
	v.lost = &refetch{env: v.en, voter: v}
	v.en.agenda.wake(1)
}

// RegisterLost reports whether this node's register is damaged, and not fetched yet.
func (p *Partition) RegisterLost() bool { return p.en.votes && p.voter.isLost() }

// StateRows returns the rows of the purge watermark and of the register, made from memory. REQUIRES: not RegisterLost.
func (p *Partition) StateRows() (ws []object.Write) {
	if m := &p.en.mark; *m != (mark{}) {
		ws = append(ws, object.Write{Key: appendMarkKey(nil, p.en.place.firstSlot), Row: m.appendRow(nil)})
	}
	return append(ws, p.voter.rows()...)
}

// StateSpan returns the engine keys of the StateRows of all partitions.
func StateSpan() object.Span { return object.Span{Lo: appendMarkKey(nil, 0), Hi: register.Span().Hi} }

// step goes on as far as the answers allow.
func (f *refetch) step(now Time) {
	if f.found == nil || f.since != f.place.since {
		f.found, f.since = register.NewAcceptor(f.place.firstSlot), f.place.since
		f.begin(now, wire.Ballot{})
	}
	if f.ballot == (wire.Ballot{}) && f.answered(now) {
		f.begin(now, wire.Ballot{Counter: f.found.Promised().Counter + 1, Node: f.opts.ID, Inc: f.opts.Inc})
	}
	if f.answered(now) {
		f.finish(now)
		return
	}
	if now >= f.againAt {
		f.ask(now)
	}
}

func (f *refetch) begin(now Time, b wire.Ballot) {
	f.id, f.ballot, f.againAt, f.giveUpAt = f.out.nextID(), b, now, now+refetchPatience
	f.waits = slices.DeleteFunc(slices.Clone(f.place.ids), func(id object.NodeID) bool { return id == f.opts.ID })
}

func (f *refetch) ask(now Time) {
	for _, id := range f.waits {
		if f.host.Alive(id) {
			f.out.send(id, &wire.Prepare{Header: f.out.header(f.id, 0), Ballot: f.ballot})
		}
	}
	f.againAt = now + refetchAgain + workOfEntries(f.found.Entries()).Time()
	f.agenda.wake(f.againAt)
}

// answered reports whether the question needs no more answers. A node that is no owner needs no register.
func (f *refetch) answered(now Time) bool {
	if f.opts.AcceptDataLoss && (len(f.waits) == 0 || now >= f.giveUpAt) {
		return true
	}
	return f.place.self < 0 || len(f.waits) == 0 && f.replaceable()
}

// replaceable reports whether another owner has every committed version that this node had. After a move, only half of an even list may have it.
func (f *refetch) replaceable() bool {
	pl := &f.place
	return !pl.leads() || pl.lead > 2 || pl.lead == 2 && pl.ring.Since(pl.number) <= 1
}

// receive handles all messages about the register.
func (f *refetch) receive(from object.NodeID, message wire.Message) {
	m, ok := message.(*wire.Promise)
	if !ok {
		f.out.reject(from, message, wire.StatusUnable)
		return
	}
	if f.found == nil || m.Asker != f.opts.Inc || m.ID != f.id || f.out.outdated(from, &m.Header, m.Status) || m.Status != wire.StatusOK {
		return
	}
	f.found.Copy(m)
	f.waits = slices.DeleteFunc(f.waits, func(id object.NodeID) bool { return id == from })
	f.agenda.add(work{kind: workSettle})
}

// finish stores the register. The node may lack the rows of any entry that was dropped before.
func (f *refetch) finish(now Time) {
	v := f.voter
	f.found.MissUpTo(f.host.Now())
	v.acceptor, v.lost, f.out.undo.settles = f.found, nil, now
	v.store(register.Change{Writes: f.found.Rows(), Sync: true})
	f.agenda.wake(now)
}
