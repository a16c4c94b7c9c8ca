package server

import (
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/server/script"
)

// backlogScripts clean up after a job queue. KEYS[1] has the ids of the jobs, and is the prefix of their keys.
var backlogScripts = []struct{ name, add, clean string }{
	{"trim finished jobs", "redis.call('hset', KEYS[1] .. i, 'data', 'x') redis.call('zadd', KEYS[1], i, i)", `
		for _, id in ipairs(redis.call('zrevrange', KEYS[1], 0, -1)) do
			local job = KEYS[1] .. id
			if not redis.call('hget', job, 'parent') then redis.call('del', job, job .. ':log', job .. ':children') end
		end
		return redis.call('zremrangebyrank', KEYS[1], 0, -1)`},
	{"empty the backlog", "redis.call('set', KEYS[1] .. i, 'x') redis.call('rpush', KEYS[1], i)", `
		local n = 0
		for _, id in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do n = n + redis.call('del', KEYS[1] .. id, KEYS[1] .. id .. ':log') end
		redis.call('del', KEYS[1])
		return n`},
	{"pop from each key", "redis.call('rpush', KEYS[1] .. i, 'x') redis.call('incr', KEYS[1])", `
		local n = 0
		for i = 1, redis.call('getdel', KEYS[1]) do n = n + (redis.call('lpop', KEYS[1] .. i) and 1 or 0) end
		return n`},
	{"delete by pattern", "redis.call('set', KEYS[1] .. i, 'x')", `
		local n, cursor = 0, '0'
		repeat
			local page = redis.call('scan', cursor, 'match', KEYS[1] .. '*')
			cursor = page[1]
			for _, k in ipairs(page[2]) do n = n + redis.call('del', k) end
		until cursor == '0'
		return n`},
}

// scriptCost is the work of all nodes.
type scriptCost struct{ rows, messages, allocated int64 }

// untimedMessages counts the messages between nodes, except those that timers send: a slow machine sends more of them.
type untimedMessages struct {
	count    atomic.Int64
	proposed sync.Map // each version of a register that a node was sent with entries
}

func (u *untimedMessages) add(to object.NodeID, m peerwire.Message) {
	switch m := m.(type) {
	case *peerwire.Notice, *peerwire.Remind, *peerwire.Ask, *peerwire.Answer, *peerwire.Accepted:
	case *peerwire.Accept:
		if len(m.Entries) == 0 {
			return
		}
		if _, repeated := u.proposed.LoadOrStore([3]any{to, m.Partition, m.Version}, true); !repeated {
			u.count.Add(2) // with its reply
		}
	default:
		u.count.Add(1)
	}
}

func TestScriptsCostIsLinearInTheirKeys(t *testing.T) {
	few, factor := testseed.Size(100, 20), testseed.Size(40, 10)
	for i, s := range backlogScripts {
		for j, name := range []string{"many slots", "one slot"} {
			if thinnedOut(i, j) {
				continue
			}
			prefix := []string{"q:", "{q}:"}[j]
			runVirtual(t, s.name+"/"+name, func(t *testing.T) {
				small, large := costOfBacklog(t, s.add, s.clean, prefix, few), costOfBacklog(t, s.add, s.clean, prefix, few*factor)
				t.Logf("%d jobs: %+v; %d jobs: %+v", few, small, few*factor, large)
				if most := int64(2 * factor); large.rows > most*small.rows || large.messages > most*small.messages {
					t.Error("rows or messages grow faster than the keys")
				}
				if large.allocated > int64(4*factor)*small.allocated {
					t.Error("the allocated bytes grow faster than the keys")
				}
			})
		}
	}
}

func costOfBacklog(t *testing.T, add, clean, prefix string, jobs int) scriptCost {
	w := startTown(t, townShape{nodes: 3, replicas: 3, slots: narrowSlots()},
		func(o *Options) { o.Settings.Scripts = script.Limits{Time: time.Hour, Memory: 64 << 20} })
	c := w.servers[0].dialForward()
	c.want("OK", "CONSISTENCY", "ALL") // no replica has work left after a reply
	c.want("nil", "EVAL", fmt.Sprintf("for i = 1, %d do %s end", jobs, add), "1", prefix)
	var messages untimedMessages
	w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
		messages.add(to, m)
		return false
	}))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	rows := w.rowsRead.Load()
	c.want(":"+strconv.Itoa(jobs), "EVAL", clean, "1", prefix)
	runtime.ReadMemStats(&after)
	cost := scriptCost{w.rowsRead.Load() - rows, messages.count.Load(), int64(after.TotalAlloc - before.TotalAlloc)}
	c.want(":0", "DBSIZE")
	return cost
}
