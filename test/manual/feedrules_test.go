//go:build blackbox

package manual

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/test/harness"
)

func (f feedRig) permissions() {
	for i, rules := range [][]string{{"~r*"}, {"~*:0"}, {"~*", "db=0,15"}, {"~app:*", "(+@all ~* db=15)"}} {
		f.data.want("OK", fmt.Sprintf("acl setuser user%d on >secret +@all", i), rules...)
		for _, n := range f.nodes {
			c := dial(f.t, n.Forward)
			c.want("OK", fmt.Sprintf("auth user%d secret", i))
			c.want("OK", "select 15")
			for _, command := range []string{"xread streams %s 0", "at one xinfo stream %s", "dump %s", "copy %s r:0", "rename %s r:0", "move %s 0"} {
				c.want("^-NOPERM", fmt.Sprintf(command, feedStream))
			}
			c.want("^-.*keys", "eval", "return redis.call('xrange', ARGV[1], '-', '+')", "0", feedStream)
		}
	}
}

func (f feedRig) flushes() {
	f.data.want("while the change feed is on", "swapdb 0 1")
	f.data.want("while the change feed is on", "eval", "return redis.call('swapdb', 0, 15)", "1", "a")

	f.data.want("OK", "config set notify-keyspace-events EA")
	subscriber := dial(f.t, f.nodes[0].Forward)
	subscriber.want(":1", "subscribe __keyevent@0__:del")
	f.write("by-script")
	f.data.want("OK", "eval", "return redis.call('flushall')", "0")
	f.awaitEntry("set db 0 key by-script .* del db 0 key by-script ")
	f.write("by-del")
	f.data.want(":1", "del by-del")
	if first, err := subscriber.conn.Receive(); !strings.Contains(string(first), "by-del") {
		f.t.Errorf("a subscriber gets %q, %v; a flush publishes nothing", first, err)
	}
	f.data.want("OK", "config set notify-keyspace-events", "")

	f.write("by-multi")
	f.data.want("OK", "multi")
	f.data.want("QUEUED", "set before v")
	f.data.want("QUEUED", "flushall")
	f.data.want(`OK \+OK`, "exec")
	f.awaitEntry("del db 0 key by-multi")
	f.feed.want("logout", "xinfo groups "+feedStream)
}

func (f feedRig) keyspaceRules() {
	for i, rule := range []string{"{prefix: r, cache: 1h}", "{prefix: r, level: LINEAR}", "{prefix: 'rondo:feed:0', cache: 1h}"} {
		f.data.want("OK", "config set keyspaces", "["+rule+"]")
		f.feed.want(":1", "del "+feedStream)
		f.write(fmt.Sprint("key", i))
		f.feed.want("OK", "xgroup create "+feedStream+" g 0")
		f.feed.want("event", "xreadgroup group g w streams "+feedStream+" >")
		f.feed.want(":-1", "ttl "+feedStream)
		f.data.want("OK", "config set keyspaces []")
	}
}

