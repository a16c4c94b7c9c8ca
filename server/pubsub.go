package server

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/routing/oldmap"
)

func pubsubRows() []row {
	return []row{
		{name: "subscribe", run: subscribeCommand, pushes: true, prepares: true},
		{name: "psubscribe", run: subscribeCommand, pushes: true, prepares: true},
		{name: "ssubscribe", run: subscribeCommand, pushes: true, prepares: true},
		{name: "unsubscribe", run: unsubscribeCommand, pushes: true, prepares: true},
		{name: "punsubscribe", run: unsubscribeCommand, pushes: true, prepares: true},
		{name: "sunsubscribe", run: unsubscribeCommand, pushes: true, prepares: true},

		{name: "publish", run: publishCommand},
		{name: "spublish", run: publishCommand},

		{name: "pubsub|channels", run: pubsubCommand},
		{name: "pubsub|help", run: helpCommand},
		{name: "pubsub|numpat", run: pubsubCommand},
		{name: "pubsub|numsub", run: pubsubCommand},
		{name: "pubsub|shardchannels", run: pubsubCommand},
		{name: "pubsub|shardnumsub", run: pubsubCommand},
	}
}

// errLongName refuses a subscription that the nodes could not tell each other.
const errLongName resp.Error = "ERR the name of a channel or pattern may have 65536 bytes at most"

// subscribeCommand is SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE.
func subscribeCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	t := push.TopicOf(c)
	for _, name := range args[1:] {
		if len(name) > pubsub.MaxName {
			return errLongName.Value()
		}
	}
	if !s.keep(sizeOfNames(args[1:], subscriptionBytes)) {
		return errTooMuchState.Value()
	}
	defer s.countListening()
	whole := s.seesWhole()
	if t == pubsub.Shard {
		slot := command.Slot(args[1])
		if slices.ContainsFunc(args[2:], func(name []byte) bool { return command.Slot(name) != slot }) {
			whole = true // no node need have all these slots, so the subscriptions do not move with them
		} else if to := s.redirectIfNoReplica(slot); to != "" {
			return to.Value()
		}
	} else if slices.ContainsFunc(args[1:], push.MayMatchEvents) {
		share := s.eventShare()
		s.out.box.SetShare(share)
		whole = share == nil || share.Local
	}
	s.out.box.Open()
	s.out.box.Hold()
	s.out.endDepartures()
	reply, announcement := s.srv.hub.Subscribe(&s.out.box, t, args[1:], whole)
	if announcement.Pending() {
		s.out.announcing = append(s.out.announcing, announcement)
	}
	return reply
}

// eventShare returns the client's share of the keyspace events, or nil if it gets all events.
func (s *session) eventShare() *push.Share {
	if s.seesWhole() {
		return nil
	}
	local := s.exec.StaysLocal()
	if old := s.out.box.Share(); old != nil && old.Local == local && s.out.box.Subscribed() {
		return old // the oldest subscription knows the fewest primaries
	}
	m := s.presumedMap(oldmap.UntilFound)
	return &push.Share{History: s.srv.history, Layout: s.srv.opt.Layout, Local: local, Version: s.exec.Topology.Version, Missing: m.Missing}
}

// unsubscribeCommand is UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. Every message that has counted the client precedes the reply.
func unsubscribeCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	s.out.box.Open()
	s.out.box.Hold()
	reply, announcement := s.srv.hub.Unsubscribe(&s.out.box, push.TopicOf(c), args[1:])
	s.countListening()
	s.out.depart(s.srv.hub, announcement)
	return reply
}

// confined reports whether the client may only subscribe and unsubscribe: it could not tell replies from messages.
func (s *session) confined() bool { return s.out.proto == 2 && s.out.box.Subscribed() }

// seesWhole reports whether the connection is one to a single server that happens to be a ring.
func (s *session) seesWhole() bool { return s.port == plainMode || s.plain }

// stopListening ends all subscriptions without a reply to them. What was published before is written first.
func (s *session) stopListening() {
	if s.out.box.IsOpen() {
		s.out.box.Hold()
		announcement := s.srv.hub.LeaveAll(&s.out.box)
		s.countListening()
		s.out.depart(s.srv.hub, announcement)
		s.out.endDepartures()
	}
}

// publishCommand is PUBLISH and SPUBLISH. Its reply leaves once the subscribers' nodes have the message.
func publishCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	if to := s.preparePublish(c, args); to != "" {
		return to.Value()
	}
	m := pubsub.Message{Topic: push.TopicOf(c), Name: args[1], Payload: args[2]}
	return s.publishReply(s.srv.hub.Publish(&m, &s.exec.Published))
}

// preparePublish redirects an SPUBLISH, or else learns all subscribers of its channel.
func (s *session) preparePublish(c *resp.Command, args [][]byte) resp.Error {
	if push.TopicOf(c) != pubsub.Shard {
		return ""
	}
	to := s.redirect(command.Slot(args[1]), false)
	if to == "" {
		s.srv.hub.Follow(c, args, push.Reach{All: s.mode == plainMode}).Wait()
	}
	return to
}

// publishReply counts the subscribers of a message. On the cluster port it counts those of this node, so that a client which asks all nodes
// can add them up.
func (s *session) publishReply(own, others int) resp.Value {
	if s.mode == clusterMode {
		others = 0
	}
	return resp.Int(int64(own + others))
}

// pubsubCommand is PUBSUB. The first stand-in includes the subscribers at the primaries that a cluster client does not ask.
func pubsubCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	reach, m, t := push.Reach{All: s.mode == plainMode}, s.agreedMap(oldmap.UntilFound), s.exec.Topology
	if len(m.Missing) > 0 && m.StandIns[0] == t.Members[t.SelfIndex].Node {
		reach.Nodes = m.Unseen // a count must not include a node that the client may ask
		if c.Name == "pubsub|channels" || c.Name == "pubsub|shardchannels" {
			reach.Nodes = m.Missing
		}
	}
	s.srv.hub.Follow(c, args, reach).Wait()
	return s.srv.hub.Describe(c, args, reach)
}

// watchSlots notifies the hub of moved slots until the server closes.
func (s *Server) watchSlots() {
	version := uint64(0)
	s.every(time.Second, func() {
		if now := s.history().Map; now.Version != version {
			version = now.Version
			s.hub.DropMoved(now)
		}
	})
}

// KeyEvents publishes the keyspace notifications that notify-keyspace-events selects. A node's server and its
// ForwardedParser share one. The zero KeyEvents publishes nothing until it is passed to New.
type KeyEvents struct{ shared push.Notifier }

// SetFeed sets the classes of events that writes note for the change feed.
func (e *KeyEvents) SetFeed(classes command.EventClass) { e.shared.SetFeed(classes) }

// notifier returns nil if e is nil.
func (e *KeyEvents) notifier() *push.Notifier {
	if e == nil {
		return nil
	}
	return &e.shared
}
