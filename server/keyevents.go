package server

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/internal/counter"
	"github.com/rondokv/rondo/server/internal/push"
	"github.com/rondokv/rondo/server/internal/tracking"
)

// KeyEvents publishes the keyspace notifications that notify-keyspace-events selects. A node's server and its
// ForwardedParser share one. The zero KeyEvents publishes nothing until it is passed to New.
type KeyEvents struct{ shared push.Notifier }

// FieldsExpired implements cluster.ExpiryWatch.
func (e *KeyEvents) FieldsExpired(key object.KeyRef, last bool) {
	e.notifier().FieldsExpired(key, last)
}

// KeyExpired implements cluster.ExpiryWatch.
func (e *KeyEvents) KeyExpired(key object.KeyRef) { e.notifier().KeyExpired(key) }

// notifier returns nil if e is nil.
func (e *KeyEvents) notifier() *push.Notifier {
	if e == nil {
		return nil
	}
	return &e.shared
}

// NoLoopClient implements tracking.Writer.
func (t *step) NoLoopClient() *tracking.Client { return t.writer }

// Stored implements dynamo.Storer.
func (t *step) Stored() {
	if !t.batched.Unchanged {
		t.events.NotifyOp(t.op)
	}
}

// Stored implements dynamo.Storer.
func (o *forwardedOp) Stored() {
	if !o.batched.Unchanged {
		o.events.NotifyOp(o.op)
	}
}

// tellMisses tells of the keys that a read of this node did not find.
func (s *session) tellMisses(t *step) {
	if t.kind() == counter.Read && t.call.Err == nil {
		eachOp(t.op, t.parts, s.srv.events.NotifyOp)
	}
}
