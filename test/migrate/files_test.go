//go:build blackbox

package migrate

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha1"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/replay"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// aofOf encodes commands that are separated by semicolons.
func aofOf(text string) (data []byte) {
	for command := range strings.SplitSeq(text, ";") {
		data = harness.AppendCommand(data, strings.Fields(command)...)
	}
	return data
}

// The keys that expireInBase writes are in the base file, but have expired. The commands of lateKeys and lateFields follow them in the AOF,
// as if the server had run them in time.
const (
	expireInBase = "SET base:kept v PX 1; SET base:gone v PX 1; SET base:soon v PX 3000000; HSET base:h kept 1 gone 2 plain 3"
	lateKeys     = `SELECT 0; APPEND base:kept x; PERSIST base:kept; APPEND base:gone x;
		SET late:kept v PXAT 5; APPEND late:kept x; PEXPIREAT late:kept 5000000000000 GT;
		SET late:gone v PXAT 5; INCR late:count; PEXPIREAT late:count 5; INCR late:count; RENAME late:count late:renamed; COPY late:renamed late:copy DB 2;
		SET late:lt v PXAT 5000000000000; PEXPIREAT late:lt 5 LT`
	lateFields = `HINCRBY base:h kept 1; HPERSIST base:h FIELDS 1 kept;
		HSETEX late:h PXAT 5000000000000 FIELDS 1 a 1; HSETEX late:h PXAT 6000000000000 FIELDS 1 b 1; HPEXPIREAT late:h 5500000000000 GT FIELDS 2 a b`
)

// streamsOfRedis8 returns random commands, of which most are replayed as scripts.
func streamsOfRedis8(seed uint64) string {
	r := rand.New(rand.NewPCG(seed, 0))
	var text strings.Builder
	for k := range 4 {
		key := fmt.Sprint("random", k)
		fmt.Fprintf(&text, "XGROUP CREATE %s g0 0 MKSTREAM\nXGROUP CREATE %s g1 0\n", key, key)
		for last := 1; last < 40; last++ {
			policy := []string{"KEEPREF", "DELREF", "ACKED"}[r.IntN(3)]
			ids, group := fmt.Sprintf("2 %d-0 %d", 1+r.IntN(last), 1+r.IntN(last)), fmt.Sprint("g", r.IntN(2))
			fmt.Fprintln(&text, "XADD", key, []string{"", "", "", "", policy + " MAXLEN 12"}[r.IntN(5)], last, "f v")
			fmt.Fprintln(&text, []string{
				"XREADGROUP GROUP " + group + " c COUNT 6 STREAMS " + key + " >",
				"XREADGROUP GROUP " + group + " c COUNT 3 NOACK STREAMS " + key + " >",
				"XDELEX " + key + " " + policy + " IDS " + ids,
				"XACKDEL " + key + " " + group + " " + policy + " IDS " + ids,
				fmt.Sprint("XTRIM ", key, " ", policy, " MINID ", r.IntN(last)/2),
			}[r.IntN(5)])
		}
	}
	return text.String()
}

