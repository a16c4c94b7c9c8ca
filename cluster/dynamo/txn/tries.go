package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A node that does not know the outcome of its client's transaction sends the transaction again. The leader makes sure that at most one try
// is committed (docs/design/replication.md#recovery). A first try that is younger than the ballot runs at once. Any other try waits for a search:
//
//	an entry has the receipt, or an owner has it    the receipt is the answer
//	a majority lacks the receipt                    this try runs, and earlier tries cannot be staged any more
//	too many owners have lost their receipts        this try is refused
//
// The first try of a blind write may have been tentative, and only one follower may have its rows. So its receipt is the answer only after
// the transaction has read these rows, and written them back.

const (
	// Searches are forgotten when there are more than maxSearches, or keepSearches after the last one began. Their tries then search again.
	maxSearches  = 16 << 10
	keepSearches = 10_000 * timing.Millisecond
)

// tries is the leader's knowledge of the transactions that may have several tries. It lasts for one ballot.
type tries struct {
	*local.Env
	leader *leader
	ops    *inflight.Table

	ballot wire.Ballot
	// Invariant: a transaction that was born at since or later, and has no search, has no committed or staged repeat.
	since    object.HLC
	searches map[wire.Origin]*search // of the latest try of each transaction
	byID     map[uint64]*search
	youngest object.HLC // the latest birth in searches

	askAt, forgetAt timing.Time // 0: not due
}

// search looks for the receipt of a transaction, for one try.
type search struct {
	try            request.Try
	id             uint64 // of its questions
	begunAt, askAt timing.Time

	answered, lacking inflight.NodeSet // owners
	absent            bool             // a majority lacks the receipt

	found  bool
	holder object.NodeID // of the receipt
	reply  []byte
	entry  *register.Proposal // that has the receipt; nil if it is dropped
	round  uint64             // proves that the receipt is not of a later ballot, whose rows a majority may still lack
}

// begin is called in each step under a ballot that leads. Promises carry the clock, so the clock is above the birth of every transaction
// that an earlier ballot has committed.
func (t *tries) begin() {
	if p := t.leader.proposer; t.ballot != p.Ballot() {
		*t = tries{Env: t.Env, leader: t.leader, ops: t.ops, ballot: p.Ballot()}
		if !p.First() {
			t.since = t.Host.Now()
		}
	}
}

// permits reports whether a request may be staged now.
func (t *tries) permits(r *request.Call) bool {
	try := r.Try()
	if try.Born == 0 || r.Holder != 0 {
		return true
	}
	if s := t.searches[try.Origin]; s != nil {
		return s.try == try && s.absent
	}
	return try.Number == 0 && try.Born >= t.since
}

// resolve advances the search of a request that is not permitted. It reports whether the request is to be answered, with err or from a receipt.
func (t *tries) resolve(now timing.Time, op *inflight.Op) (ended bool, err error) {
	r := op.Req
	try := r.Try()
	s := t.searches[try.Origin]
	if s == nil || s.try.Number < try.Number {
		s = t.open(now, try)
	}
	switch {
	case s.try != try:
		return true, request.ErrOtherTry
	case s.absent:
		return false, nil
	case !s.found:
		open := t.ask(now, s)
		return !open, request.ErrOtherTry
	case !t.leader.proposer.Confirmed(s.round) || s.entry != nil && !s.entry.Spread:
		return false, nil
	case !MajorityMeets(r.WriteLevel.Level):
		return true, request.ErrUnanswerable
	}
	r.TakeReceipt(s.reply)
	if op.Reads.Blind && s.entry == nil {
		r.Holder, r.Unbatched = s.holder, true
		return false, nil
	}
	return true, nil
}

// nextSearcher returns the owner that should repeat the undecided search for a blind write, or 0. A cut link can hide the only follower
// that has the write from its primary, but not from the other follower. A try moves only down the list, so it cannot go in a circle.
func (t *tries) nextSearcher(op *inflight.Op) object.NodeID {
	try := op.Req.Try()
	s := t.searches[try.Origin]
	if s.try != try || s.found || !op.Reads.Blind || op.Req.StaysHere() || s.answered == 1<<len(t.Place.IDs)-1 {
		return 0
	}
	for i := t.Place.Self + 1; i < t.Place.Lead; i++ {
		if s.answered.Has(i) {
			return t.Place.IDs[i]
		}
	}
	return 0
}

