package snapshot

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// step is the first byte of a question. The values are on the wire.
type step uint8

// The steps up to stepResume come once each, in this order.
const (
	stepOpen step = iota + 1
	stepHoldFlushes
	stepPause
	stepQuiet
	stepCopy
	stepResume
	stepRead
	stepRenew
	stepClose
)

const (
	// pauseLease is when a pause ends by itself. It is below ask.Timeout, so that a step which waits for it still gets its answer.
	pauseLease = 4 * time.Second
	// stepLease is how long a node waits for the next step. readLease replaces it after stepResume, and is renewed every renewEvery.
	stepLease  = 2 * ask.Timeout
	readLease  = time.Minute
	renewEvery = 2 * time.Second
	// maxAge ends the snapshot of a slow reader, because it keeps the disk space of replaced rows.
	maxAge = 24 * time.Hour
	// maxHeld is how many snapshots a node keeps. Further leaders are refused.
	maxHeld = 16
)

var (
	errUnknown  = errors.New("the node no longer has its snapshot")
	errTooMany  = errors.New("the node keeps too many snapshots")
	errTooOld   = errors.New("the node has given up its snapshot after 24 hours")
	errDiskFull = errors.New("the node has given up its snapshot, because its disk has become full")
)

// Pause keeps a node's writes waiting: see cluster.Pause.
type Pause interface {
	AwaitQuiet(context.Context) error
	Copying()
	Kept() error
	End()
}

// Copy is a node's store between two steps of all its partitions.
type Copy struct {
	Rows       object.Snapshot
	Ring       *ring.Ring
	Partitions []Partition // by number
}

// Partition is what a Copy knows of a partition besides its rows.
type Partition struct {
	Unreadable error // nil if the partition is open
	Tombstones object.DBStamps
}

// Options are what a Holder needs of its node. Any goroutine may call the functions.
type Options struct {
	ID        object.NodeID
	Asks      *ask.Exchange
	Ring      func() *ring.Ring
	Now       func() object.HLC
	Reachable func(object.NodeID) bool
	// Sick reports whether a node is read only if the level needs it.
	Sick func(object.NodeID) bool
	// DiskFull reports whether this node refuses writes for lack of disk space.
	DiskFull func() bool
	// Background returns the function that a long scan calls between rows.
	Background func() (yield func())

	// HoldFlushes waits for the flushes of this node's clients, and keeps further flushes waiting until release is called.
	HoldFlushes func(context.Context) (release func(), err error)
	Pause       func(lease time.Duration) Pause
	// Copy takes a time that grows with the writes since its last call.
	Copy func() Copy
}

// Holder takes snapshots, and keeps this node's part of each. Any goroutine may use it.
type Holder struct {
	o       Options
	stopped context.Context
	running sync.WaitGroup

	mu    sync.Mutex
	parts map[uint64]*part // by the id of the snapshot
}

// NewHolder registers the node's answers to other nodes. The holder gives up all snapshots when ctx ends.
func NewHolder(ctx context.Context, o Options) *Holder {
	h := &Holder{o: o, stopped: ctx, parts: make(map[uint64]*part)}
	o.Asks.Handle(ask.Snapshot, h.answer)
	return h
}

// Wait returns when all snapshots are given up. REQUIRES: the context of NewHolder has ended, and no question is being answered.
func (h *Holder) Wait() { h.running.Wait() }

func encodeQuestion(s step, id uint64, from []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{byte(s)}, id), from...)
}

func (h *Holder) answer(_ object.NodeID, body []byte) ([]byte, error) {
	in := codec.NewReader(body, ask.ErrMalformed)
	s, id := step(in.Uint8()), in.Uint64()
	q := question{step: s, from: in.Rest(), result: make(chan result, 1)}
	if in.Err() != nil {
		return nil, in.Err()
	}
	p, err := h.find(id, s == stepOpen)
	if err != nil {
		return nil, err
	}
	if s == stepClose {
		p.cancel()
		return nil, nil
	}
	select {
	case p.questions <- q:
		r := <-q.result
		return r.answer, r.err
	case <-p.ended:
		return nil, errUnknown
	}
}

