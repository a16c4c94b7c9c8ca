package server

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/internal/push"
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
