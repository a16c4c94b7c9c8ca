package server

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/executor"
)

// A pop takes time, in a cluster several round trips, and its client may close the connection meanwhile. The node then gives back what the
// pop has taken. No byte of the reply was written, so the client cannot have the element too.

// giveBackScript undoes a pop, a move or a delivery to a consumer group. As a script it is atomic, runs exactly once, and needs nothing
// new of the key's primary. It changes nothing if another client has meanwhile taken the element, or has read past the entries.
const giveBackScript = `#!lua flags=allow-oom,allow-cross-slot-keys
local key, kind = KEYS[1], ARGV[1]
if kind == 'list' then -- push, element ...
  for i = #ARGV, 3, -1 do redis.call(ARGV[2], key, ARGV[i]) end
elseif kind == 'zset' then -- (member, score) ...
  for i = 2, #ARGV, 2 do redis.call('zadd', key, 'nx', ARGV[i + 1], ARGV[i]) end
elseif kind == 'move' then -- push, the target's end as 1 or -1, element
  if redis.call('lpos', KEYS[2], ARGV[4], 'rank', ARGV[3]) then
    redis.call(ARGV[2], key, ARGV[4])
    redis.call('lrem', KEYS[2], ARGV[3], ARGV[4])
  end
else -- group, consumer, id ...
  local name, first, last, count = ARGV[2], ARGV[4], ARGV[#ARGV], #ARGV - 3
  local group
  for _, fields in ipairs(redis.call('xinfo', 'groups', key)) do
    local g = {}
    for i = 1, #fields, 2 do g[fields[i]] = fields[i + 1] end
    if g.name == name then group = g end
  end
  if not group or group['last-delivered-id'] ~= last then return end
  if kind == 'pending' then
    local pending = redis.call('xpending', key, name, first, last, count, ARGV[3])
    if #pending < count then return end
    for _, entry in ipairs(pending) do
      if entry[4] > 1 then return end
    end
  end
  local before, read = redis.call('xrevrange', key, '(' .. first, '-', 'count', 1)[1], group['entries-read']
  redis.call('xgroup', 'setid', key, name, before and before[1] or '0-0', 'entriesread', read and math.max(read - count, -1) or -1)
  for i = 4, #ARGV do redis.call('xack', key, name, ARGV[i]) end
end`

// giveBackTries is how often a node tries to give an element back while too few replicas answer. The tries are refreshEvery apart.
const giveBackTries = 5

// undo is one run of giveBackScript: the number of keys, the keys and the arguments.
type undo []string

// undoPop returns how to undo a blocking pop or move. reply is in the form of RESP2, and is neither nil nor an error.
func (b *blockingPop) undoPop(reply resp.Value) []undo {
	left := func(i int) bool { return resp.EqualFold(b.args[i], "left") }
	push := map[bool]string{true: "lpush", false: "rpush"}
	switch name := b.e.cmd.Name; name {
	case "blmove", "brpoplpush":
		end := "1"
		if name == "blmove" && !left(4) {
			end = "-1"
		}
		return []undo{{"2", string(b.args[1]), string(b.args[2]), "move", push[name == "blmove" && left(3)], end, reply.Str}}
	case "blpop", "brpop", "blmpop":
		keys, _ := resp.ParseInt(b.args[2]) // of BLMPOP
		fromLeft := name == "blpop" || name == "blmpop" && left(3+int(keys))
		return []undo{appendStrings(undo{"1", reply.Elems[0].Str, "list", push[fromLeft]}, reply.Elems[1:])}
	}
	return []undo{appendStrings(undo{"1", reply.Elems[0].Str, "zset"}, reply.Elems[1:])}
}

// appendStrings appends the strings of nested arrays.
func appendStrings(u undo, values []resp.Value) undo {
	for _, v := range values {
		if v.Kind == resp.KindArray {
			u = appendStrings(u, v.Elems)
		} else {
			u = append(u, v.Str)
		}
	}
	return u
}

// undoRead is undoPop for a read of streams. Only the new entries of XREADGROUP were taken. Claimed entries stay pending, and are claimed again.
func (b *blockingRead) undoRead(reply resp.Value) (all []undo) {
	r, kind := &b.read, "pending"
	if r.NoAck {
		kind = "noack"
	}
	for _, stream := range reply.Elems {
		key, entries := stream.Elems[0].Str, stream.Elems[1].Elems
		i := slices.IndexFunc(r.Keys, func(name []byte) bool { return string(name) == key })
		if r.Claims {
			entries = slices.DeleteFunc(entries, wasClaimed)
		}
		if !r.Delivers(i) || len(entries) == 0 {
			continue
		}
		u := undo{"1", key, kind, string(r.Group), string(r.Consumer)}
		for _, entry := range entries {
			u = append(u, entry.Elems[0].Str)
		}
		all = append(all, u)
	}
	return all
}

// wasClaimed reports whether an entry in a reply of XREADGROUP CLAIM has an idle time or earlier deliveries.
func wasClaimed(entry resp.Value) bool {
	return slices.ContainsFunc(entry.Elems[2:], func(n resp.Value) bool { return n.Int != 0 })
}

// giveBack undoes the step, whose client has gone.
func (b *blocking) giveBack(undos func(reply resp.Value) []undo) {
	s := b.s
	s.exec.Complete(&b.t.Step)
	reply, _, err := resp.Decode(b.t.Reply.AppendTo(nil, 2))
	b.t.Override(resp.NilArray())
	if err != nil || reply.IsError() || reply.IsNil() {
		return
	}
	silent := s.exec.Silent
	s.exec.Silent = true // or the node would drop the script, because its client has gone
	for _, u := range undos(reply) {
		result := s.runUndo(u)
		for try := 1; result.Outcome == executor.NotStored && try < giveBackTries && !s.srv.conns.Stopping(); try++ {
			select {
			case <-time.After(refreshEvery):
			case <-s.srv.closed:
			}
			result = s.runUndo(u)
		}
		if result.Reply.IsError() {
			s.srv.log.Warn("could not give back what a closed connection has popped", "client", s.addr, "key", u[1], "error", result.Reply.Str)
		}
	}
	s.exec.Silent = silent
}

// runUndo runs giveBackScript at the connection's level. The user's rights do not apply: a worker may be allowed only to pop.
func (s *session) runUndo(u undo) executor.Result {
	args := [][]byte{[]byte("eval"), []byte(giveBackScript)}
	for _, word := range u {
		args = append(args, []byte(word))
	}
	t := &executor.Step{Invocation: s.srv.table.named["eval"].invocation(plainMode, args, s.db)}
	op, refusal := t.Parse()
	if op == nil {
		return executor.Result{Reply: refusal}
	}
	s.exec.Topology, s.exec.Since = s.srv.topology(), s.srv.nanos()
	s.exec.RunScript(t, executor.ProgramOf(op), s.exec.Locate(op.Reads().Keys), command.Options{})
	s.exec.Settle()
	defer t.Reset()
	if err := t.Err(); err != nil {
		return s.exec.Fail(t, err)
	}
	return executor.Result{Reply: t.Reply}
}
