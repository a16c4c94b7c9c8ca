package paxos

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/internal/invariants"
)

// MaxVoters is how many voters a register can have.
const MaxVoters = 7

// maxOut bounds the messages that wait for Ready. It is more than one step makes; further ones are lost, as on a network.
const maxOut = 64

// The defaults of Config.
const (
	defaultRetry    = 250 * Millisecond
	defaultRetryMax = 8000 * Millisecond
)

// Config says which register a node opens.
type Config struct {
	Self   NodeID
	Epoch  uint64   // of the document to be decided; at least 1
	Parent Hash     // the hash of the document of Epoch-1
	Voters []NodeID // of the document of Epoch-1: 1..MaxVoters, each once, in any order
	// Seed is for the jitter of retries. It should differ between nodes.
	Seed uint64
	// Retry is how long a proposer waits for answers at first (250 ms), RetryMax the longest wait (8 s). Two proposers stop
	// disturbing each other once the waits are several times as long as two round trips with their syncs.
	Retry, RetryMax Time
}

// The errors of New, Propose and Receive, beside ErrMalformed. They are wrapped.
var (
	ErrConfig = errors.New("paxos: bad register")
	// ErrState: the state is not of this register. If its Parent differs, it is of another lineage and void.
	ErrState = errors.New("paxos: state of another register")
	// ErrValue: a value is 1..MaxValue bytes.
	ErrValue = errors.New("paxos: bad value")
	// ErrElsewhere: the message is for another register or node. See Judge for other epochs.
	ErrElsewhere = errors.New("paxos: message for another register")
	// ErrNotVoter: this node does not vote here, or the answer is from a node that does not.
	ErrNotVoter = errors.New("paxos: not a voter")
	// ErrConflict: two values under one ballot, or two decided ones. A node breaks the rules, has forgotten its stored state, or
	// runs twice. Stop and tell the operator.
	ErrConflict = errors.New("paxos: two values where there can be one")
)

// Stats counts what a register did in this life.
type Stats struct {
	Ballots uint64 // begun
	Outbid  uint64 // those that a voter outbid by promising a later ballot
	Resent  uint64 // how often a wait ran out and the silent voters were asked again
	Refused uint64 // messages that Receive returned an error for
	Dropped uint64 // messages dropped because too many waited for Ready
}

// Ready is what a driver has to do after a step, in this order.
type Ready struct {
	// State, unless nil, must be durable before Messages are sent and Decided or Fetch is acted on. It is all of the
	// state: it replaces what was stored for this register before.
	State *State
	// Messages may be lost, doubled or sent in any order.
	Messages []Message
	// Decided, unless nil, is the register's value. It is reported once in each life.
	Decided []byte
	// Fetch, unless zero, is a node that knows documents up to epoch FetchTo, this register's among them.
	Fetch   NodeID
	FetchTo uint64
}

// Register is one node's part in deciding one epoch: acceptor (if it is a voter), proposer (after Propose) and learner. It is not
// safe for concurrent use.
type Register struct {
	cfg      Config // Voters sorted
	rng      *rand.Rand
	me       int // this node's index in Voters; -1: it is no voter
	state    State
	proposal proposal
	stats    Stats

	// The effects that Ready has not returned yet.
	changed bool
	untold  bool
	out     []Message
	fetch   NodeID
	fetchTo uint64
}

