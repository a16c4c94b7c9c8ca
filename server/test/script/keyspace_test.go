package script_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// listKeys defines Lua functions that return all keys, sorted: keys() by KEYS, scan(count) by a loop of SCAN.
const listKeys = `
local function keys() local all = redis.call('keys', '*') table.sort(all) return all end
local function scan(count, ...)
	local all, cursor = {}, '0'
	repeat
		local page = redis.call('scan', cursor, 'count', count, ...)
		cursor = page[1]
		for _, k in ipairs(page[2]) do all[#all+1] = k end
	until cursor == '0'
	table.sort(all)
	return all
end
`

func standaloneAndInCluster(t *testing.T, test func(*testing.T, *servertest.Server)) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) { test(t, servertest.NewServer(t)) })
	servertest.RunVirtual(t, "cluster", func(t *testing.T) {
		test(t, servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: servertest.NarrowSlots()}).Servers[0])
	})
}

func TestScriptsSeeTheirWritesInTheKeyspace(t *testing.T) {
	standaloneAndInCluster(t, testScriptsSeeTheirWritesInTheKeyspace)
}

func testScriptsSeeTheirWritesInTheKeyspace(_ *testing.T, r *servertest.Server) {
	c := r.DialForward()
	c.Want("[[] [] :0 nil]", "EVAL", listKeys+"return {keys(), scan(1), redis.call('dbsize'), redis.call('randomkey')}", "0")
	c.Do("MSET", "kept", "1", "deleted", "1", "retyped", "1", "renamed", "1")
	c.Do("SADD", "emptied", "a")
	c.Want(`[["kept" "new" "retyped" "to"] ["new" "retyped"] :4 []]`, "EVAL", listKeys+`
		redis.call('del', 'deleted', 'retyped') redis.call('srem', 'emptied', 'a') redis.call('rename', 'renamed', 'to')
		redis.call('hset', 'retyped', 'f', 1) redis.call('hset', 'new', 'f', 1) redis.call('set', 'brief', 1) redis.call('del', 'brief')
		redis.call('select', 1) redis.call('set', 'other', 1) redis.call('select', 0)
		return {keys(), scan(1, 'type', 'hash'), redis.call('dbsize'), redis.call('keys', '')}`, "0")
	c.Want(":4", "DBSIZE")
	c.Want(`["kept"]`, "EVAL_RO", "return redis.call('keys', 'k*')", "1", "to")

	c.Queue([]string{"SET", "queued", "1", "EX", "100"}, []string{"EVAL", "return redis.call('keys', 'q*')", "0"}, []string{"DEL", "queued"},
		[]string{"EVAL", "return redis.call('dbsize')", "0"})
	c.Want(`[OK ["queued"] :1 :4]`, "EXEC")
	c.Queue([]string{"EVAL", "return redis.call('dbsize')", "0"})
	c.Want("[:4]", "EXEC")

	c.Want(`"keys=5,expires=1"`, "EVAL", "redis.call('setex', 'x', 100, 1) return redis.call('info', 'keyspace'):match('keys=%d+,expires=%d+')", "0")
	c.Want(":5", "EVAL", "local n = 0 while true do local k = redis.call('randomkey') if not k then return n end n = n + redis.call('del', k) end", "0")
	c.Want(":0", "DBSIZE")
}

// Random writes, compared with what the script has noted in a table, and with the node's answers afterwards.
func TestScriptKeyspaceAgainstAModel(t *testing.T) {
	standaloneAndInCluster(t, testScriptKeyspaceAgainstAModel)
}

