package server

import (
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// scriptServices returns what scripts need of a server.
func scriptServices(s *Server) command.Services {
	topic := func(shard bool) pubsub.Topic {
		if shard {
			return pubsub.Shard
		}
		return pubsub.Channel
	}
	return command.Services{
		Publish: func(shard bool, channel, payload []byte) {
			s.hub.publish(&pubsub.Message{Topic: topic(shard), Name: channel, Payload: payload})
		},
		Subscribers: func(shard bool, channel []byte) int { return s.hub.clients(topic(shard), channel) },
		Run: func(_ *command.Caller, cmd *resp.Command, _ [][]byte) resp.Value {
			return resp.NotSupported(cmd.Name, whyNotInScripts).Value()
		},
	}
}

const whyNotInScripts = "in scripts there are the commands on keys, and PUBLISH, SPUBLISH, PING, ECHO, TIME and SELECT; a script is one operation on keys of one slot"
