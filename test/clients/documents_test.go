//go:build blackbox

package clients

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestDocuments calls the JSON and Bloom methods of go-redis, redis-py and node-redis. The short form has go-redis and one node.
func TestDocuments(t *testing.T) {
	modules := newModules(t.TempDir())
	node := harness.StartRondo(t, harness.Options{})
	t.Run("node", func(t *testing.T) { documentClients(t, modules, "plain", node.Clients) })
	if testing.Short() {
		testenv.SkipPart(t, "other ports and a cluster", "runs only without -short")
		return
	}
	t.Run("node/forwarding port", func(t *testing.T) { documentClients(t, modules, "plain", node.Forward) })
	t.Run("node/cluster client", func(t *testing.T) { documentClients(t, modules, "cluster", node.Clients) })
	member := harness.StartRing(t, 3, harness.Options{}).Nodes[0]
	t.Run("cluster/forwarding port", func(t *testing.T) { documentClients(t, modules, "plain", member.Forward) })
	t.Run("cluster/cluster port", func(t *testing.T) { documentClients(t, modules, "cluster", member.Clients) })
}

func documentClients(t *testing.T, modules modules, mode, addr string) {
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("go-redis RESP", protocol), func(t *testing.T) {
			c := redis.NewUniversalClient(&redis.UniversalOptions{Addrs: []string{addr}, Protocol: protocol, IsClusterMode: mode == "cluster"})
			defer func() { _ = c.Close() }() // no reply is awaited
			goRedisJSON(t, c, protocol)
			goRedisBloom(t, c)
			goRedisBatches(t, c)
		})
	}
	if testing.Short() {
		testenv.SkipPart(t, "other libraries", "runs only without -short")
		return
	}
	t.Run("redis-py", func(t *testing.T) { runSuite(t, testenv.Python(t), "testdata/documents.py", mode, addr, t.Name()) })
	for _, protocol := range []string{"2", "3"} {
		t.Run("node-redis RESP"+protocol, func(t *testing.T) {
			node := harness.Tool(t, "node")
			harness.Tool(t, "npm")
			dir, err := modules()
			if err != nil {
				t.Fatal(err)
			}
			runSuite(t, node, dir+"/documents.js", mode, addr, t.Name(), protocol)
		})
	}
}

// returns checks the typed result of a call of go-redis.
func returns[T any](t *testing.T, call interface{ Result() (T, error) }, want T) {
	t.Helper()
	if got, err := call.Result(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%.200v: got %#v, %v; want %#v", call, got, err, want)
	}
}

// fails checks the start of a call's error.
func fails(t *testing.T, call redis.Cmder, prefix string) {
	t.Helper()
	if !redis.HasErrorPrefix(call.Err(), prefix) {
		t.Errorf("%.200v: want the error %q", call, prefix)
	}
}

