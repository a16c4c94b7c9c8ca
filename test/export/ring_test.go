//go:build blackbox

package export

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/export"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// addBallast adds more bytes than sockets buffer, so that an export waits for a client that does not read.
func addBallast(t *testing.T, addr string) {
	value := strings.Repeat("v", 200_000)
	send(t, connect(t, addr, 0), func(do func(...any)) {
		for i := range 100 {
			do("SET", fmt.Sprint("ballast:", i), value)
		}
	})
}

// interrupted calls a function before its first write.
type interrupted struct {
	io.Writer
	event func()
}

func (w interrupted) Write(b []byte) (int, error) {
	w.event()
	return w.Writer.Write(b)
}

// exportAround exports a node, and calls event once the file has begun. It returns what the client has written.
func exportAround(ctx context.Context, t *testing.T, addr string, event func()) (string, error) {
	file, err := os.Create(newFile(t))
	must(t, err)
	_, err = export.Run(ctx, endpoint.Endpoint{Addr: addr}, interrupted{file, sync.OnceFunc(event)}, export.Options{})
	must(t, file.Close())
	return file.Name(), err
}

func awaitLog(t *testing.T, n *harness.Node, text string) {
	t.Helper()
	for began := time.Now(); !strings.Contains(n.LogTail(), text); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatalf("no %q in the log:\n%s", text, n.LogTail())
		}
	}
}

func TestStops(t *testing.T) {
	t.Parallel()
	node := harness.StartRondo(t, harness.Options{})
	addBallast(t, node.Clients)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := exportAround(ctx, t, node.Clients, func() { cancel(); awaitLog(t, node, "action=sync outcome=failed") }); err == nil {
		t.Error("a cancelled export has succeeded")
	}
	file, err := exportAround(t.Context(), t, node.Clients, func() {
		node.Signal(os.Interrupt)
		awaitLog(t, node, "stopping")
	})
	if err == nil || !strings.Contains(err.Error(), "shutting down") || redis7Kit(t).accepts(file) {
		t.Errorf("during a shutdown: %v", err)
	}
	<-node.Exited()
}

func TestRing(t *testing.T) {
	t.Parallel()
	nodes, all := harness.StartRing(t, 4, harness.Options{}).Nodes, kits(t)
	redis7 := all[0]
	fill(t, nodes[0].Forward)
	same(t, nodes[0].Forward, redis7.load(t, all[len(all)-1].fetch(t, nodes[1].Clients, "--rdb")))
	underWrites(t, nodes[2].Forward, nodes[3].Forward, "2100:", "1400:stream", 2100)

	addBallast(t, nodes[0].Forward)
	harness.Dial(t, nodes[0].Forward).Do("DEL", "paged") // it cannot be read at ONE
	file, err := exportAround(t.Context(), t, nodes[0].Clients, nodes[3].Kill)
	must(t, err)
	loaded := redis7.load(t, file)
	same(t, nodes[0].Forward, loaded)
	if testing.Short() {
		testenv.SkipPart(t, "other consistency levels", "runs only without -short")
		return
	}
	notExported(t, "replicas", "--from", nodes[0].Forward, "--level", "ALL")
	if file, err = exportAround(t.Context(), t, nodes[0].Forward, nodes[2].Kill); err == nil || redis7.accepts(file) {
		t.Fatalf("without a quorum: %v", err)
	}
	t.Log(err)
	same(t, loaded, redis7.load(t, exported(t, "checksum is correct", "--from", nodes[0].Forward, "--level", "ONE")))
}

// underWrites exports while a client writes to the collections of addCollections and addStream, and checks the elements that it leaves alone.
func underWrites(t *testing.T, from, writeTo, prefix, stream string, n int) {
	c, ctx := connect(t, writeTo, 0), t.Context()
	list, err := c.LLen(ctx, prefix+"list").Result()
	must(t, err)
	entries, err := c.XLen(ctx, stream).Result()
	must(t, err)
	writing, stop := context.WithCancel(ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for i := 0; writing.Err() == nil; i++ {
			name, old := fmt.Sprint("e", i*7919%n, "+"), fmt.Sprint("e", (i+n-20)*7919%n, "+")
			p := c.Pipeline()
			for _, args := range [][]any{
				{"HSET", prefix + "hash", name, i}, {"HDEL", prefix + "hash", old}, {"SADD", prefix + "set", name}, {"SREM", prefix + "set", old},
				{"ZINCRBY", prefix + "zset", 100, "e" + strconv.Itoa(i*7919%n)}, {"LPUSH", prefix + "list", "+"}, {"RPUSH", prefix + "list", "+"},
				{"XADD", stream, "*", "f", i}, {"XREADGROUP", "GROUP", "g", fmt.Sprint("c", i%50), "COUNT", 1, "STREAMS", stream, ">"},
			} {
				p.Do(ctx, args...)
			}
			if _, err := p.Exec(ctx); err != nil && !endpoint.Transient(err) {
				t.Error(err)
				return
			}
		}
	})
	redis7 := redis7Kit(t)
	file := redis7.fetch(t, from, "--rdb")
	stop()
	const check = `
		local prefix, n, last = ARGV[1], tonumber(ARGV[2]), -1
		for i = 0, n-1 do
			local e = 'e' .. i
			if redis.call('HEXISTS', prefix .. 'hash', e) + redis.call('SISMEMBER', prefix .. 'set', e) < 2 or not redis.call('ZSCORE', prefix .. 'zset', e) then
				return e .. ' is missing'
			end
		end
		local listed = 0
		for _, e in ipairs(redis.call('LRANGE', prefix .. 'list', 0, -1)) do
			if e ~= '+' then
				if tonumber(e:sub(2)) <= last then return e .. ' is out of order' end
				last, listed = tonumber(e:sub(2)), listed + 1
			end
		end
		return listed .. ' ' .. tostring(redis.call('XLEN', ARGV[3]) >= tonumber(ARGV[4]))`
	got, err := connect(t, redis7.load(t, file), 0).Eval(ctx, check, nil, prefix, n, stream, entries).Text()
	if want := fmt.Sprint(list, " true"); err != nil || got != want {
		t.Errorf("under writes: %q, %v; want %q", got, err, want)
	}
}
