package cluster

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// spanGate lets this node's transactions over several slots take turns if they are known to share a key. They would otherwise take keys from
// each other at the primaries. Writes that wait for the same turn run as one batch, and so do the pipelined writes of one client.
//
// Nothing depends on the gate but speed, so a transaction goes past it if no turn has ended for a while. While turns end it waits
// longer, or an overloaded node would send all its transactions to the same keys at once.
type spanGate struct {
	secret object.Secret
	batch  func([]Op) (Op, int)                    // Options.Batch
	cached func(name []byte) int64                 // dynamo.Options.Lifetime
	run    func(op Op, members []*Span) (done int) // spanHost.run
	wait   time.Duration

	mu      sync.Mutex
	turns   uint64          // how many have ended
	waiting []*passenger    // in the order of their arrival
	busy    map[uint64]bool // the keys of the transactions that run
	wanted  map[uint64]bool // the keys of waiting
}

// passenger is a transaction at the gate, or a batch of one client's transactions.
type passenger struct {
	op    Op
	spans []*Span
	keys  []uint64
	joins bool        // it may be a member of a batch
	turn  chan *group // the group that it is to run, or nil if it was in another's batch
	ran   bool        // it has had its run, unless that was in another's batch which failed. Set before turn gets nil, like done
	done  int         // how many of the first spans have their results

	waits     int    // how often spanGate.wait has passed
	turnsSeen uint64 // spanGate.turns at that time
}

// group is the transactions that have one turn.
type group struct {
	op      Op
	members []*passenger
}

const (
	// maxGroup limits a batch. Each member may need round trips of its own, during which the keys of all members are locked.
	maxGroup = 32
	// maxMemberKeys and maxMemberBytes limit a member of a batch.
	maxMemberKeys, maxMemberBytes = 64, 32 << 10
)

// pass runs the transactions of one client in their order, each when it is its turn.
func (g *spanGate) pass(spans []*Span) {
	for singly := 0; len(spans) > 0; {
		p := g.single(spans[0])
		if singly <= 0 {
			g.extend(p, spans[1:])
		}
		if turn := g.await(p); turn != nil {
			g.lead(turn)
		}
		if !p.ran {
			p.done = g.run(p.op, p.spans)
		}
		if singly -= p.done; p.done == 0 {
			singly = len(p.spans)
		} else if errors.Is(spans[p.done-1].Err, ErrAlone) {
			for _, s := range spans[p.done:] {
				s.Err = ErrAlone
			}
			return
		}
		spans = spans[p.done:]
	}
}

func (g *spanGate) single(s *Span) *passenger {
	p := &passenger{op: s.Op, spans: []*Span{s}, turn: make(chan *group, 1)}
	p.keys, p.joins = g.keysOf(s)
	return p
}

// keysOf returns the keys that a transaction is known to want, and whether it may be a member of a batch.
func (g *spanGate) keysOf(s *Span) (ids []uint64, joins bool) {
	keys, needs := s.Op.Reads().Keys, dynamo.NeedsOf(s.Op)
	if needs.Guess != nil {
		keys = slices.Concat(keys, needs.Guess.Likely())
	}
	joins = g.batch != nil && s.Write && len(keys) <= maxMemberKeys && needs.Bytes <= maxMemberBytes
	for _, k := range keys {
		ids = append(ids, g.secret.KeyHash(k.Name)<<8|uint64(k.DB))
		joins = joins && (g.cached == nil || g.cached(k.Name) == 0) // a cache's key gets its expiry too late for the next member
	}
	return ids, joins
}

// extend makes a passenger the batch of its transaction and the client's next ones, as far as they can join it.
func (g *spanGate) extend(p *passenger, next []*Span) {
	ops, keys := []Op{p.op}, [][]uint64{p.keys}
	for _, s := range next[:min(len(next), maxGroup-1)] {
		ids, joins := g.keysOf(s)
		if !p.joins || !joins || !alike(s, p.spans[0]) {
			break
		}
		ops, keys = append(ops, s.Op), append(keys, ids)
	}
	if len(ops) < 2 {
		return
	}
	if all, n := g.batch(ops); n > 1 {
		p.op, p.spans, p.keys, p.joins = all, append(p.spans, next[:n-1]...), slices.Concat(keys[:n]...), false
	}
}

func alike(a, b *Span) bool {
	return a.ReadLevel == b.ReadLevel && a.WriteLevel == b.WriteLevel && a.Limits == b.Limits
}

