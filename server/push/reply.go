package push

import (
	"cmp"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// TopicOf returns whether the arguments of a Pub/Sub command are channels, patterns or shard channels.
func TopicOf(c *resp.Command) pubsub.Topic {
	switch c.Name {
	case "psubscribe", "punsubscribe":
		return pubsub.Pattern
	case "ssubscribe", "sunsubscribe", "spublish", "pubsub|shardchannels", "pubsub|shardnumsub":
		return pubsub.Shard
	}
	return pubsub.Channel
}

// Reach says which other nodes' subscribers PUBSUB includes. At most one field is set.
type Reach struct {
	All   bool
	Nodes []object.NodeID
}

// Follow asks the other nodes for the subscribers that a command counts. Its reply is complete after the result's Wait.
func (h *Hub) Follow(c *resp.Command, args [][]byte, r Reach) (told *pubsub.Told) {
	if !r.All && len(r.Nodes) == 0 {
		return nil
	}
	switch c.Name {
	case "spublish":
		return h.exchange.Follow(args[1])
	case "pubsub|shardchannels":
		return h.exchange.FollowAll()
	case "pubsub|shardnumsub":
		for _, name := range args[2:] {
			told = cmp.Or(h.exchange.Follow(name), told)
		}
	}
	return told
}

// Describe runs a subcommand of PUBSUB other than HELP. Call Follow first.
func (h *Hub) Describe(c *resp.Command, args [][]byte, r Reach) resp.Value {
	t := TopicOf(c)
	var all []resp.Value
	switch c.Name {
	case "pubsub|numpat":
		return resp.Int(int64(len(h.list(pubsub.Pattern, r))))
	case "pubsub|numsub", "pubsub|shardnumsub":
		for _, name := range args[2:] {
			n := h.Subscribers(t, name)
			if r.All {
				n += h.exchange.Clients(t, string(name))
			}
			for _, node := range r.Nodes {
				n += h.exchange.InterestAt(node, t, string(name)).Clients
			}
			all = append(all, resp.Bulk(name), resp.Int(int64(n)))
		}
	default:
		if len(args) > 3 {
			return resp.SubcommandSyntax(args[0], args[1]).Value()
		}
		for _, name := range h.list(t, r) {
			if len(args) < 3 || resp.Match(args[2], []byte(name), false) {
				all = append(all, resp.BulkString(name))
			}
		}
	}
	return resp.Array(all...)
}

// frame is a push that is encoded once for each version of the protocol.
type frame struct {
	push    resp.Value
	encoded [2][]byte
}

func newFrame(words ...resp.Value) *frame { return &frame{push: resp.Push(words...)} }

func (f *frame) bytes(proto int) []byte {
	b := &f.encoded[proto-2]
	if *b == nil {
		const headerBytes = 32
		size := 0
		for i := range f.push.Elems {
			size += headerBytes + len(f.push.Elems[i].Str)
		}
		*b = f.push.AppendTo(make([]byte, 0, size), proto)
	}
	return *b
}

// appendConfirmation appends the reply to the change of one subscription. verb is "subscribe" or "unsubscribe". name is
// nil if the client had no subscription to remove.
func appendConfirmation(dst []byte, o *Outbox, t pubsub.Topic, verb string, name []byte) []byte {
	count := o.Subscriptions(pubsub.Channel) + o.Subscriptions(pubsub.Pattern)
	switch t {
	case pubsub.Pattern:
		verb = "p" + verb
	case pubsub.Shard: // Redis counts shard channels separately
		verb, count = "s"+verb, o.Subscriptions(t)
	}
	subject := resp.Nil()
	if name != nil {
		subject = resp.Bulk(name)
	}
	return resp.Push(resp.BulkString(verb), subject, resp.Int(int64(count))).AppendTo(dst, o.Protocol())
}
