package push

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/redirect"
)

// Share selects the keyspace events of a cluster client, which subscribes at each primary of its slot map. The client gets this node's
// events. From one node, it also gets the events of the primaries at which it has not subscribed: see docs/design/old-maps.md.
type Share struct {
	// History returns the present slot map. It must not block.
	History func() *redirect.History
	Layout  command.Layout
	// Local says that the client knows only this datacenter. Its subscriptions are cluster-wide, and an event belongs to the key's
	// primary in the datacenter, wherever the write ran.
	Local bool
	// Version is the version of the slot map when the client subscribed. Missing are the primaries that its own map may have lacked.
	Version uint64
	Missing []object.NodeID
}

// SetShare limits the keyspace events of a client; nil removes the limit.
func (o *Outbox) SetShare(s *Share) { o.share.Store(s) }

// Share returns the argument of SetShare.
func (o *Outbox) Share() *Share { return o.share.Load() }

// MayMatchEvents reports whether a channel or pattern can get keyspace events.
func MayMatchEvents(name []byte) bool {
	prefix := []byte("__key")
	wildcard := bytes.IndexAny(name, `*?[\`)
	return bytes.HasPrefix(name, prefix) || wildcard >= 0 && bytes.HasPrefix(prefix, name[:wildcard])
}

// subscribers is the numbers of subscribers that one channel or pattern has at all nodes.
type subscribers struct {
	here     pubsub.Interest
	exchange *pubsub.Exchange
}

// getsEvent reports whether a subscription of the client gets an event. local says that this node has published the original.
func (o *Outbox) getsEvent(event *pubsub.Message, local, clusterWide bool, all subscribers) bool {
	s := o.Share()
	if s == nil || !s.Local {
		return local || clusterWide || s != nil && event.Copy == pubsub.Original && s.standsIn(s.History(), event.From, all)
	}
	h := s.History().For(true)
	primary := h.Map.Place(s.Layout.Slot(object.KeyRef{Name: keyOf(event)})).Primary
	return primary == h.Map.SelfIndex || s.standsIn(h, h.Map.Members[primary].Node, all)
}

// standsIn reports whether this node delivers the events of another node to the client.
func (s *Share) standsIn(h *redirect.History, source object.NodeID, all subscribers) bool {
	at := func(node object.NodeID) int {
		return s.alike(all.exchange.InterestAt(node, all.here.Topic, all.here.Name))
	}
	self := h.Map.Members[h.Map.SelfIndex].Node
	for i := range h.Map.Members {
		node := h.Map.Members[i].Node
		known := h.PrimarySince(i, s.Version) && !slices.Contains(s.Missing, node)
		if known && (node == source || node < self && at(node) > 0) {
			return false
		}
	}
	return at(source) < s.alike(all.here)
}

// alike returns how many subscriptions are of the client's kind.
func (s *Share) alike(i pubsub.Interest) int {
	if s.Local {
		return i.Whole
	}
	return i.Partial()
}
