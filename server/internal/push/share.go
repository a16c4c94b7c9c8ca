package push

import (
	"bytes"
	"cmp"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// Share selects the keyspace events of the slots that this node serves in its datacenter. A cluster client that knows only one datacenter
// subscribes at each node there, and so gets each event once, wherever the write ran.
type Share struct {
	Topology topology.Source
	Layout   command.Layout
}

// SetShare limits the keyspace events of a client; nil removes the limit.
func (o *Outbox) SetShare(s *Share) { o.share.Store(s) }

func (s *Share) includes(event *pubsub.Message) bool {
	if s == nil {
		return true
	}
	key := event.Payload
	if bytes.HasPrefix(event.Name, []byte("__keyspace@")) {
		_, key, _ = bytes.Cut(event.Name, []byte(":"))
	}
	t := s.Topology.Topology()
	t = cmp.Or(t.Datacenter(), t)
	return t.Place(s.Layout.Slot(object.KeyRef{Name: key})).Primary == t.SelfIndex
}
