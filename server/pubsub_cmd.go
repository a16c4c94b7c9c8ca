package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func pubsubRows() []row {
	return []row{
		{name: "subscribe", run: subscribeCommand, pushes: true},
		{name: "psubscribe", run: subscribeCommand, pushes: true},
		{name: "ssubscribe", run: subscribeCommand, pushes: true},
		{name: "unsubscribe", run: unsubscribeCommand, pushes: true},
		{name: "punsubscribe", run: unsubscribeCommand, pushes: true},
		{name: "sunsubscribe", run: unsubscribeCommand, pushes: true},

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

// topicOf returns what the names are that a command speaks of.
func topicOf(c *resp.Command) pubsub.Topic {
	switch c.Name {
	case "psubscribe", "punsubscribe":
		return pubsub.Pattern
	case "ssubscribe", "sunsubscribe", "spublish", "pubsub|shardchannels", "pubsub|shardnumsub":
		return pubsub.Shard
	}
	return pubsub.Channel
}

// subscribeCommand is SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE. The client is told when the other nodes know of it, so it gets all that is published
// after the reply, wherever that is.
func subscribeCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	t := topicOf(c)
	for _, name := range args[1:] {
		if len(name) > pubsub.MaxName {
			return errLongName.Value()
		}
	}
	whole := s.seesWhole()
	if t == pubsub.Shard {
		slot := command.Slot(args[1])
		if slices.ContainsFunc(args[2:], func(name []byte) bool { return command.Slot(name) != slot }) {
			whole = true // no node need have all these slots, so the subscriptions do not move with them
		} else if to := s.redirect(slot, false); to != "" {
			return to.Value()
		}
	}
	o := s.outbox()
	s.out.lockPushes()
	var out []byte
	told := s.srv.hub.subscribe(o, t, args[1:], whole, func(name []byte) {
		out = appendSubscription(out, s.out.proto, c.Name, name, o.subscribed(t))
	})
	if told != nil {
		told.Wait()
	}
	return resp.Encoded(out)
}

// unsubscribeCommand is UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. No message of a channel follows the reply.
func unsubscribeCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	t := topicOf(c)
	o := s.outbox()
	s.out.lockPushes()
	names := args[1:]
	if len(names) == 0 {
		names = s.srv.hub.namesOf(o, t)
	}
	var out []byte
	s.srv.hub.unsubscribe(o, t, names, func(name []byte) {
		out = appendSubscription(out, s.out.proto, c.Name, name, o.subscribed(t))
	})
	if len(names) == 0 {
		out = appendSubscription(out, s.out.proto, c.Name, nil, o.subscribed(t))
	}
	s.out.writePushes()
	return resp.Encoded(out)
}

// subscribed returns the number that Redis puts into the reply: of channels and patterns together, or of shard channels.
func (o *outbox) subscribed(t pubsub.Topic) int64 {
	if t == pubsub.Shard {
		return int64(o.count[t].Load())
	}
	return int64(o.count[pubsub.Channel].Load() + o.count[pubsub.Pattern].Load())
}

// listening reports whether the client has subscribed to anything. Any goroutine may call it.
func (s *session) listening() bool {
	o := s.out.box.Load()
	return o != nil && o.count[pubsub.Channel].Load()+o.count[pubsub.Pattern].Load()+o.count[pubsub.Shard].Load() > 0
}

// confined reports whether the client may only subscribe and unsubscribe: it could not tell replies from messages.
func (s *session) confined() bool { return s.out.proto == 2 && s.listening() }

// seesWhole reports whether the connection is one to a single server that happens to be a ring.
func (s *session) seesWhole() bool { return s.port == plainMode || s.plain }

// stopListening ends all subscriptions without a reply to them. What was published before is written first.
func (s *session) stopListening() {
	if o := s.out.box.Load(); o != nil {
		s.out.lockPushes()
		s.srv.hub.leave(o)
		s.out.writePushes()
	}
}

// publishCommand is PUBLISH and SPUBLISH. On the cluster port the reply counts the subscribers of this node, so that a client which asks all
// nodes can add them up, on the forwarding port those of the ring.
func publishCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	m := pubsub.Message{Topic: topicOf(c), Name: args[1], Payload: args[2]}
	if m.Topic == pubsub.Shard {
		if to := s.redirect(command.Slot(args[1]), false); to != "" {
			return to.Value()
		}
	}
	own, others := s.srv.hub.publish(&m)
	if s.mode == clusterMode {
		others = 0
	}
	return resp.Int(int64(own + others))
}

func pubsubCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	return s.srv.hub.describe(c, args, s.mode == plainMode)
}

// describe runs a subcommand of PUBSUB other than HELP. With whole it counts the subscribers of other nodes too.
func (h *hub) describe(c *resp.Command, args [][]byte, whole bool) resp.Value {
	t := topicOf(c)
	var all []resp.Value
	switch c.Name {
	case "pubsub|numpat":
		return resp.Int(int64(len(h.list(pubsub.Pattern, whole))))
	case "pubsub|numsub", "pubsub|shardnumsub":
		for _, name := range args[2:] {
			n := h.clients(t, name)
			if whole {
				n += h.exchange.Clients(t, string(name))
			}
			all = append(all, resp.Bulk(name), resp.Int(int64(n)))
		}
	default:
		if len(args) > 3 {
			return resp.SubcommandSyntax(args[0], args[1]).Value()
		}
		for _, name := range h.list(t, whole) {
			if len(args) < 3 || resp.Match(args[2], []byte(name), false) {
				all = append(all, resp.BulkString(name))
			}
		}
	}
	return resp.Array(all...)
}

// appendSubscription appends the reply to a change of one subscription; name nil: there was none.
func appendSubscription(dst []byte, proto int, word string, name []byte, left int64) []byte {
	of := resp.Nil()
	if name != nil {
		of = resp.Bulk(name)
	}
	return resp.Push(resp.BulkString(word), of, resp.Int(left)).AppendTo(dst, proto)
}