func (g *spanGate) await(p *passenger) *group {
	g.mu.Lock()
	if g.busy == nil {
		g.busy, g.wanted = make(map[uint64]bool), make(map[uint64]bool)
	}
	if !p.meets(g.busy) && !p.meets(g.wanted) {
		p.mark(g.busy)
		g.mu.Unlock()
		return &group{p.op, []*passenger{p}}
	}
	g.waiting = append(g.waiting, p)
	p.mark(g.wanted)
	p.turnsSeen = g.turns
	g.mu.Unlock()
	timer := time.NewTimer(g.wait)
	defer timer.Stop()
	for {
		select {
		case turn := <-p.turn:
			return turn
		case <-timer.C:
			if g.leave(p) {
				return nil
			}
			timer.Reset(g.wait) // even in a batch, which may leave it out
		}
	}
}

// maxWaits is after how many of spanGate.wait a transaction goes past the gate in any case. The turns that end may be those of other keys.
const maxWaits = 8

// leave takes a transaction out of the queue if it is there and has waited for long enough, and reports whether it has.
func (g *spanGate) leave(p *passenger) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.waits++; p.turnsSeen != g.turns && p.waits < maxWaits {
		p.turnsSeen = g.turns
		return false
	}
	i := slices.Index(g.waiting, p)
	if i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
		g.nextTurnsLocked()
	}
	return i >= 0
}

// lead runs a group, and ends its turn. Members that the batch has left out wait again. After a failure each member runs by itself.
func (g *spanGate) lead(turn *group) {
	var spans []*Span
	for _, p := range turn.members {
		spans = append(spans, p.spans...)
	}
	done := 0
	defer func() { // also after a panic, or the members would wait for ever
		g.mu.Lock()
		defer g.mu.Unlock()
		g.turns++
		for i, p := range turn.members {
			for _, k := range p.keys {
				delete(g.busy, k)
			}
			if p.ran, p.done = i < done || len(turn.members) == 1, min(max(done-i, 0), len(p.spans)); i > 0 && (p.ran || done == 0) {
				p.turn <- nil
			}
		}
		if done > 0 && done < len(turn.members) {
			g.waiting = slices.Insert(g.waiting, 0, turn.members[done:]...)
		}
		g.nextTurnsLocked()
	}()
	done = g.run(turn.op, spans)
}

// nextTurnsLocked gives a turn to each waiting transaction whose keys are neither busy nor wanted by an earlier one.
func (g *spanGate) nextTurnsLocked() {
	clear(g.wanted)
	for i := 0; i < len(g.waiting); {
		p := g.waiting[i]
		if p.meets(g.busy) || p.meets(g.wanted) {
			p.mark(g.wanted)
			i++
			continue
		}
		turn := g.groupLocked(p, g.waiting[i+1:])
		for _, member := range turn.members {
			member.mark(g.busy)
		}
		g.waiting = slices.DeleteFunc(g.waiting, func(o *passenger) bool { return slices.Contains(turn.members, o) })
		p.turn <- turn
	}
	if len(g.waiting)+len(g.busy) == 0 {
		g.busy, g.wanted = nil, nil // a large transaction leaves no large maps
	}
}

// groupLocked returns the group of a transaction, with the later ones that share a key with it and can join it.
func (g *spanGate) groupLocked(first *passenger, later []*passenger) *group {
	members, ops := []*passenger{first}, []Op{first.op}
	if first.joins && len(later) > 0 {
		keys := make(map[uint64]bool)
		first.mark(keys)
		for _, p := range later {
			if p.joins && alike(p.spans[0], first.spans[0]) && len(members) < maxGroup && p.meets(keys) && !p.meets(g.busy) && !p.meets(g.wanted) {
				members, ops = append(members, p), append(ops, p.op)
				p.mark(keys)
			}
		}
	}
	if len(ops) > 1 {
		if all, n := g.batch(ops); n > 1 {
			return &group{all, members[:n]}
		}
	}
	return &group{first.op, members[:1]}
}

func (p *passenger) meets(keys map[uint64]bool) bool {
	return len(keys) > 0 && slices.ContainsFunc(p.keys, func(k uint64) bool { return keys[k] })
}

func (p *passenger) mark(keys map[uint64]bool) {
	for _, k := range p.keys {
		keys[k] = true
	}
}