func testScriptKeyspaceAgainstAModel(t *testing.T, r *servertest.Server) {
	c := r.DialForward()
	random := rand.New(rand.NewPCG(1, 2))
	for round := range testseed.Size(20, 3) {
		args := []string{"EVAL", listKeys + `
			local model = {}
			for _, k in ipairs(keys()) do model[k] = true end
			for i = 1, #ARGV, 2 do
				local op, k = ARGV[i], ARGV[i+1]
				if op == '0' then redis.call('set', k, 1) model[k] = true
				elseif op == '1' then redis.call('del', k) redis.call('sadd', k, 1) model[k] = true
				elseif op == '2' then redis.call('unlink', k) model[k] = nil
				elseif op == '3' then if redis.pcall('srem', k, 1) == 1 then model[k] = nil end
				else
					local want = {}
					for name in pairs(model) do want[#want+1] = name end
					table.sort(want)
					assert(table.concat(want, ' ') == table.concat(scan(1 + i % 7), ' '), 'SCAN')
					assert(#want == redis.call('dbsize'), 'DBSIZE')
					assert(#want == 0 or model[redis.call('randomkey')], 'RANDOMKEY')
				end
			end
			return keys()`, "0"}
		for range 60 {
			args = append(args, strconv.Itoa(random.IntN(5)), fmt.Sprintf("{%d}%d", random.IntN(6), random.IntN(8)))
		}
		got := c.Do(args...)
		if got.IsError() {
			t.Fatalf("round %d: %s", round, got.Str)
		}
		c.Want(servertest.Show(got), "EVAL", listKeys+"return keys()", "0")
		c.Want(fmt.Sprint(":", len(got.Elems)), "DBSIZE")
	}
}

func TestScriptsDeleteByPattern(t *testing.T) { standaloneAndInCluster(t, testScriptsDeleteByPattern) }

func testScriptsDeleteByPattern(_ *testing.T, r *servertest.Server) {
	c := r.DialForward()
	for _, source := range []string{
		"local n = 0 for _, k in ipairs(redis.call('keys', 'a:*')) do n = n + redis.call('del', k) end return n",
		"local all = redis.call('keys', 'a:*') local n = 0 for i = 1, #all, 500 do n = n + redis.call('del', unpack(all, i, math.min(i+499, #all))) end return n",
		`local n, cursor = 0, '0'
		repeat
			local page = redis.call('scan', cursor, 'match', 'a:*', 'count', 100)
			cursor = page[1]
			if #page[2] > 0 then n = n + redis.call('unlink', unpack(page[2])) end
		until cursor == '0'
		return n`,
	} {
		keys := strconv.Itoa(testseed.Size(3000, 550))
		c.Do("EVAL", "for i = 1, "+keys+" do redis.call('mset', 'a:{'..i%100 ..'}'..i, i, 'b:{'..i%150 ..'}'..i, i) end", "0")
		c.Want(":"+keys, "EVAL", source, "0")
		c.Want(":"+keys, "DBSIZE")
		c.Want("[]", "KEYS", "a:*")
	}
}

func TestScriptsFlush(t *testing.T) { standaloneAndInCluster(t, testScriptsFlush) }

func testScriptsFlush(_ *testing.T, r *servertest.Server) {
	c := r.DialForward()
	c.Want("OK", "EVAL", "return redis.call('flushdb')", "0")
	c.Do("EVAL", "redis.call('mset', 'a', 1, 'b', 2) redis.call('sadd', 's', 1) redis.call('select', 15) redis.call('set', 'a', 1)", "0")
	c.WantPrefix("-ERR syntax error", "EVAL", "return redis.call('flushdb', 'now')", "0")
	c.WantPrefix("-ERR Write commands are not allowed", "EVAL_RO", "return redis.call('flushdb')", "0")
	c.Want(`[["after"] :1 nil]`, "EVAL", `redis.call('set', 'before', 1) redis.call('flushdb', 'async') redis.call('set', 'after', 1)
		return {redis.call('keys', '*'), redis.call('dbsize'), redis.call('get', 'a')}`, "0")
	c.Want(`["after"]`, "KEYS", "*")
	c.Do("SELECT", "15")
	c.Want(":1", "DBSIZE")
	c.Want("OK", "EVAL", "redis.call('select', 3) return redis.call('flushall')", "0")
	c.Want(":0", "DBSIZE")
}

// No client changes a key between the commands of a script that lists keys.
func TestScriptsThatListKeysAreIsolated(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	var movers sync.WaitGroup
	for i := range 3 {
		mover := r.DialForward()
		mover.Do("SET", fmt.Sprint(i, ":", 0), "v")
		movers.Go(func() {
			for j := range 200 {
				mover.Want("OK", "RENAME", fmt.Sprint(i, ":", j), fmt.Sprint(i, ":", j+1))
			}
		})
	}
	for range 100 {
		c.Want("[:3 :3 :3]", "EVAL", listKeys+"return {redis.call('exists', unpack(keys())), #scan(1), redis.call('dbsize')}", "0")
	}
	movers.Wait()
}

