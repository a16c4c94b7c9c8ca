package keeper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Options describe the node, its stored ring document, and how the keeper acts on decisions. All but Document, Register,
// Seed and the limits must be set.
type Options struct {
	Self     object.NodeID
	Inc      object.Incarnation
	Document *ring.Document // nil: the node waits for admission
	Register []byte
	Auto     bool
	Seed     uint64
	Limits   epoch.Limits

	// Send sends a message to a node, or loses it. It must not block.
	Send func(to object.NodeID, m wire.Message) bool
	// Save stores its argument in one batch, synced. The keeper stops after an error.
	Save func(epoch.Save) error
	// Adopt switches all partitions of the node to the document's ring and returns true. If it returns false, Keeper.Adopted must
	// be called once they have switched.
	Adopt func(*ring.Document) bool
	// Event reports what happened. The node must stop after EventConflict, and after an error of Save (Kind 0). After
	// EventRemoved it must serve no clients, and stop some seconds later: until then the keeper tells the other nodes what it
	// knows.
	Event  func(epoch.Event)
	Logger *slog.Logger
}

// Keeper takes a node from ring to ring: it drives the epoch.Machine. One goroutine of its own calls the funcs of its options.
type Keeper struct {
	o       Options
	machine *epoch.Machine
	started time.Time
	inbox   chan func(now epoch.Time)
	newest  atomic.Uint64 // the newest epoch that was reported
	bad     atomic.Uint64 // invalid messages

	waiting map[uint64]chan epoch.Outcome // by command; used by the goroutine only

	ctx  context.Context
	stop context.CancelFunc
	done sync.WaitGroup
}

// maxInbox bounds the inputs that wait for a keeper. More are lost, as on a network.
const maxInbox = 512

// ErrStopped is returned by a keeper that was closed, or that has failed.
var ErrStopped = errors.New("cluster: the node takes no part in changes of the ring any more")

// New makes a keeper, which does nothing before Start.
func New(o Options) (*Keeper, error) {
	k := &Keeper{o: o, started: time.Now(), inbox: make(chan func(epoch.Time), maxInbox), waiting: map[uint64]chan epoch.Outcome{}}
	if k.o.Logger == nil {
		k.o.Logger = slog.New(slog.DiscardHandler)
	}
	m, err := epoch.New(k.now(), epoch.Options{
		Self: ring.NodeID(o.Self), Inc: uint64(o.Inc), Document: o.Document, Register: o.Register, Auto: o.Auto, Seed: o.Seed, Limits: o.Limits,
	})
	if err != nil {
		return nil, err
	}
	k.machine = m
	if o.Document != nil {
		k.newest.Store(uint64(o.Document.Epoch))
	}
	k.ctx, k.stop = context.WithCancel(context.Background())
	return k, nil
}

// Start starts the keeper. From now on it takes messages.
func (k *Keeper) Start() { k.done.Go(k.run) }

// Close stops the keeper. None of its funcs is called after it has returned.
func (k *Keeper) Close() {
	k.stop()
	k.done.Wait()
}

func (k *Keeper) now() epoch.Time { return epoch.Time(time.Since(k.started)) }

// run is the goroutine that steps the machine.
func (k *Keeper) run() {
	defer k.stop()
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		if !k.carryOut() {
			return
		}
		if at, ok := k.machine.NextTimer(); ok {
			t.Reset(max(0, time.Duration(at-k.now())))
		}
		select {
		case <-k.ctx.Done():
			return
		case step := <-k.inbox:
			step(k.now())
		case <-t.C:
			k.machine.Tick(k.now())
		}
	}
}

