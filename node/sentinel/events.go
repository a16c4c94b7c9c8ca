package sentinel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/resp"
)

const (
	maxSubscriptions = 128
	maxChannelBytes  = 256

	errSubscriptions resp.Error = "ERR a connection to the Sentinel port can have 128 subscriptions, of at most 256 bytes each"
)

func (s *session) subscriptions() int { return len(s.channels) + len(s.patterns) }

// listOf returns the subscriptions that a command changes.
func (s *session) listOf(command string) *[]string {
	if strings.HasPrefix(command, "p") {
		return &s.patterns
	}
	return &s.channels
}

// subscribe is SUBSCRIBE and PSUBSCRIBE.
func subscribe(s *session, args [][]byte) resp.Value {
	command, a := resp.Lower(args[0]), s.assign()
	if a == nil {
		return s.hangUp()
	}
	list := s.listOf(command)
	for _, name := range args[1:] {
		if !slices.Contains(*list, string(name)) {
			if s.subscriptions() == maxSubscriptions || len(name) > maxChannelBytes {
				return errSubscriptions.Value()
			}
			*list = append(*list, string(name))
		}
		s.notified.CompareAndSwap(nil, a)
		s.confirm(command, resp.Bulk(name))
	}
	return resp.None()
}

// unsubscribe is UNSUBSCRIBE and PUNSUBSCRIBE.
func unsubscribe(s *session, args [][]byte) resp.Value {
	command := resp.Lower(args[0])
	list := s.listOf(command)
	var names []string
	for _, name := range args[1:] {
		names = append(names, string(name))
	}
	if len(names) == 0 {
		names = slices.Clone(*list)
	}
	if len(names) == 0 {
		s.confirm(command, resp.Nil())
	}
	for _, name := range names {
		*list = slices.DeleteFunc(*list, func(have string) bool { return have == name })
		s.confirm(command, resp.BulkString(name))
	}
	if s.subscriptions() == 0 {
		s.notified.Store(nil)
	}
	return resp.None()
}

func (s *session) confirm(command string, name resp.Value) {
	s.send(resp.Push(resp.BulkString(command), name, resp.Int(int64(s.subscriptions()))))
}

// notify sends a subscriber the events for all that has changed. Each client gets only the events about its own node.
func (s *session) notify() {
	before := s.notified.Load()
	if before == nil {
		return
	}
	now := s.assign()
	if now == nil || s.revoked() {
		s.hangUp()
		return
	}
	s.notified.Store(now)
	name, from, to := s.sentinel.o.Name, spaced(before.master.Data), spaced(now.master.Data)
	if from != to {
		// node-redis misses +switch-master. It asks again after the first two events, so the answer must have changed before them.
		s.publish("+sdown", fmt.Sprintf("master %s %s", name, from))
		s.publish("+odown", fmt.Sprintf("master %s %s #quorum %d/%[3]d", name, from, now.quorum()))
		s.publish("+switch-master", fmt.Sprintf("%s %s %s", name, from, to))
	}
	s.notifyReplicas(before.replicas, now.replicas, name+" "+to)
	for _, other := range now.sentinels {
		if other.Usable && !slices.Contains(before.sentinels, other) {
			s.publish("+sentinel", fmt.Sprintf("sentinel %s %s @ %s %s", runID(other.Node), spaced(other.Sentinel), name, to))
		}
	}
}

// notifyReplicas sends the events for replicas that were added, went down or came back. master is the master's name and address.
func (s *session) notifyReplicas(before, now []choice.Replica, master string) {
	find := func(list []choice.Replica, addr string) int {
		return slices.IndexFunc(list, func(r choice.Replica) bool { return r.Replica == addr })
	}
	publish := func(channel, addr string) {
		s.publish(channel, fmt.Sprintf("slave %s %s @ %s", addr, spaced(addr), master))
	}
	for _, r := range before {
		if i := find(now, r.Replica); r.Usable && (i < 0 || !now[i].Usable) {
			publish("+sdown", r.Replica)
		}
	}
	for _, r := range now {
		i := find(before, r.Replica)
		if !r.Usable || i >= 0 && before[i].Usable {
			continue
		}
		// A restarting node is missing from the list for a moment, so the client may know it as down, or not at all.
		publish("+slave", r.Replica)
		publish("-sdown", r.Replica)
	}
}

func (s *session) publish(channel, message string) {
	if slices.Contains(s.channels, channel) {
		s.send(resp.Push(resp.BulkStrings([]string{"message", channel, message})...))
	}
	for _, pattern := range s.patterns {
		if resp.Match([]byte(pattern), []byte(channel), false) {
			s.send(resp.Push(resp.BulkStrings([]string{"pmessage", pattern, channel, message})...))
		}
	}
}

// spaced returns an address as events have it.
func spaced(addr string) string { return strings.Join(hostAndPort(addr), " ") }