func TestListingKeysCountsAgainstScriptMemory(t *testing.T) {
	r := servertest.NewServer(t, scriptMemory(1<<20))
	c := r.DialForward()
	for i := range 40 {
		c.Do("SET", strings.Repeat("k", 30_000)+strconv.Itoa(i), "v")
	}
	c.WantPrefix("-"+tookMore, "EVAL", "return #redis.call('keys', '*')", "0")
	c.Want(":4", "EVAL", "return #redis.call('keys', '*0')", "0")
}

func TestScriptsListKeysAtEveryNodeAndPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, r := range servertest.NewCluster(t, 3, 2).Servers {
			c := r.DialForward()
			c.Send(append(servertest.Encode("MSET", "a", "1", "b", "1"), servertest.Encode("EVAL", "redis.call('set', KEYS[1], 1) return #redis.call('keys', '*')", "1", "c")...))
			c.Next("OK")
			c.Next(":3")
			r.DialCluster().Want(`["a" "b" "c"]`, "EVAL_RO", listKeys+"return scan(1)", "0")
			c.Want(`["0" []]`, "EVAL", "redis.call('get', 'a') return redis.call('scan', '18446744073709551615')", "0")
			c.Want("OK", "EVAL", "return redis.call('flushall')", "0")
		}
	})
}

// Each of the two live replicas must be believed only where it is newer.
func TestScriptsListKeysOnWhichReplicasDisagree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		c.Want("OK", "AT", "ALL", "MSET", "kept", "1", "deleted", "1")
		w.Kill(1, 2)
		c.Want(":1", "DEL", "deleted")
		c.Want("OK", "SET", "new", "1")
		w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			write, ok := m.(*peerwire.Write)
			return ok && write.Reason != peerwire.ReasonWriteBack // no hint arrives
		}))
		w.Down[1].Store(false)
		w.Kill(2, 3)
		w.Servers[1].DialForward().Want(`["kept" "new"]`, "EVAL", listKeys+"return keys()", "0")

		w.Kill(1, 4)
		c.WantPrefix("-UNAVAILABLE", "EVAL", "pcall(redis.call, 'keys', '*') return 1", "0")
	})
}

// The script ends although other clients keep making keys, and each listed key that it reads exists.
func TestScriptsListKeysThatChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewBusyCluster(t, 3, 3)
		c, mover := w.Servers[0].DialForward(), w.Servers[1].DialForward()
		c.Want("OK", "SET", "lasting", "v")
		var moving sync.WaitGroup
		var done atomic.Bool
		defer moving.Wait()
		defer done.Store(true)
		moving.Go(func() {
			for i := 0; !done.Load(); i++ {
				mover.Do("SET", strconv.Itoa(i+3), "v")
				mover.Do("DEL", strconv.Itoa(i))
			}
		})
		for range testseed.Size(50, 10) {
			c.Want(`"lasting"`, "EVAL", listKeys+"local all = keys() for _, k in ipairs(all) do assert(redis.call('get', k), k) end return all[#all]", "0")
		}
	})
}

func TestListingKeysCountsAgainstTransactionTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewBusyCluster(t, 3, 3, func(o *server.Options) { o.Settings.Transactions.Time = 20e6 }).Servers[0]
		reply := r.DialForward().Do("EVAL", "for i = 1, 1e9 do redis.call('keys', i) end", "0")
		if !strings.Contains(reply.Str, "transaction-max-time") {
			t.Error(servertest.Show(reply))
		}
	})
}

func TestScriptsCallInfoAndPubSub(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c, listener := r.DialForward(), r.DialForward()
		channel := r.ForwardAddr
		listener.Do("SUBSCRIBE", channel)
		const touch = "redis.call('set', 'k', 1) " // INFO then runs with the key's partition locked
		c.Want(`["7.4.7" "standalone"]`, "EVAL",
			touch+"return {redis.call('info', 'everything'):match('redis_version:(%S+).*redis_mode:(%S+)')}", "0")
		c.WantPrefix("-ERR INFO is not supported", "EVAL", touch+"return redis.call('info', 'ring')", "0")
		c.Want(fmt.Sprintf("[%q :1]", channel), "EVAL", touch+"return redis.call('pubsub', 'numsub', ARGV[1])", "0", channel)
	})
}

func TestFirstCommandOfAScriptSpansSlots(t *testing.T) {
	r := servertest.NewServer(t)
	r.DialForward().Want("OK", "EVAL", "return redis.call('mset', 'a', 1, 'b', 2)", "0")
}
