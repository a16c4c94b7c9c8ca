package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// ExpiryWatch is notified of expired keys and fields. Only the key's primary notifies, when it has stored the removal. So each expiry is
// reported once, whichever node is the primary by then. The methods are called with a partition's mutex held and must not wait.
type ExpiryWatch interface {
	// KeyExpired reports that a key has expired.
	KeyExpired(key object.KeyRef)
	// FieldsExpired reports that one or more fields of a hash have expired. last says that the hash is gone with them.
	FieldsExpired(key object.KeyRef, last bool)
}

// WatchExpiry sets who is notified of expired keys and fields.
func (n *Node) WatchExpiry(w ExpiryWatch) { n.expiryWatch.Store(&expiryWatch{w}) }

// expiryWatch lets an atomic pointer hold an ExpiryWatch.
type expiryWatch struct{ ExpiryWatch }

// expiryOp is a dynamo.ExpiryOp that notifies the ExpiryWatch.
type expiryOp struct {
	dynamo.ExpiryOp
	part *partition
}

// Stored implements dynamo.Storer.
func (o *expiryOp) Stored() {
	switch n := o.part.node; {
	case len(o.Fields) > 0:
		n.fieldsRemoved(o.part, o.Key[0])
	case o.Expired:
		n.keyExpired(o.Key[0])
	}
}

func (n *Node) keyExpired(key object.KeyRef) {
	n.expired.Add(1)
	if w := n.expiryWatch.Load(); w != nil {
		w.KeyExpired(key)
	}
}

// fieldsRemoved notifies of the expired fields that the partition's current batch has removed from a key. A hash is gone as soon as a batch
// finds none of its fields alive. Later batches only remove what is left of it, and notify of nothing.
func (n *Node) fieldsRemoved(p *partition, key object.KeyRef) {
	w := n.expiryWatch.Load()
	if counts := p.core.Ready().Counts; w != nil && len(counts) > 0 && counts[0].Before.Stored {
		w.FieldsExpired(key, !counts[0].After.Stored)
	}
}