// carryOut does what the machine asks for; false when the keeper must stop.
func (k *Keeper) carryOut() bool {
	for {
		rd := k.machine.Ready()
		if rd.Empty() {
			return true
		}
		if rd.Save != nil {
			if err := k.o.Save(*rd.Save); err != nil {
				k.o.Event(epoch.Event{Text: fmt.Sprintf("the ring cannot be stored: %v", err)})
				return false
			}
		}
		for _, e := range rd.Messages {
			m := &wire.Ring{Body: e.Body}
			if d := k.machine.Document(); d != nil {
				m.Epoch = uint64(d.Epoch)
			}
			k.o.Send(object.NodeID(e.To), m)
		}
		for _, o := range rd.Outcomes {
			if ch := k.waiting[o.ID]; ch != nil {
				ch <- o
				delete(k.waiting, o.ID)
			}
		}
		for _, e := range rd.Events {
			k.o.Event(e)
			if e.Kind == epoch.EventConflict {
				return false
			}
		}
		if rd.Adopt != nil && k.o.Adopt(rd.Adopt) {
			k.machine.Adopted(k.now(), rd.Adopt.Epoch)
		}
	}
}

// offer queues an input, or loses it and returns false.
func (k *Keeper) offer(step func(now epoch.Time)) (taken bool) {
	select {
	case k.inbox <- step:
		return true
	default:
		return false
	}
}

// put queues an input, and waits if the inbox is full. It fails when the keeper has stopped or ctx has ended.
func (k *Keeper) put(ctx context.Context, step func(now epoch.Time)) error {
	select {
	case k.inbox <- step:
		return nil
	case <-k.ctx.Done():
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Receive takes a message of another node's keeper. It does not wait.
func (k *Keeper) Receive(from object.NodeID, m *wire.Ring) {
	k.offer(func(now epoch.Time) {
		if err := k.machine.Receive(now, ring.NodeID(from), m.Body); err != nil {
			if k.bad.Add(1) == 1 || !errors.Is(err, epoch.ErrForeign) {
				k.o.Logger.Warn("a message about the ring is refused", "node", fmt.Sprintf("%016x", uint64(from)), "error", err)
			}
		}
	})
}

// Newer reports the epoch of a node, from a message or from gossip. It does not wait, and returns at once for a known epoch.
func (k *Keeper) Newer(from object.NodeID, e ring.Epoch) {
	for {
		known := k.newest.Load()
		if uint64(e) <= known {
			return
		}
		if k.newest.CompareAndSwap(known, uint64(e)) {
			break
		}
	}
	k.offer(func(now epoch.Time) {
		k.machine.Newer(now, ring.NodeID(from), e)
		if d := k.machine.Document(); d == nil || d.Epoch < e {
			k.newest.Store(0) // the input was lost: accept the next report
			if d != nil {
				k.newest.Store(uint64(d.Epoch))
			}
		}
	})
}

// View reports what gossip shows. It does not wait.
func (k *Keeper) View(v epoch.View) { k.offer(func(now epoch.Time) { k.machine.View(now, v) }) }

// Progress reports the node's progress in copying and clearing. It does not wait. If it returns false, the report was lost and
// must be repeated.
func (k *Keeper) Progress(p epoch.Progress) (taken bool) {
	return k.offer(func(now epoch.Time) { k.machine.Progress(now, p) })
}

// Adopted reports that all partitions work by the document of an epoch for which Adopt returned false.
func (k *Keeper) Adopted(e ring.Epoch) {
	_ = k.put(context.Background(), func(now epoch.Time) { k.machine.Adopted(now, e) }) // a stopped keeper does not need it
}

// Do carries out a command. An outcome other than success is returned in the Outcome, not as an error.
func (k *Keeper) Do(ctx context.Context, c epoch.Command) (epoch.Outcome, error) {
	ch := make(chan epoch.Outcome, 1)
	if err := k.put(ctx, func(now epoch.Time) { k.waiting[k.machine.Command(now, c)] = ch }); err != nil {
		return epoch.Outcome{}, err
	}
	return await(ctx, k, ch)
}

// Status returns the state of the ring as this node sees it.
func (k *Keeper) Status(ctx context.Context) (epoch.Status, error) {
	ch := make(chan epoch.Status, 1)
	if err := k.put(ctx, func(epoch.Time) { ch <- k.machine.Status() }); err != nil {
		return epoch.Status{}, err
	}
	return await(ctx, k, ch)
}

// await waits for an answer of the keeper's goroutine.
func await[T any](ctx context.Context, k *Keeper, ch <-chan T) (T, error) {
	var none T
	select {
	case v := <-ch:
		return v, nil
	case <-k.ctx.Done():
		return none, ErrStopped
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
