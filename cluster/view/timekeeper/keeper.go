package timekeeper

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Keeper runs the polls of a node's Agreement, and answers those of other members.
type Keeper struct {
	view  *view.View
	asks  *ask.Exchange
	log   *slog.Logger
	ready chan struct{}

	// What was last logged; used by Run only:
	era            object.EraID
	wrong, guessed bool

	mu        sync.Mutex
	agreement *Agreement
}

// New returns the keeper of a view's clock, and registers its question. stored is the era in which the node stopped.
func New(v *view.View, asks *ask.Exchange, stored object.EraID, log *slog.Logger) *Keeper {
	k := &Keeper{view: v, asks: asks, log: log, ready: make(chan struct{}), era: stored}
	k.agreement = NewAgreement(v.Clock, k.now)
	asks.HandleInline(ask.Clock, k.answer)
	return k
}

func (k *Keeper) now() time.Duration { return time.Duration(k.view.Time()) }

// Need is Agreement.Need. Its result is closed when Agreement.Ready turns true, or Run has ended.
func (k *Keeper) Need() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.agreement.Need()
	return k.ready
}

func locked[T any](k *Keeper, method func(*Agreement) T) T {
	k.mu.Lock()
	defer k.mu.Unlock()
	return method(k.agreement)
}

func (k *Keeper) answer(from object.NodeID, h wire.Header, body []byte) {
	k.mu.Lock()
	if v, ok := decodeVote(body); ok {
		k.agreement.Hear(v)
	}
	vote := k.agreement.Vote()
	k.mu.Unlock()
	k.asks.Reply(from, h, wire.StatusOK, vote.encode())
}

// Run polls whenever that is due, until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	setReady := sync.OnceFunc(func() { close(k.ready) })
	defer setReady()
	for {
		if locked(k, (*Agreement).Ready) {
			setReady()
			k.logChanges()
		}
		select {
		case <-ctx.Done():
			return
		case <-stdx.Tick(Interval):
		}
		if locked(k, (*Agreement).Due) {
			k.decide(ctx)
		}
	}
}

func (k *Keeper) decide(ctx context.Context) {
	others := k.view.Others()
	answers := k.poll(ctx, others)
	k.mu.Lock()
	defer k.mu.Unlock()
	if moved := k.agreement.Decide(len(others)+1, answers); moved {
		k.view.ForgetRefusals() // they were judged by a wrong time
	}
}

// poll also asks the members that count as unreachable because of their clocks.
func (k *Keeper) poll(ctx context.Context, others []object.NodeID) (answers []Answer) {
	ctx, cancel := context.WithTimeout(ctx, AnswerWithin)
	defer cancel()
	arrived := make(chan *Answer, len(others)) // nil for a member that has failed
	question, asked := locked(k, (*Agreement).Vote).encode(), k.now()
	for _, to := range others {
		id := k.asks.Expect(0, func(m *wire.Answer) {
			vote, ok := decodeVote(m.Body)
			if !ok || m.Status != wire.StatusOK || m.Asker != k.view.Inc {
				arrived <- nil
				return
			}
			arrived <- &Answer{Vote: vote, Asked: asked, Received: k.now()}
		})
		defer k.asks.Forget(id)
		sent := k.asks.Send(to, id, ask.Clock, question, AnswerWithin)
		if !sent {
			arrived <- nil
		}
	}
	for range others {
		select {
		case <-ctx.Done():
			return answers
		case a := <-arrived:
			if a != nil {
				answers = append(answers, *a)
			}
		}
	}
	return answers
}

func (k *Keeper) logChanges() {
	t := k.view.Clock.Times()
	if t.EraID != k.era {
		k.log.Warn("the time was set back", "corrections_left", t.EraID.Left())
	}
	switch {
	case !t.Confirmed && !k.guessed:
		k.log.Warn("no majority of the members has confirmed the time, so this node refuses the levels that need a majority",
			"next", "start more members, and run NTP on all nodes")
	case t.Confirmed && k.guessed:
		k.log.Info("a majority of the members has confirmed the time")
	}
	wrong := !k.view.Clock.Agree(t.WallAhead(), 0)
	switch {
	case wrong && !k.wrong && t.WallAhead() < 0 && t.EraID.Left() == 0:
		k.log.Warn("the time is ahead of this machine's clock, and no correction is left", "ahead_seconds", float64(-t.WallAhead())/1000,
			"next", "run rondo status")
	case wrong && !k.wrong:
		k.log.Warn("this machine's clock differs from the cluster's time, and is not used", "ahead_seconds", float64(t.WallAhead())/1000,
			"next", "run NTP on all nodes")
	case !wrong && k.wrong:
		k.log.Info("this machine's clock agrees with the cluster's time again")
	}
	k.era, k.wrong, k.guessed = t.EraID, wrong, !t.Confirmed
}
