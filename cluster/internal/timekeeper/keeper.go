package timekeeper

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Keeper runs the polls of a node's Agreement, and answers those of other members.
type Keeper struct {
	view  *view.View
	asks  *ask.Exchange
	log   *slog.Logger
	ready chan struct{}

	// What was last logged; used by Run only:
	era   object.Era
	wrong bool

	mu        sync.Mutex
	agreement *Agreement
}

// New returns the keeper of a view's clock, and registers its question. stored is the era in which the node stopped.
func New(v *view.View, asks *ask.Exchange, stored object.Era, log *slog.Logger) *Keeper {
	k := &Keeper{view: v, asks: asks, log: log, ready: make(chan struct{}), era: stored}
	k.agreement = NewAgreement(v.Clock, k.now, v.Alone())
	asks.HandleInline(ask.Clock, k.answer)
	return k
}

func (k *Keeper) now() time.Duration { return time.Duration(k.view.Time()) }

// Ready is closed when Agreement.Ready turns true.
func (k *Keeper) Ready() <-chan struct{} { return k.ready }

// Confirmed reports whether a poll has confirmed the node's present.
func (k *Keeper) Confirmed() bool { return locked(k, (*Agreement).Vote).Confirmed }

func locked[T any](k *Keeper, method func(*Agreement) T) T {
	k.mu.Lock()
	defer k.mu.Unlock()
	return method(k.agreement)
}

func (k *Keeper) answer(from object.NodeID, h wire.Header, body []byte) {
	k.mu.Lock()
	k.agreement.Hear(decodeVote(body, h.HLC))
	vote := k.agreement.Vote()
	k.mu.Unlock()
	k.asks.Reply(from, h, wire.StatusOK, vote.encode())
}

// Run polls whenever that is due, until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	setReady := sync.OnceFunc(func() { close(k.ready) })
	tick := time.NewTicker(Interval)
	defer tick.Stop()
	for {
		if locked(k, (*Agreement).Ready) {
			setReady()
			k.logChanges()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if locked(k, (*Agreement).Due) {
			others := k.view.Others()
			answers := k.poll(ctx, others)
			k.mu.Lock()
			k.agreement.Decide(len(others)+1, answers)
			k.mu.Unlock()
		}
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
			if m.Status != wire.StatusOK || m.Asker != k.view.Inc {
				arrived <- nil
				return
			}
			arrived <- &Answer{Vote: decodeVote(m.Body, m.HLC), Asked: asked, Received: k.now()}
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
	if t.Era != k.era {
		k.log.Warn("the time was set back", "corrections_left", int(object.LastEra-t.Era))
	}
	wrong := !k.view.Clock.Agree(t.WallAhead(), 0)
	switch {
	case wrong && !k.wrong:
		k.log.Warn("this machine's clock differs from the cluster's time, and is not used", "ahead_seconds", float64(t.WallAhead())/1000,
			"next", "run NTP on all nodes")
	case !wrong && k.wrong:
		k.log.Info("this machine's clock agrees with the cluster's time again")
	}
	k.era, k.wrong = t.Era, wrong
}