func goRedisJSON(t *testing.T, c redis.Cmdable, protocol int) {
	ctx, k := t.Context(), "{"+t.Name()+"}doc"
	returns(t, c.JSONSet(ctx, k, "$", `{"name":"Ada","n":1,"tags":["a"],"on":true,"home":{"n":2.5}}`), "OK")
	returns(t, c.Type(ctx, k), "ReJSON-RL")
	returns(t, c.JSONGet(ctx, k, "$..n"), "[1,2.5]")
	returns(t, c.JSONGet(ctx, k, ".name"), `"Ada"`)
	returns(t, c.JSONGetWithArgs(ctx, k, &redis.JSONGetArgs{Indent: "\t", Newline: "\n", Space: " "}, ".home"), "{\n\t\"n\": 2.5\n}")
	fails(t, c.JSONGet(ctx, k+"none"), redis.Nil.Error())
	fails(t, c.JSONSetMode(ctx, k, "$.n", 5, "NX"), redis.Nil.Error())
	returns(t, c.JSONSetMode(ctx, k, "$.n", 5, "XX"), "OK")
	returns(t, c.JSONNumIncrBy(ctx, k, "$..n", 2), "[7,4.5]")
	types := []any{"integer", "number"}
	if protocol == 3 {
		types = []any{types}
	}
	returns(t, c.JSONType(ctx, k, "$..n"), types)
	returns(t, c.JSONStrAppend(ctx, k, "$.name", `"m"`), []*int64{new(int64(4))})
	returns(t, c.JSONStrLen(ctx, k, "$.*"), []*int64{new(int64(4)), nil, nil, nil, nil})
	returns(t, c.JSONToggle(ctx, k, "$.on"), []*int64{new(int64(0))})
	returns(t, c.JSONArrAppend(ctx, k, "$.tags", `"c"`, `"d"`), []int64{3})
	returns(t, c.JSONArrInsert(ctx, k, "$.tags", 1, `"b"`), []int64{4})
	returns(t, c.JSONArrIndex(ctx, k, "$.tags", `"c"`), []int64{2})
	returns(t, c.JSONArrIndexWithArgs(ctx, k, "$.tags", &redis.JSONArrIndexArgs{Stop: new(2)}, `"c"`), []int64{-1})
	returns(t, c.JSONArrPop(ctx, k, "$.tags", -1), []string{`"d"`})
	returns(t, c.JSONArrTrimWithArgs(ctx, k, "$.tags", &redis.JSONArrTrimArgs{Start: 1, Stop: new(2)}), []int64{2})
	returns(t, c.JSONArrLen(ctx, k, "$.tags"), []int64{2})
	returns(t, c.JSONMerge(ctx, k, "$", `{"on":null,"age":36}`), "OK")
	returns(t, c.JSONObjKeys(ctx, k, "$"), []any{[]any{"name", "n", "tags", "home", "age"}})
	returns(t, c.JSONObjLen(ctx, k, "$"), []*int64{new(int64(5))})
	returns(t, c.JSONMSetArgs(ctx, []redis.JSONSetArgs{{Key: k, Path: "$.n", Value: 8}, {Key: k + "2", Path: "$", Value: `{"n":9}`}}), "OK")
	returns(t, c.JSONMGet(ctx, "$.n", k, k+"none", k+"2"), []any{"[8]", nil, "[9]"})
	returns(t, c.JSONClear(ctx, k, "$.home"), 1)
	returns(t, c.JSONForget(ctx, k, "$.age"), 1)
	returns(t, c.JSONGet(ctx, k), `{"name":"Adam","n":8,"tags":["b","c"],"home":{}}`)
	returns(t, c.JSONDel(ctx, k, "$"), 1)
	fails(t, c.JSONSet(ctx, k, "$.a", 1), "new objects must be created at the root")

	// A large reply is written in parts, and must still have the shape of its protocol.
	returns(t, c.JSONSet(ctx, k, "$", make([]int, 5000)), "OK")
	returns(t, c.JSONNumIncrBy(ctx, k, "$[*]", 1), "[1"+strings.Repeat(",1", 4999)+"]")
}

func goRedisBloom(t *testing.T, c redis.Cmdable) {
	ctx, k := t.Context(), t.Name()+"filter"
	returns(t, c.BFReserveExpansion(ctx, k, 0.0001, 100, 4), "OK")
	fails(t, c.BFReserve(ctx, k, 0.01, 10), "item exists")
	returns(t, c.BFAdd(ctx, k, "a"), true)
	returns(t, c.BFMAdd(ctx, k, "a", "b"), []bool{false, true})
	returns(t, c.BFExists(ctx, k, "b"), true)
	returns(t, c.BFMExists(ctx, k, "a", "z"), []bool{true, false})
	returns(t, c.BFCard(ctx, k), 2)
	size := max(c.BFInfoSize(ctx, k).Val().Size, 1)
	returns(t, c.BFInfo(ctx, k), redis.BFInfo{Capacity: 100, Size: size, Filters: 1, ItemsInserted: 2, ExpansionRate: 4})
	returns(t, c.BFInfoItems(ctx, k), redis.BFInfo{ItemsInserted: 2})
	fails(t, c.BFInsert(ctx, k+"2", &redis.BFInsertOptions{NoCreate: true}, "a"), "not found")
	returns(t, c.BFInsert(ctx, k+"2", &redis.BFInsertOptions{Capacity: 2, Error: 0.0001, NonScaling: true}, "a", "b"), []bool{true, true})
	fails(t, c.BFAdd(ctx, k+"2", "c"), "non scaling filter is full")
	chunk, err := c.BFScanDump(ctx, k, 0).Result()
	for ; err == nil && chunk.Iter != 0; chunk, err = c.BFScanDump(ctx, k, chunk.Iter).Result() {
		returns(t, c.BFLoadChunk(ctx, k+"copy", chunk.Iter, chunk.Data), "OK")
	}
	if err != nil {
		t.Errorf("BF.SCANDUMP: %v", err)
	}
	returns(t, c.BFMExists(ctx, k+"copy", "a", "b", "z"), []bool{true, true, false})
}

func goRedisBatches(t *testing.T, c redis.Cmdable) {
	for i, p := range []redis.Pipeliner{c.Pipeline(), c.TxPipeline()} {
		ctx, k := t.Context(), fmt.Sprintf("{%s%d}", t.Name(), i)
		p.JSONSet(ctx, k, "$", map[string]int{"n": 1})
		sum, added := p.JSONNumIncrBy(ctx, k, "$.n", 1), p.BFMAdd(ctx, k+"filter", "a", "a")
		if _, err := p.Exec(ctx); err != nil {
			t.Error(err)
		}
		returns(t, sum, "[2]")
		returns(t, added, []bool{true, false})
	}
}