// open begins a search. An entry is dropped only when a majority has its receipts, so the entries and any majority cannot both miss a commit.
func (t *tries) open(now timing.Time, try request.Try) *search {
	if len(t.byID) >= maxSearches {
		t.forget()
	}
	if t.searches == nil {
		t.searches, t.byID = map[wire.Origin]*search{}, map[uint64]*search{}
	}
	s := &search{try: try, id: t.Out.NextID(), begunAt: now}
	t.searches[try.Origin], t.byID[s.id] = s, s
	t.youngest, t.forgetAt = max(t.youngest, try.Born), now+keepSearches
	t.Receipts.NoteSearch(try.Born)
	t.wake()
	for _, e := range t.leader.proposer.Proposals() {
		if i := slices.IndexFunc(e.Receipts, func(r wire.Receipt) bool { return r.Origin == try.Origin }); i >= 0 {
			s.entry = e
			t.count(s, t.Place.Self, &wire.Recalled{Found: true, Body: e.Receipts[i].Reply})
			return s
		}
	}
	t.count(s, t.Place.Self, t.ops.Recall(t.question(s)))
	return s
}

func (t *tries) question(s *search) *wire.Recall {
	return &wire.Recall{Header: t.Out.Header(s.id, 0), Origin: s.try.Origin, Born: s.try.Born}
}

// ask asks the live owners that have not answered, if that is due. It returns false if there is no such owner.
func (t *tries) ask(now timing.Time, s *search) (open bool) {
	due := s.askAt <= now
	for i, id := range t.Place.IDs {
		if s.answered.Has(i) || !t.Alive(id) {
			continue
		}
		open = true
		if due {
			s.askAt = now + timing.RepeatPause(timing.VoteAgainAfter, now-s.begunAt)
			t.Out.Send(id, t.question(s))
		}
	}
	if open && (t.askAt == 0 || s.askAt < t.askAt) {
		t.askAt = s.askAt
		t.wake()
	}
	return open
}

func (t *tries) receive(from object.NodeID, m *wire.Recalled) {
	s, owner := t.byID[m.ID], slices.Index(t.Place.IDs, from)
	if s != nil && owner >= 0 && t.leader.holds(t.ballot) {
		t.count(s, owner, m)
	}
}

// count counts an owner's answer. An owner that may have lost the receipt abstains.
func (t *tries) count(s *search, owner int, m *wire.Recalled) {
	s.answered |= 1 << owner
	switch {
	case s.found || s.absent:
		return
	case m.Found:
		s.found, s.reply, s.round = true, m.Body, t.leader.proposer.Confirm()
		s.holder = t.Place.IDs[owner]
	case m.Horizon <= s.try.Born:
		s.lacking |= 1 << owner
		s.absent = local.Majority(t.Place.Replicas, s.lacking.Has)
	}
	t.leader.follower.Kick()
}

func (t *tries) forget() {
	t.since = max(t.since, t.youngest+1)
	t.searches, t.byID, t.forgetAt = nil, nil, 0
}

// tick is followed by a pass over the queue, which asks again.
func (t *tries) tick(now timing.Time) {
	t.askAt = 0
	if t.forgetAt != 0 && t.forgetAt <= now {
		t.forget()
	}
}

func (t *tries) wake() {
	for _, at := range [...]timing.Time{t.askAt, t.forgetAt} {
		if at != 0 {
			t.Agenda.Wake(at)
		}
	}
}

// gatherAtHolder makes a transaction that has found the receipt of a tentative write read the owner which has that receipt.
func (t *tries) gatherAtHolder(op *inflight.Op) {
	holder := op.Index(op.Req.Holder)
	if holder < 0 || holder == op.Self || !t.Place.TwoDecide() {
		return
	}
	for i := range op.Replicas {
		if i != op.Self && i != holder {
			op.Tally.Fail(i)
		}
	}
}

// MajorityMeets reports whether rows at a majority meet a write level. Only then can a receipt answer a transaction.
func MajorityMeets(l quorum.Level) bool {
	return l != quorum.All && l != quorum.EachQuorum && l != quorum.LocalQuorum && (l <= quorum.Two || l > quorum.MaxReplicas)
}