// New opens a register. restored is its stored state, nil if none was ever stored. A state that was stored and cannot be read is
// not the same as none: that node must not vote again under its id.
func New(cfg Config, restored *State) (*Register, error) {
	cfg.Voters = slices.Clone(cfg.Voters)
	slices.Sort(cfg.Voters)
	n := len(cfg.Voters)
	if cfg.Self == 0 || cfg.Epoch == 0 || n == 0 || n > MaxVoters || cfg.Voters[0] == 0 || len(slices.Compact(slices.Clone(cfg.Voters))) != n {
		return nil, fmt.Errorf("%w: node %016x, epoch %d, voters %016x", ErrConfig, uint64(cfg.Self), cfg.Epoch, cfg.Voters)
	}
	if cfg.Retry <= 0 {
		cfg.Retry = defaultRetry
	}
	if cfg.RetryMax <= 0 {
		cfg.RetryMax = defaultRetryMax
	}
	r := &Register{
		cfg: cfg, me: slices.Index(cfg.Voters, cfg.Self),
		rng:   rand.New(rand.NewPCG(cfg.Seed, cfg.Epoch)),
		state: State{Epoch: cfg.Epoch, Parent: cfg.Parent},
	}
	if restored == nil {
		return r, nil
	}
	if err := restored.check(); err != nil {
		return nil, fmt.Errorf("restore register: %w", err)
	}
	if restored.Epoch != cfg.Epoch || restored.Parent != cfg.Parent {
		return nil, fmt.Errorf("%w: epoch %d after %x, want %d after %x", ErrState, restored.Epoch, restored.Parent[:4], cfg.Epoch, cfg.Parent[:4])
	}
	r.state = *restored
	r.untold = restored.Decided
	return r, nil
}

// Ready returns the effects of the steps since the last call. Call it after every step.
func (r *Register) Ready() Ready {
	rd := Ready{Messages: r.out, Fetch: r.fetch, FetchTo: r.fetchTo}
	if r.changed {
		state := r.state
		rd.State = &state
	}
	if r.untold {
		rd.Decided = r.state.Value
	}
	r.out, r.changed, r.untold, r.fetch, r.fetchTo = nil, false, false, 0, 0
	return rd
}

// Receive handles a message. After an error nothing has changed. Only ErrConflict needs more than counting.
func (r *Register) Receive(now Time, m Message) error {
	if invariants.Enabled {
		defer r.state.assertSince(r.state)
	}
	err := r.receive(now, &m)
	if err != nil {
		r.stats.Refused++
		return fmt.Errorf("receive %s of %x at epoch %d: %w", m.Kind, uint64(m.From), m.Epoch, err)
	}
	return nil
}

func (r *Register) receive(now Time, m *Message) error {
	if err := m.check(); err != nil {
		return err
	}
	if m.To != r.cfg.Self || m.Epoch != r.cfg.Epoch || m.Parent != r.cfg.Parent {
		return fmt.Errorf("%w: to %x, after %x", ErrElsewhere, uint64(m.To), m.Parent[:4])
	}
	switch {
	case m.Kind == Decided:
		return r.learn(m.Value)
	case m.Kind == Elsewhere:
		r.elsewhere(m)
		return nil
	case r.state.Decided: // the sender does not know it
		r.send(Message{Kind: Decided, To: m.From, Value: r.state.Value})
		return nil
	case m.Kind == Prepare:
		return r.prepare(m)
	case m.Kind == Accept:
		return r.accept(m)
	}
	return r.answer(now, m)
}

// learn records that a value is decided.
func (r *Register) learn(value []byte) error {
	if r.state.Decided {
		if !bytes.Equal(value, r.state.Value) {
			return ErrConflict
		}
		return nil
	}
	r.state.Decided, r.state.Value, r.state.Accepted = true, value, Ballot{}
	r.proposal = proposal{}
	r.changed, r.untold = true, true
	return nil
}

// elsewhere handles a message of a node that is at another register. A node that is behind learns that from our request.
func (r *Register) elsewhere(m *Message) {
	if m.Known >= r.cfg.Epoch && m.Known > r.fetchTo && !r.state.Decided {
		r.fetch, r.fetchTo = m.From, m.Known
	}
}

// send queues a message of this register.
func (r *Register) send(m Message) {
	if len(r.out) >= maxOut {
		r.stats.Dropped++
		return
	}
	m.Epoch, m.Parent, m.From = r.cfg.Epoch, r.cfg.Parent, r.cfg.Self
	r.out = append(r.out, m)
}

// Unfinished returns a value that this node has accepted and whose fate it does not know; nil if there is none. Its proposer may
// be dead. A node that has waited long enough proposes the value again, and so learns what is decided.
func (r *Register) Unfinished() []byte {
	if r.state.Decided {
		return nil
	}
	return r.state.Value
}

// Stats returns the counts of this life.
func (r *Register) Stats() Stats { return r.stats }
