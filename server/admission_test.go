package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	oomReply     = "-" + string(resp.ErrOOM)
	oomExecReply = "-" + string(command.ErrTransactionOOM)
)

// exceedLimit puts a node that holds keys over maxmemory.
func (r *rig) exceedLimit() {
	r.t.Helper()
	r.bind(evict.Limit{Bytes: 1, Policy: "noeviction"})
	eventually(r.t, "the node is full", r.node.Evictor().Full)
}

// tagAt returns a hash tag whose primary is the i-th server.
func (w *town) tagAt(i int) string {
	for n := 0; ; n++ {
		if tag := fmt.Sprintf("{%d}", n); w.ring.Lookup(ring.Slot(command.Slot([]byte(tag))))[0] == ring.NodeID(i+1) {
			return tag
		}
	}
}

// hereAndElsewhere runs a test with a client of a standalone node, and with a client whose keys another node of a ring is the primary of.
// primary is the node that runs operations on keys with the tag.
func hereAndElsewhere(t *testing.T, test func(c *client, primary *rig, tag string)) {
	runVirtual(t, "standalone", func(t *testing.T) {
		r := newRig(t)
		test(r.dialForward(), r, "{t}")
	})
	runVirtual(t, "forwarded", func(t *testing.T) {
		w := newTown(t, 2, 1)
		test(w.servers[0].dialForward(), w.servers[1], w.tagAt(1))
	})
}

// wantPrefix sends a command and expects a reply that begins with prefix.
func (c *client) wantPrefix(prefix string, words ...string) {
	c.t.Helper()
	if got := show(c.do(words...)); !strings.HasPrefix(got, prefix) {
		c.t.Errorf("%.200q: got %s, want %s...", words, got, prefix)
	}
}

// queue opens a transaction and queues commands.
func (c *client) queue(commands ...[]string) {
	c.t.Helper()
	c.want("OK", "MULTI")
	for _, words := range commands {
		c.want("QUEUED", words...)
	}
}

// The replies are those of redis-server 7.0.
func TestScriptsOverMaxmemory(t *testing.T) {
	const move = "return redis.call('rpush', KEYS[2], redis.call('lpop', KEYS[1]))"
	const set = "return redis.call('set', KEYS[2]..'s', 1)"
	hereAndElsewhere(t, func(c *client, primary *rig, tag string) {
		from, to := tag+"from", tag+"to"
		c.do("RPUSH", from, "1", "2", "3")
		c.want(`"lib"`, "FUNCTION", "LOAD", `#!lua name=lib
			local function set(keys) return redis.call('set', keys[1], 1) end
			redis.register_function('plain', set)
			redis.register_function{function_name='allowed', callback=set, flags={'allow-oom'}}
			redis.register_function{function_name='reads', callback=function() return 1 end, flags={'no-writes'}}`)
		primary.exceedLimit()
		for _, tc := range []struct{ script, want string }{
			{move, ":1"},
			{set, oomReply + " script:"},
			{"redis.call('llen', KEYS[1]) " + set, oomReply + " script:"},
			{"redis.pcall('incr', KEYS[2]..'n') " + set, oomReply + " script:"},
			{"redis.call('del', KEYS[1]..'none') " + set, "OK"},
			{"#!lua\n" + move, oomReply},
			{"#!lua\nreturn 1", oomReply},
			{"#!lua flags=no-writes\nreturn redis.call('llen', KEYS[1])", ":2"},
			{"#!lua flags=allow-oom\n" + set, "OK"},
		} {
			c.wantPrefix(tc.want, "EVAL", tc.script, "2", from, to)
		}
		c.want(`["2" "3"]`, "LRANGE", from, "0", "-1")
		c.want(`["1"]`, "LRANGE", to, "0", "-1")
		c.want(oomReply, "FCALL", "plain", "1", tag)
		c.want("OK", "FCALL", "allowed", "1", tag)
		c.want(":1", "FCALL", "reads", "1", tag)
		direct := primary.dialForward()
		direct.want(oomReply, "FUNCTION", "LOAD", "any")
		direct.want(oomReply, "FUNCTION", "RESTORE", "any")
	})
}

// A node gets full between the last queued command and EXEC. The transaction is refused whole, or runs whole.
func TestTransactionsOverMaxmemory(t *testing.T) {
	hereAndElsewhere(t, func(c *client, primary *rig, tag string) {
		del, set := []string{"DEL", tag}, []string{"SET", tag, "new"}
		script := []string{"EVAL", "return redis.call('set', KEYS[1], 'new')", "1", tag}
		undeclared := []string{"EVAL", "return redis.call('set', ARGV[1], 'new')", "0", tag}
		for _, tc := range []struct {
			queue       [][]string
			want, value string
		}{
			{[][]string{del, set}, oomExecReply, `"old"`},
			{[][]string{del, script, set}, oomExecReply, `"old"`},
			{[][]string{script, del}, oomExecReply, `"old"`},
			{[][]string{undeclared, del}, oomExecReply, `"old"`},
			{[][]string{del, script}, "[:1 OK]", `"new"`},
			{[][]string{del, undeclared}, "[:1 OK]", `"new"`},
			{[][]string{del, {"DBSIZE"}, script}, "[:1 :1 OK]", `"new"`},
			{[][]string{del}, "[:1]", "nil"},
		} {
			primary.bind(evict.Limit{})
			eventually(c.t, "the node is not full", func() bool { return !primary.node.Evictor().Full() })
			c.want("OK", "MSET", tag, "old", tag+"other", "x")
			c.queue(tc.queue...)
			primary.exceedLimit()
			c.want(tc.want, "EXEC")
			c.want(tc.value, "GET", tag)
		}
	})
}

// Writes of one key in a pipeline may run as one operation, but each is refused or not by itself.
func TestPipelineOverMaxmemory(t *testing.T) {
	hereAndElsewhere(t, func(c *client, primary *rig, tag string) {
		c.do("RPUSH", tag, "1", "2")
		primary.exceedLimit()
		c.send(append(encode("LPOP", tag), encode("RPUSH", tag, "3")...))
		c.next(`"1"`)
		c.next(oomReply)
	})
}

// The client's node decides for a spanning transaction.
func TestSpanOverMaxmemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 1)
		c := w.servers[0].dialForward()
		here, there := w.tagAt(0), w.tagAt(1)
		c.want("OK", "MSET", here, "old", there, "old")
		c.queue([]string{"DEL", here}, []string{"SET", there, "new"})
		w.servers[0].exceedLimit()
		c.want(oomExecReply, "EXEC")
		c.want(oomReply, "COPY", here, there, "REPLACE")
		c.want(`["old" "old"]`, "MGET", here, there)
		c.want("OK", "RENAME", here, there) // it needs no memory
	})
}

// If a transaction runs slot by slot, the node of its first write decides for all.
func TestSlotsOverMaxmemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 1, multiBySlot)
		c := w.servers[0].dialForward()
		free, full := w.tagAt(0), w.tagAt(1)
		c.want("OK", "MSET", free, "old", full, "old")
		w.servers[1].exceedLimit()

		c.queue([]string{"GET", free}, []string{"SET", full, "new"})
		c.want(oomExecReply, "EXEC")
		c.queue([]string{"SET", full, "new"}, []string{"DEL", free})
		c.want(oomExecReply, "EXEC")
		c.want(`["old" "old"]`, "MGET", free, full)

		c.queue([]string{"DEL", free}, []string{"SET", full, "new"})
		c.want("[:1 OK]", "EXEC")
		c.want(`[nil "new"]`, "MGET", free, full)
	})
}