func (f feedRig) tools() {
	redis, dir := harness.StartRedis(f.t, "--repl-diskless-sync-delay", "0"), f.t.TempDir()
	other, here, there, file := dial(f.t, redis.Addr), "redis://"+f.nodes[0].Forward, "redis://"+redis.Addr, filepath.Join(dir, "dump.rdb")
	rondo := f.nodes[0].Binary()
	f.write("exported")
	run(f.t, rondo, "export", "--from", here, file)
	if strings.Contains(read(f.t, file), feedStream) {
		f.t.Error("the export has the feed")
	}
	run(f.t, rondo, "import", here, "--to", there, "--to-redis", "--state", filepath.Join(dir, "back"))
	other.want(`Keyspace db0:\S+ +$`, "info keyspace")

	f.data.want("OK", "flushall")
	run(f.t, rondo, "import", file, "--to", here) // the target counts as empty
	f.awaitEntry("key exported .* key exported ")
	run(f.t, rondo, "compare", there, here)

	f.data.want("OK", "flushall")
	aof := write(f.t, dir, "log.aof", string(harness.AppendCommand(nil, "SET", "k", "v")))
	for _, args := range [][]string{{file}, {aof}, {there, "--state", filepath.Join(dir, "live")}} {
		out, err := exec.CommandContext(f.t.Context(), rondo, append([]string{"import", "--to", here, "--db", "0:15"}, args...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "holds its change feed") {
			f.t.Errorf("an import into the feed's database: %v: %s", err, out)
		}
	}

	ctx, cancel := context.WithTimeout(f.t.Context(), harness.Patience)
	defer cancel()
	var out strings.Builder
	live := exec.CommandContext(ctx, rondo, "import", there, "--to", here, "--state", filepath.Join(dir, "follow"))
	live.Stdout, live.Stderr = &out, &out
	harness.Must(f.t, live.Start())
	f.data.await(":1", "exists exported")
	for _, command := range []string{"select 15", "flushdb", "set k v"} {
		other.want("OK", command)
	}
	if err := live.Wait(); !strings.Contains(out.String(), "holds its change feed") {
		f.t.Errorf("the source begins to use the feed's database: %v: %s", err, &out)
	}
	f.feed.want("name g ", "xinfo groups "+feedStream)
	f.data.want("OK", "flushall")
}

// settings leaves the feed with two streams. The tag {a} has a slot of the second stream.
func (f feedRig) settings() {
	const second = "xrange rondo:feed:1 - +"
	f.data.want("OK", "config set feed.streams 2 feed.events h feed.prefixes", `["{a}:", other]`)
	for _, command := range []string{"hset {a}uncovered f v", "sadd {a}:set m", "hset {a}:first f v"} {
		f.data.want(":1", command)
	}
	f.feed.await("key {a}:first ", second)
	if got := f.feed.do(second); strings.Contains(got, "uncovered") || strings.Contains(got, "sadd") {
		f.t.Errorf("the feed has uncovered events: %s", got)
	}
	f.data.want("OK", "config set feed.keep 1s")
	harness.Until(f.t, harness.Patience, "the first entry is removed", func() bool {
		f.data.want("^:", "hincrby {a}:later f 1")
		return !strings.Contains(f.feed.do(second), "{a}:first")
	})
}

// longKey returns a name whose event is large.
func longKey(i int) string { return fmt.Sprintf("%04000d", i) }

func (f feedRig) maxmemory() {
	f.data.want("OK", "config set maxmemory 100kb maxmemory-policy allkeys-random")
	for i := range 100 {
		f.data.want("OK", "set "+longKey(i)+" v")
	}
	f.awaitEntry("event evicted")
	f.data.await(`^:[12]\d `, "dbsize") // 25 keys fit, although the feed is far larger
	f.data.want("OK", "config set maxmemory 1")
	f.data.await(":0", "dbsize")
	f.data.await("maxmemory_data:0 ", "info memory")
	f.feed.want("name g ", "xinfo groups "+feedStream)

	f.data.want("OK", "config set maxmemory 0 maxmemory-policy noeviction")
	f.data.want("OK", "at all mset stays v goes v")
	f.data.want("OK", "config set maxmemory 1")
	f.data.want("^-OOM", "xgroup create s g $ mkstream")
	f.feed.want("^-OOM", "set k v")
	f.data.want(":1", "del goes")
	f.awaitEntry("del db 0 key goes ")
	for i := range f.nodes {
		c, group := newFeedRig(f.t, f.nodes[i:]).feed, fmt.Sprint("group", i)
		c.want("OK", "xgroup create", feedStream, group, "0")
		id := c.want(`\d{13}-\d+`, "xreadgroup group "+group+" w count 1 streams", feedStream, ">")[0]
		c.want(":1", "xack", feedStream, group, id)
	}
	f.data.want("OK", "config set maxmemory 0")
}

func (f feedRig) fullOutbox() {
	const full = "MISCONF The outbox of the change feed is full"
	n := f.nodes[0]
	f.feed.want("OK", "set "+feedStream+" obstacle")
	for i := range 20 {
		f.data.want("OK", "at all set "+longKey(i)+" v")
	}
	f.data.want("OK", "set brief v px 200")
	f.data.want("OK", "config set outbox.max-bytes 64kb")
	for _, n := range f.nodes {
		c := dial(f.t, n.Forward)
		for _, command := range []string{"set a v", "incr a", "at linear set a v", "mset a v b v", "msetnx a v b v", "rename stays a", "del stays", "flushall", "flushdb"} {
			c.want("^-"+full, command)
		}
		c.want("^-"+full, "eval", "redis.call('set', 'a', 1) redis.call('set', 'b', 1)", "0")
		c.want("OK", "multi")
		c.want("QUEUED", "set a v")
		c.want("QUEUED", "set b v")
		c.want("^-"+full, "exec")
		c.want(`v \$-1 \$-1`, "mget stays a b")
	}
	f.data.want("OK", "config set maxmemory 1 maxmemory-policy allkeys-lru")
	const notEvicted = "the data is not kept within maxmemory"
	n.AwaitLog(notEvicted)
	f.data.await(":0", "exists brief")
	awaitStatus(f.t, n, `DEGRADED.*a full outbox.*WRONGTYPE.*Next: .*outbox.max-bytes.*feed: lag [1-9].*largest outbox \d+ KiB of \d+ KiB`)
	awaitStatus(f.t, n, `"reader": ?"feed",\s*"state": ?"on".*"full": ?true`, "--json")
	f.data.await("feed_db:15 .*outbox_feed_full:1 ", "info rondo")
	for _, name := range []string{"enabled", "records", "bytes", "full", "lag_seconds", "delivered_records_total"} {
		if value, err := n.Metric("rondo_outbox_"+name, `reader="feed"`); value <= 0 {
			f.t.Errorf("rondo_outbox_%s is %v, %v", name, value, err)
		}
	}
	if lines := n.Logged("the change feed is too far behind"); lines > 3 {
		f.t.Errorf("expiry and eviction have logged %d refusals", lines)
	}

	f.data.want("OK", "config set maxmemory 0")
	f.feed.want(":1", "del "+feedStream)
	f.data.await("OK", "set a v")
	f.awaitEntry("expired db 0 key brief ")
	awaitStatus(f.t, n, "^HEALTHY")
}