// writeAOF has a real server write a multi-part AOF, and then load it. It returns the server and its data directory.
func writeAOF(t *testing.T, program, preamble string) (*site, string) {
	dir := t.TempDir()
	source := newSite(t, harness.StartRedisProgram(t, program, "--dir", dir, "--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "yes",
		"--aof-use-rdb-preamble", preamble, "--aof-timestamp-enabled", "yes").Addr)
	play := func(text string) { // each server refuses the commands that it lacks
		cli := exec.Command(harness.Tool(t, "redis-cli"), "-u", source.url())
		cli.Stdin = strings.NewReader(text)
		must(t, cli.Run())
	}
	propagated, err := os.ReadFile("testdata/propagated.txt")
	must(t, err)
	late := lateKeys
	source.do(0, "", "DEBUG SET-ACTIVE-EXPIRE 0; "+expireInBase)
	if source.hasFieldTTLs() {
		source.do(0, "", "HPEXPIRE base:h 1 FIELDS 2 kept gone")
		late += ";" + lateFields
	}
	play("SELECT 3\nSET before 1\nXADD before:x 1 a b\nXGROUP CREATE before:x g 0\nXREADGROUP GROUP g c STREAMS before:x >\n")
	source.do(0, "", "BGREWRITEAOF")
	await(t, "the rewrite", func() bool {
		info := source.client(0, 0).Info(t.Context(), "persistence").Val()
		return strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0")
	})
	play(string(propagated))
	if program == os.Getenv("REDIS_8") {
		play(streamsOfRedis8(uint64(harness.Number(t, "MIGRATE_SEED", 1, 1))))
	}
	source.do(0, "", "CONFIG SET appendonly no")
	increment, err := os.OpenFile(filepath.Join(dir, "appendonlydir", "appendonly.aof.2.incr.aof"), os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	_, err = increment.Write(aofOf(late))
	must(t, errors.Join(err, increment.Close()))
	source.do(0, "", "DEBUG LOADAOF")
	if source.hasFieldTTLs() { // Redis 8.8 hides an expired field even while it loads, and so loses the value that it had before the restart
		source.do(0, "", "HSET base:h kept 2")
	}
	if got := source.client(0, 0).MGet(t.Context(), "base:kept", "late:kept", "both").Val(); fmt.Sprint(got) != "[vx vx 1]" {
		t.Fatalf("the source has loaded %v", got)
	}
	return source, dir
}

func mustEqualSource(t *testing.T, source, target *site) {
	t.Helper()
	report, err := compare.Run(t.Context(), open(t, source.url()), open(t, target.url()), compare.Options{})
	must(t, err)
	if report.Differs() || report.Keys < 25 {
		var text strings.Builder
		must(t, report.Write(&text))
		t.Error(text.String())
	}
}

func TestFilesOfRealServers(t *testing.T) {
	node := newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
	ring := newSite(t, harness.StartRing(t, 3, harness.Options{}).Nodes[0].Forward)
	for _, c := range []struct{ name, variable, preamble string }{{"redis", "", "no"}, {"redis8", "REDIS_8", "yes"}, {"valkey", "VALKEY", "yes"}} {
		t.Run(c.name, func(t *testing.T) {
			program := harness.Tool(t, "redis-server")
			if c.variable != "" {
				program = testenv.Server(t, c.variable)
			}
			source, dir := writeAOF(t, program, c.preamble)
			check := func(target *site, path string, stdin io.Reader) {
				t.Helper()
				must(t, target.client(0, 0).FlushAll(t.Context()).Err())
				_, err := replay.Files(t.Context(), path, open(t, target.url()).Shards()[0], replay.Options{Stdin: stdin})
				must(t, err)
				mustEqualSource(t, source, target)
			}
			check(ring, dir, nil)

			// The parts in one file are an AOF as Redis 6 writes it.
			parts, err := filepath.Glob(filepath.Join(dir, "appendonlydir", "appendonly.aof.2.*"))
			must(t, err)
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			for _, part := range parts {
				data, err := os.ReadFile(part)
				must(t, err)
				_, err = w.Write(data)
				must(t, err)
			}
			must(t, w.Close())
			check(node, "-", &packed)

			source.do(0, "", "SAVE")
			check(node, filepath.Join(dir, "dump.rdb"), nil)
		})
	}
}

func TestFilesThatAreUnusual(t *testing.T) {
	process := harness.StartRondo(t, harness.Options{Flags: []string{"--proto-max-bulk-len", "1mb"}})
	node := newSite(t, process.Forward)
	target, set := open(t, node.url()).Shards()[0], string(aofOf("SET a 1"))
	emptyRDB := "REDIS0009\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	const script = "return(redis.call('INCR',KEYS[1]))"
	for name, c := range map[string]struct {
		data            string
		pipe, truncated bool
		says            string // in the error or the notes
		fails           bool
		query, reply    string // the default is GET a
	}{
		"cut command":          {data: set + set[:9], says: "inside the command at offset 27", fails: true},
		"cut command, allowed": {data: set + set[:9], truncated: true, says: "Nothing from that offset on", reply: "1"},
		"cut command in pipe":  {data: set + set[:9], pipe: true, says: "0 keys from RDB files and 1 commands", fails: true, reply: "1"},
		"open MULTI":           {data: set + string(aofOf("MULTI; INCR a")), says: "inside the transaction at offset 27", fails: true},
		"open MULTI, allowed":  {data: set + string(aofOf("MULTI; INCR a; SWAPDB 0 1")) + "*", truncated: true, says: "transaction at offset 27", reply: "1"},
		"EXEC alone":           {data: set + string(aofOf("EXEC")), says: "no MULTI", fails: true},
		"cut RDB":              {data: emptyRDB[:12], truncated: true, says: "offset", fails: true},
		"offset after an RDB":  {data: emptyRDB + set + "\x00\x00", truncated: true, says: "offset 45: not a valid command", fails: true},
		"mark of redis-cli":    {data: emptyRDB + strings.Repeat("0a", 20), pipe: true},
		"unmarked RDB in pipe": {data: emptyRDB + set, pipe: true, says: "Save the input to a file", fails: true},
		"unmarked RDB in file": {data: emptyRDB + set, reply: "1"},
		"module":               {data: set + string(aofOf("TS.ADD doc 1 1")), says: `offset 27, TS.ADD of key "doc" in database 0: no such command`, fails: true},
		"not a write":          {data: set + string(aofOf("BLPOP l 0")), says: "not a command that Redis writes", fails: true},
		"refused":              {data: string(aofOf("SET a 1 GET PXAT 5; LPUSH a x")), says: `LPUSH of key "a" in database 0: the target refused it: WRONGTYPE`, fails: true},
		"database 20":          {data: set + string(aofOf("SELECT 20; INCR a")), says: "database 20", fails: true},
		"database 20 in pipe":  {data: set + string(aofOf("SELECT 20; INCR a")), pipe: true, says: "database 20", fails: true, reply: "1"},
		"database 20 swapped":  {data: string(aofOf("SELECT 20; INCR a; SWAPDB 20 0; SELECT 0; INCR a")), reply: "2"},
		"long argument":        {data: set + string(aofOf("SET b "+strings.Repeat("x", 1<<20+1))), says: "Raise its proto-max-bulk-len", fails: true},
		"old scripts":          {data: string(aofOf("SELECT 1; SCRIPT LOAD " + script + "; EVAL " + script + " 1 a; EVALSHA SHA 1 a; SWAPDB 0 1")), reply: "2"},
		"far expiry in pipe":   {data: string(aofOf("SET a 1 PXAT 61600000000000")), pipe: true, says: "Import from a file", fails: true},
		"far expiry":           {data: string(aofOf("SET a 1 PXAT 61600000000000; SET b 1 PXAT 5")), query: "EVAL return(''..redis.call('PEXPIRETIME','a')) 0", reply: "61600000000000"},
		"LMOVEM": {
			data: string(aofOf("RPUSH l 1 2 3 4 5 6 7 8 9; LMOVEM l m LEFT LEFT COUNT 2 OBO; LMOVEM l m LEFT LEFT EXACTLY 2 BULK; LMOVEM l m RIGHT LEFT;" +
				"LMOVEM l m LEFT LEFT EXACTLY 5 OBO; LMOVEM l m RIGHT RIGHT COUNT 2 BULK; LMOVEM l m LEFT RIGHT COUNT 9 BULK; LMOVEM l m LEFT LEFT")),
			query: "EVAL return(table.concat(redis.call('LRANGE','m',0,-1))) 0", reply: "934217856",
		},
		"LMOVEM within a list": {
			data:  string(aofOf("RPUSH l a b; PEXPIREAT l 4000000000000; LMOVEM l l LEFT LEFT EXACTLY 2 OBO")),
			query: "EVAL return(table.concat(redis.call('LRANGE','l',0,-1))..redis.call('PEXPIRETIME','l')) 0", reply: "ba4000000000000",
		},
		"XNACK": {
			data:  string(aofOf("XADD x 1-1 f v; XGROUP CREATE x g 0; XCLAIM x g c 0 1-1 RETRYCOUNT 5 FORCE; XNACK x g SILENT IDS 1 1-1; XGROUP DELCONSUMER x g c")),
			query: "EVAL return(table.concat(redis.call('XPENDING','x','g','IDLE',1e9,'-','+',1)[1],'',4)) 0", reply: "4",
		},
	} {
		t.Run(name, func(t *testing.T) {
			db := node.client(0, 0)
			must(t, errors.Join(db.FlushAll(t.Context()).Err(), db.ScriptFlush(t.Context()).Err()))
			data := strings.Replace(c.data, "$3\r\nSHA", fmt.Sprintf("$40\r\n%x", sha1.Sum([]byte(script))), 1)
			path := "-"
			if !c.pipe {
				path = filepath.Join(t.TempDir(), "file")
				must(t, os.WriteFile(path, []byte(data), 0o600))
			}
			summary, err := replay.Files(t.Context(), path, target, replay.Options{Stdin: strings.NewReader(data), AllowTruncated: c.truncated})
			if says := fmt.Sprint(err, summary.Notes); (err != nil) != c.fails || !strings.Contains(says, c.says) || summary.Truncated != (c.truncated && !c.fails) {
				t.Errorf("truncated: %v; says: %s", summary.Truncated, says)
			}
			reply := harness.Dial(t, process.Forward).Do(strings.Fields(cmp.Or(c.query, "GET a"))...)
			if _, value, _ := strings.Cut(reply, "\r\n"); strings.TrimSpace(value) != c.reply {
				t.Errorf("the target has %q; want %q", reply, c.reply)
			}
		})
	}
}

func TestFilesSendNoCommandTwice(t *testing.T) {
	addr := harness.StartRedis(t).Addr
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var relaying sync.WaitGroup
	t.Cleanup(func() { _ = relay.Close(); relaying.Wait() })
	relaying.Go(func() {
		for {
			client, err := relay.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", addr)
			if err != nil {
				return
			}
			relaying.Go(func() { _, _ = io.Copy(server, client); _ = server.Close() })
			relaying.Go(func() { // loses the reply to the INCRBY
				for buffer := make([]byte, 1<<16); ; {
					n, err := server.Read(buffer)
					if err != nil || bytes.HasPrefix(buffer[:n], []byte(":77\r\n")) {
						_ = client.Close()
						return
					}
					_, _ = client.Write(buffer[:n])
				}
			})
		}
	})
	_, err = replay.Files(t.Context(), "-", open(t, relay.Addr().String()).Shards()[0], replay.Options{Stdin: bytes.NewReader(aofOf("INCRBY a 77"))})
	if says := fmt.Sprint(err); !strings.Contains(says, "It is unknown whether") || !strings.Contains(says, "--flush") {
		t.Error(says)
	}
	if got := harness.Dial(t, addr).Do("GET", "a"); got != "$2\r\n77\r\n" {
		t.Errorf("the target has %q", got)
	}
}