// find returns this node's part of a snapshot. With create, it starts a part that does not exist.
func (h *Holder) find(id uint64, create bool) (*part, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch p := h.parts[id]; {
	case p != nil:
		return p, nil
	case !create:
		return nil, errUnknown
	case len(h.parts) == maxHeld:
		return nil, errTooMany
	}
	ctx, cancel := context.WithCancel(h.stopped)
	p := &part{o: &h.o, questions: make(chan question), cancel: cancel, ended: ctx.Done(), opened: time.Now(), wasFull: h.o.DiskFull()}
	h.parts[id] = p
	h.running.Go(func() {
		p.serve(ctx)
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.parts, id)
	})
	return p, nil
}

type question struct {
	step   step
	from   []byte      // of stepRead
	result chan result // capacity 1
}

type result struct {
	answer []byte
	err    error
}

// part is one node's part of a snapshot.
type part struct {
	o         *Options
	questions chan question
	cancel    func()
	ended     <-chan struct{}
	opened    time.Time
	wasFull   bool // the disk was full before the snapshot

	// Only serve uses the following fields.
	done           step   // the last step up to stepResume
	releaseFlushes func() // nil unless flushes wait
	pause          Pause  // nil unless writes wait
	copy           Copy   // Rows is nil before stepCopy, and after a failure
	failure        error  // the answer to all further questions
}

// serve answers the leader until it closes the snapshot or falls silent.
func (p *part) serve(ctx context.Context) {
	defer p.cancel()
	defer p.release()
	silence := time.NewTimer(stepLease)
	defer silence.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-silence.C:
			return
		case q := <-p.questions:
			answer, err := p.answer(ctx, q)
			q.result <- result{answer, err}
		}
		if p.done == stepResume {
			silence.Reset(readLease)
		} else {
			silence.Reset(stepLease)
		}
	}
}

func (p *part) answer(ctx context.Context, q question) ([]byte, error) {
	switch {
	case p.failure != nil:
	case time.Since(p.opened) > maxAge:
		p.failure = errTooOld
	case p.o.DiskFull() && !p.wasFull:
		p.failure = errDiskFull
	case q.step == stepRenew:
		return nil, nil
	case q.step == stepRead && p.done == stepResume:
		return p.copy.appendPage(nil, q.from, p.o.Background())
	case q.step != p.done+1:
		p.failure = ask.ErrMalformed
	default:
		p.done = q.step
		p.failure = p.take(ctx, q.step)
	}
	if p.failure != nil {
		p.release()
		return nil, p.failure
	}
	return p.appendView(nil), nil
}

// take does a step up to stepResume. A standalone node does all of them at stepOpen: its copy is of one moment without a pause.
func (p *part) take(ctx context.Context, s step) (err error) {
	switch s {
	case stepOpen:
		c := p.o.Copy()
		if len(c.Ring.Members()) > 1 {
			return c.Rows.Close() // it has only made the copy in the pause short
		}
		p.copy, p.done = c, stepResume
	case stepHoldFlushes:
		ctx, cancel := context.WithTimeout(ctx, pauseLease)
		defer cancel()
		if p.releaseFlushes, err = p.o.HoldFlushes(ctx); err != nil {
			return fmt.Errorf("wait for a flush: %w", err)
		}
	case stepPause:
		p.pause = p.o.Pause(pauseLease)
	case stepQuiet:
		return p.pause.AwaitQuiet(ctx)
	case stepCopy:
		p.pause.Copying()
		p.copy = p.o.Copy()
	case stepResume:
		defer p.resume()
		return p.pause.Kept()
	}
	return nil
}

// appendView appends the epoch of the copy, or else the present epoch, and the members that this node reaches.
func (p *part) appendView(dst []byte) []byte {
	r := p.copy.Ring
	if r == nil {
		r = p.o.Ring()
	}
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Epoch()))
	for _, m := range r.Members() {
		if p.o.Reachable(object.NodeID(m.ID)) {
			dst = binary.BigEndian.AppendUint64(dst, uint64(m.ID))
		}
	}
	return dst
}

func (p *part) resume() {
	if p.pause != nil {
		p.pause.End()
	}
	if p.releaseFlushes != nil {
		p.releaseFlushes()
	}
	p.pause, p.releaseFlushes = nil, nil
}

func (p *part) release() {
	p.resume()
	if p.copy.Rows != nil {
		_ = p.copy.Rows.Close() // it was only read
	}
	p.copy = Copy{}
}
