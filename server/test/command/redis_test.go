package command_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

// realRedis starts redis-server, if it is installed.
func realRedis(t *testing.T, clusterFace bool) *servertest.Client {
	t.Helper()
	path := testenv.Tool(t, "redis-server")
	for tries := 1; ; tries++ {
		c, log := tryRedis(t, path, clusterFace)
		if c != nil {
			return c
		}
		if tries == 10 || !strings.Contains(log, "Address already in use") {
			t.Fatalf("redis-server did not start:\n%s", log)
		}
	}
}

// tryRedis starts redis-server on a port that another process may take first. It returns a client, or the log of the failed start.
func tryRedis(t *testing.T, path string, clusterFace bool) (c *servertest.Client, log string) {
	t.Helper()
	ln := servertest.Listen(t)
	port := ln.Addr().(*net.TCPAddr).Port
	for port > 55535 { // the cluster bus uses port + 10000
		port -= 10000
	}
	_ = ln.Close()
	mode := "no"
	if clusterFace {
		mode = "yes"
	}
	cmd := exec.Command(path, "--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir(), "--cluster-enabled", mode)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if strings.Contains(lines.Text(), "Ready to accept connections") {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			return servertest.Dial(t, "127.0.0.1:"+strconv.Itoa(port)), ""
		}
		log += lines.Text() + "\n"
	}
	return nil, log
}

// addSlots makes a single Redis a cluster.
func addSlots(t *testing.T, c *servertest.Client) {
	t.Helper()
	c.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	servertest.Eventually(t, "cluster_state:ok", func() bool { return strings.Contains(c.Do("CLUSTER", "INFO").Str, "cluster_state:ok") })
}

// sortElems sorts the elements of an aggregate, at every depth, because Redis lists some things in the order of its hash tables.
func sortElems(v resp.Value) {
	for _, e := range v.Elems {
		sortElems(e)
	}
	slices.SortFunc(v.Elems, func(a, b resp.Value) int {
		return bytes.Compare(a.AppendTo(nil, 3), b.AppendTo(nil, 3))
	})
}

// blankProse empties the sentences in a reply of COMMAND INFO or COMMAND DOCS, since Rondo has its own.
func blankProse(v resp.Value) {
	for i, e := range v.Elems {
		blankProse(e)
		if i%2 == 0 {
			continue
		}
		switch v.Elems[i-1].Str {
		case "summary", "complexity", "replaced_by", "notes":
			v.Elems[i].Str = ""
		case "history":
			for _, change := range e.Elems {
				change.Elems[1].Str = ""
			}
		}
	}
}

// The replies of both servers are compared as bytes. For lines after ~ the order does not matter.
func TestRepliesAreThoseOfRedis(t *testing.T) {
	t.Parallel()                                                                                // Redis takes two seconds to become a cluster
	b := servertest.NewServer(t, func(o *server.Options) { o.Settings.SlowlogSlowerThan = -1 }) // or the slow log would depend on the machine
	for mode, file := range map[string]string{"forward": forwardScript, "cluster": clusterScript} {
		t.Run(mode, func(t *testing.T) {
			addr := b.ForwardAddr
			if mode == "cluster" {
				addr = b.ClusterAddr
			}
			theirs, ours := realRedis(t, mode == "cluster"), b.Dial(addr)
			theirs.Want("OK", "CONFIG", "SET", "slowlog-log-slower-than", "-1")
			theirs.Want("OK", "SLOWLOG", "RESET")
			if mode == "cluster" {
				addSlots(t, theirs)
			}
			for _, line := range strings.Split(strings.TrimSpace(file), "\n") {
				line, anyOrder := strings.CutPrefix(line, "~ ")
				args := strings.Fields(line)
				for i := range args {
					args[i] = strings.ReplaceAll(args[i], "''", "")
				}
				want, got := theirs.Do(args...), ours.Do(args...)
				if strings.HasPrefix(line, "command docs") || strings.HasPrefix(line, "command info") {
					blankProse(want)
					blankProse(got)
				}
				if line == "command info config" {
					subcommands := &got.Elems[0].Elems[9].Elems
					*subcommands = slices.DeleteFunc(*subcommands, func(c resp.Value) bool { // Rondo's own
						return c.Elems[0].Str == "config|source" || c.Elems[0].Str == "config|unset"
					})
					blankLaterTips(want)
					blankLaterTips(got)
				}
				if anyOrder {
					sortElems(want)
					sortElems(got)
				}
				w, g := want.AppendTo(nil, 3), got.AppendTo(nil, 3)
				if !bytes.Equal(w, g) {
					t.Errorf("%s\n  got %q\n want %q", line, g, w)
				}
			}
		})
	}
}

// blankLaterTips removes from COMMAND INFO CONFIG the tips that Redis 7.0 lacks. Package resp compares them with those of Redis 7.4.
func blankLaterTips(info resp.Value) {
	for _, c := range info.Elems[0].Elems[9].Elems {
		if name := c.Elems[0].Str; name == "config|rewrite" || name == "config|resetstat" {
			c.Elems[7].Elems = nil
		}
	}
}

const forwardScript = `
client
client foo
client foo bar
client id extra
client no-evict
client no-evict foo
client no-evict on
client getname
client setname ''
client setname x
client getname
client setname ''
client getname
client list foo
client list type foo
client list type normal extra
client list id foo
client list id 0
client list id
client list type
client list type pubsub
client list type master
client list type slave
client kill foo
client kill 1.2.3.4:5
client kill id foo
client kill id 0
client kill id 999
client kill id 999 type
client kill type foo
client kill type normal id 999
client kill user nobody
client kill user default addr 1.2.3.4:5
client kill skipme foo
client kill skipme yes id 999
client kill laddr 1.1.1.1:1
client kill a b c
client reply
client reply foo
client reply on
client pause
client pause foo
client pause -1
client pause 1 foo
client pause 1 all x
client pause 99999999999999999999
client pause 0
client unpause
client unpause x
client unblock
client unblock 999
client unblock foo
client unblock 999 foo
client unblock 999 timeout
client unblock 999 error x
config
config foo
config get
config get nosuch
config get databases
config get save
~ config get maxmemory maxmemory-policy
config set
config set a
config set maxmemory
config set nosuch b
config set nosuch b databases 3
config set databases 3 databases 3
config set databases 3
config set port 1 nosuch
config resetstat
config resetstat x
config rewrite
config rewrite x
slowlog
slowlog foo
slowlog len
slowlog len x
slowlog get
slowlog get 0
slowlog get -1
slowlog get -2
slowlog get x
slowlog get 1 2
slowlog reset
latency
latency foo
latency latest
latency history foo
latency history
latency reset
latency reset foo bar
latency histogram foo
memory
memory foo
memory usage
memory usage nosuch
memory purge
memory stats x
object
object foo
object help x
debug
role
role x
lastsave x
monitor x
module
module foo
readonly
readwrite
asking
cluster
cluster info
cluster foo
cluster help
info nosuch
command foo
command count x
command info foo
command info get foo GET config|set client|nosuch
~ command info config
~ command info slowlog
command info copy
command info rename mset
command docs foo
~ command docs config|get slowlog
command docs get expire config|set
command list foo
command list filterby
command list filterby foo
command list filterby module
command list filterby module json
command list filterby foo x
command list filterby aclcat foo
command list filterby pattern GETR*
command list filterby pattern x y
command getkeys
command getkeys foo
command getkeys foo bar
command getkeys get
command getkeys get a
command getkeys get a b
command getkeys ping
command getkeys mset a b c d
command getkeys mset a b c
command getkeys config get x
command getkeys client list
command getkeys memory usage a
command getkeys object encoding a
command getkeysandflags set a b
command getkeysandflags set a b get
command getkeysandflags get a
command getkeysandflags mset a b c d
command getkeysandflags copy a b
command getkeysandflags rename a b
command getkeysandflags del a b
command getkeysandflags ping
command getkeysandflags foo a
command getkeysandflags exists a
command getkeysandflags append a b
command getkeysandflags getdel a
command getkeysandflags memory usage a
command getkeysandflags watch a
hello 3 auth
hello 3 setname
~ config get save databases
command info get
command docs get
command getkeysandflags get a
config get nosuch
latency histogram foo
role
`

const clusterScript = `
cluster
cluster foo
cluster info x
cluster keyslot
cluster keyslot foo
cluster keyslot {a}b
cluster keyslot {}b
cluster countkeysinslot x
cluster countkeysinslot 16384
cluster countkeysinslot -1
cluster countkeysinslot 5
set {a}1 x
cluster countkeysinslot 15495
cluster getkeysinslot 15495 0
cluster getkeysinslot 15495 -1
cluster getkeysinslot 15495 1
cluster getkeysinslot 15495 10
cluster getkeysinslot 99999 10
cluster getkeysinslot x 10
cluster getkeysinslot 5 y
cluster replicas foo
cluster slaves foo
cluster count-failure-reports foo
cluster links
config get cluster-enabled
readonly
readwrite
asking
`

var digits = regexp.MustCompile(`[0-9a-f]{40}|[0-9]+`)

// Ids, addresses and counters differ, but the form of the replies is the same.
func TestClusterMapsHaveTheShapeOfRedis(t *testing.T) {
	t.Parallel() // Redis takes two seconds to become a cluster
	b := servertest.NewServer(t)
	theirs, ours := realRedis(t, true), b.DialCluster()
	theirs.Do("CONFIG", "SET", "cluster-announce-ip", "127.0.0.1")
	addSlots(t, theirs)
	for _, proto := range []string{"2", "3"} {
		theirs.Do("HELLO", proto)
		ours.Do("HELLO", proto)
		for _, what := range []string{"SLOTS", "SHARDS", "NODES", "INFO", "MYID"} {
			shape := func(c *servertest.Client) string {
				v := c.Do("CLUSTER", what)
				return digits.ReplaceAllString(string(v.AppendTo(nil, 3)), "#")
			}
			if want, got := shape(theirs), shape(ours); got != want {
				t.Errorf("CLUSTER %s in RESP%s\n  got %q\n want %q", what, proto, got, want)
			}
		}
	}
	id := ours.Do("CLUSTER", "MYID").Str
	nodes := ours.Do("CLUSTER", "NODES").Str
	if !strings.HasPrefix(nodes, id+" 127.0.0.1:") || !strings.Contains(nodes, "@16379 myself,master - 0 0 1 connected 0-16383\n") {
		t.Errorf("NODES %q", nodes)
	}
	if got := ours.Do("CLUSTER", "SLOTS").Elems[0].Elems[2].Elems[2].Str; got != id {
		t.Errorf("SLOTS names %s, MYID is %s", got, id)
	}
}

// TestStreamsAsRedisTakesThem sends the same byte streams, valid and invalid, to this server and to a real Redis. Both must give
// the same replies, and both must close the connection or both keep it.
func TestStreamsAsRedisTakesThem(t *testing.T) {
	redis := realRedis(t, false).Conn.RemoteAddr().String()

	rng := rand.New(rand.NewPCG(testseed.First()+7, 7))
	streams := []string{
		"*-2147483649\r\n", "*2147483648\r\n", "$5\r\nhellx\r\n", "*1\r\n$536870913\r\n", "*3\r\n:1\r\n", "*1\r\n\r\n",
		"ECHO \"\\x4a\\x4\\q\"\r\n", "ECHO 'a\\\\b\\'c\\n'\r\n", "ECHO a\"b c\"\r\n", "ECHO a'b c' d\r\n", "ECHO \"a\"\t'b'\r\n",
		"ECHO \va\f\r\n", "ECHO a\vb\r\n", " \t \r\nPING\r\n", "ECHO \"\"\r\n", "ECHO '\r\n", "\"PI\"NG\r\n",
		"*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPING\r\n*1\r\n$x\r\n",
	}
	pieces := []string{"*1\r\n$4\r\nPING\r\n", "*2\r\n$4\r\nECHO\r\n$3\r\na\r\n\r\n", "*0\r\n", "*-1\r\n", "\r\n", "PING\r\n", "ECHO 'x y'\n",
		"*1\r\n", "$4\r\nPING\r\n", "$-1\r\n", "*x\r\n", "ECHO \"\r\n", "*2\r\n$4\r\nECHO\r\n$6000\r\n" + strings.Repeat("e", 6000) + "\r\n",
		"*01\r\n", "* 1\r\n", "*\r\n", "$\r\n", "ECHO \\\"\r\n", "nosuch 1 2\r\n"}
	for range 150 {
		var b strings.Builder
		for range 1 + rng.IntN(4) {
			b.WriteString(pieces[rng.IntN(len(pieces))])
		}
		streams = append(streams, b.String())
	}
	var theirs []string
	for _, in := range streams {
		c := sendStream(t, redis, in)
		// A timeout cannot tell a server that waits from a slow server. So Redis gets the end of the stream, and closes in any case.
		_ = c.Conn.(*net.TCPConn).CloseWrite() // it fails if Redis has closed first
		got := answers(c)
		if !strings.Contains(got, "-ERR Protocol error") { // only then would Redis have closed by itself
			got = strings.Replace(got, "closed", "waits", 1)
		}
		theirs = append(theirs, got)
	}
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Settings.MaxBulk = 512 << 20 })
		for i, in := range streams {
			c := sendStream(t, r.ForwardAddr, in)
			_ = c.Conn.SetReadDeadline(time.Now().Add(150 * time.Millisecond))
			if ours := answers(c); theirs[i] != ours {
				t.Errorf("%.300q\nredis: %.300s\nrondo: %.300s", in, theirs[i], ours)
			}
		}
	})
}

// sendStream sends a stream and then an ECHO, on a new connection.
func sendStream(t *testing.T, addr, in string) *servertest.Client {
	c := (&servertest.Server{T: t}).Dial(addr)
	_, _ = c.Conn.Write(append([]byte(in), servertest.Encode("ECHO", "the end")...))
	return c
}

// answers returns the replies up to that of the ECHO, or how the connection ended. A stream that ends inside a command gets no further reply.
func answers(c *servertest.Client) string {
	defer func() { _ = c.Conn.Close() }()
	var got []string
	for {
		v, err := c.Read()
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return strings.Join(append(got, "waits"), " ")
		case err != nil:
			return strings.Join(append(got, "closed"), " ")
		case v.Kind == resp.KindBulk && v.Str == "the end":
			return strings.Join(append(got, "goes on"), " ")
		}
		got = append(got, servertest.Show(v))
	}
}

// inDatabase3 runs a test on a standalone node, and on each node of a cluster, of which one has no replica of a given key.
func inDatabase3(t *testing.T, test func(r *servertest.Server, c *servertest.Client)) {
	t.Helper()
	for _, w := range []*servertest.Cluster{servertest.NewCluster(t, 1, 1), servertest.NewCluster(t, 4, 3)} {
		for _, r := range w.Servers {
			c := r.DialForward()
			c.Want("OK", "SELECT", "3")
			c.Want("OK", "FLUSHALL")
			test(r, c)
		}
	}
}

func TestShortScores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *servertest.Server, c *servertest.Client) {
			c.Want(":2", "ZADD", "z", "0.1", "a", "1e-7", "b")
			for _, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				got := run(c, strings.Fields("ZMSCORE z a b"), strings.Fields("ZSCAN z 0"))
				if text := servertest.Show(resp.Array(got...)); text != `[["0.1" "1e-7"] ["0" ["b" "1e-7" "a" "0.1"]]]` {
					t.Errorf("scores: %s", text)
				}
			}
			c.Want(`["0.1" "0" "1000000000000000000" "1.5e-7"]`, "EVAL",
				"local t = {0.1, -1/(1/0), 1e18, 1.5e-7} for i = 1, #t do t[i] = redis.call('echo', t[i]) end return t", "0")
			c.Want(":1", "ZADD", "large", "0.1", strings.Repeat("m", 65))
			c.Want(`"0.10000000000000001"`, "EVAL", "return redis.call('zscan', 'large', 0)[2][2]", "0") // as in Redis 7.4
		})
	})
}

func TestReadOfLastEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *servertest.Server, c *servertest.Client) {
			for _, id := range []string{"1-0", "2-0", "3-0"} {
				c.Want(`"`+id+`"`, "XADD", "s", id, "f", "v")
			}
			c.Want(`"7-0"`, "XADD", "other", "7", "f", "v")
			c.Want(":1", "XDEL", "s", "3")
			want := "[" + oneEntry("s", "2-0") + " " + oneEntry("other", "7-0") + "]"
			for _, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				for _, head := range []string{"XREAD", "XREAD COUNT 5 BLOCK 0"} {
					if got := servertest.Show(run(c, strings.Fields(head+" STREAMS s none other + + +"))[0]); got != want {
						t.Errorf("%s: %s", head, got)
					}
				}
			}
			c.Want(":2", "XTRIM", "s", "MAXLEN", "0")
			c.Want("nilarray", "XREAD", "STREAMS", "s", "+")
			c.Want("OK", "XGROUP", "CREATE", "s", "g", "0")
			c.Want("-"+string(resp.ErrLastEntryOfGroup), strings.Fields("XREADGROUP GROUP g x STREAMS s +")...)
		})
	})
}

// As in Redis, a reader that has waited gets only the last of the entries that were added together.
func TestReadWaitsForLastEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, w := range streamClusters(t) {
			c := w.Servers[0].DialForward()
			c.Want(`"1-0"`, "XADD", "s", "1", "f", "v")
			c.Want(":1", "XDEL", "s", "1")
			var readers []*servertest.Client
			for _, r := range w.Servers {
				readers = append(readers, r.DialBlocked(r.DialForward(), "1", strings.Fields("XREAD BLOCK 0 STREAMS other s + +")...))
			}
			servertest.InMulti(c, strings.Fields("XADD s 2 f v"), strings.Fields("XADD s 3 f v"))
			for _, reader := range readers {
				reader.Next("[" + oneEntry("s", "3-0") + "]")
			}
		}
	})
}

func TestScriptsDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *servertest.Server, c *servertest.Client) {
			c.Want(":4", "RPUSH", "l", "a", "b", "c", "d")
			c.Want(":2", "ZADD", "z", "0.1", "a", "2", "b")
			var commands [][]string
			var want []string
			for _, step := range [][2]string{
				{"BLPOP none l 0", `["l" "a"]`}, {"BRPOP l 0", `["l" "d"]`}, {"BLMOVE l to LEFT LEFT 0", `"b"`}, {"BRPOPLPUSH l to 0", `"c"`},
				{"BZPOPMIN z 0", `["z" "a" "0.1"]`}, {"BZPOPMAX none z 0", `["z" "b" "2"]`},
				{"BLPOP l 0", "nil"}, {"BRPOP l 0", "nil"}, {"BLMOVE l to LEFT LEFT 0", "nil"}, {"BRPOPLPUSH l to 0", "nil"},
				{"BZPOPMIN z 0", "nil"}, {"BZPOPMAX z 0", "nil"}, {"BLPOP l -1", "-" + string(resp.ErrTimeoutNeg)},
				{"WAIT 9 0", ":0"}, {"WAITAOF 1 9 0", "[:0 :0]"},
				{"WAIT x 0", "-" + string(resp.ErrNotInteger)}, {"WAITAOF 0 0 -1", "-" + string(resp.ErrTimeoutNeg)},
			} {
				commands, want = append(commands, strings.Fields(step[0])), append(want, step[1])
			}
			for i, reply := range inScript(c, commands...) {
				if servertest.Show(reply) != want[i] {
					t.Errorf("%s: %s, want %s", commands[i], servertest.Show(reply), want[i])
				}
			}
			c.Want(`["c" "b"]`, "LRANGE", "to", "0", "-1")
			c.Want("-ERR Write commands are not allowed from read-only scripts.", "EVAL_RO", "return redis.pcall('blpop', 'to', 0)", "0")
		})
	})
}

func TestScriptClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *servertest.Server, c *servertest.Client) {
			c.Want(":1", "EVAL", "local from = os.clock() while os.clock() - from < 0.002 do end return os.clock() > from", "0")
			c.Want(`["clock"]`, "EVAL", "local t = {} for name in pairs(os) do t[#t+1] = name end return t", "0")
			c.Want(`"clock"`, "FUNCTION", "LOAD", "REPLACE", "#!lua name=clock\nredis.register_function('f', function() return type(os.clock()) end)")
			c.Want(`"number"`, "FCALL", "f", "0")
			if got := c.Do("FUNCTION", "LOAD", "#!lua name=early\nos.clock()"); !strings.Contains(got.Str, "nonexistent global variable 'os'") {
				t.Errorf("the clock while a library is loaded: %s", servertest.Show(got))
			}
			// Each evaluation finds a further key. It must name the earlier ones as before, or the script would never end.
			const names = `local keys = {}
			for i = 1, 5 do
				local from = os.clock()
				repeat keys[i] = os.clock() until keys[i] > from
				redis.call('incr', keys[i])
			end
			return redis.call('exists', unpack(keys))`
			c.Want(":5", "EVAL", names, "0")
			c.Want(":5", "DBSIZE")
		})
	})
}

func TestEachNodeIsAShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := map[string]bool{}
		for _, r := range servertest.NewCluster(t, 3, 3).Servers {
			id := r.DialCluster().Do("CLUSTER", "MYSHARDID").Str
			if len(id) != 40 || seen[id] {
				t.Errorf("shard %q after %v", id, seen)
			}
			seen[id] = true
			r.DialForward().Want("-"+string(resp.ErrClusterDisabled), "CLUSTER", "MYSHARDID")
		}
	})
}

func TestScriptShowAndClientCapa(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want(":0", "CLIENT", "KILL", "CAPA", "r", "SKIPME", "no")
	c.Want("OK", "CLIENT", "CAPA", "redirect", "unknown")
	if list := c.Do("CLIENT", "LIST", "CAPA", "r").Str; strings.Count(list, "\n") != 1 {
		t.Errorf("clients with the capability: %q", list)
	}
	c.Want(`"return 1"`, "SCRIPT", "SHOW", strings.ToUpper(c.Do("SCRIPT", "LOAD", "return 1").Str))
	c.Want("-NOSCRIPT No matching script.", "SCRIPT", "SHOW", "none")
}

func TestInfoSections(t *testing.T) {
	b := servertest.NewServer(t)
	theirs, ours := realRedis(t, false), b.DialForward()
	for _, args := range [][]string{{}, {"all"}, {"everything"}, {"default"}, {"server"}, {"CPU", "cpu", "nosuch"}, {"commandstats", "keyspace"}, {"all", "server"}} {
		cmd := append([]string{"INFO"}, args...)
		want, _ := servertest.InfoFields(t, theirs.Do(cmd...).Str)
		got, _ := servertest.InfoFields(t, ours.Do(cmd...).Str)
		got = slices.DeleteFunc(got, func(s string) bool { return s == "Rondo" || s == "Ring" || s == "Consistency" })
		if !slices.Equal(got, want) {
			t.Errorf("INFO %v: sections %v, want %v", args, got, want)
		}
	}
}

// untold reports whether a field of Redis's INFO is missing in Rondo's.
func untold(name string) bool {
	switch name {
	case "atomicvar_api", "gcc_version", "expire_cycle_cpu_milliseconds", "used_cpu_sys_main_thread", "used_cpu_user_main_thread":
		return true
	}
	return strings.HasPrefix(name, "cmdstat_") || strings.HasPrefix(name, "latency_percentiles_usec_")
}

// All other fields of Redis exist, with values of the same kind: a number is a number here too.
func TestInfoFieldsParse(t *testing.T) {
	b := servertest.NewServer(t, func(o *server.Options) {
		o.EngineInfo = func() []server.Figure { return []server.Figure{{Name: "disk_full", Value: "0"}} }
	})
	theirs, ours := realRedis(t, false), b.DialForward()
	ours.Do("SET", "a", "b", "EX", "100")
	ours.Do("GET", "a")
	ours.Do("GET", "nosuch")
	ours.Do("NOSUCH")
	_, want := servertest.InfoFields(t, theirs.Do("INFO", "everything").Str)
	_, got := servertest.InfoFields(t, ours.Do("INFO", "everything").Str)
	for name, theirs := range want {
		ours, ok := got[name]
		if !ok {
			if !untold(name) {
				t.Errorf("no %s", name)
			}
			continue
		}
		_, theirErr := strconv.ParseFloat(theirs, 64)
		_, ourErr := strconv.ParseFloat(ours, 64)
		if theirErr == nil && ourErr != nil && name != "redis_build_id" {
			t.Errorf("%s:%s, Redis has %s", name, ours, theirs)
		}
	}
	for name, value := range map[string]string{
		"redis_version": "7.4.7", "redis_mode": "standalone", "role": "master", "loading": "0", "connected_clients": "1",
		"maxmemory_policy": "noeviction", "keyspace_hits": "1", "keyspace_misses": "1", "cluster_enabled": "0",
		"rondo_version": "test", "errorstat_ERR": "count=1", "total_error_replies": "1",
		"disk_full": "0", "maxclients": "10000", "incarnation": "2",
	} {
		if got[name] != value {
			t.Errorf("%s:%s, want %s", name, got[name], value)
		}
	}
	for _, name := range []string{"used_memory", "used_memory_rss", "used_memory_peak", "total_system_memory", "process_id", "tcp_port", "uptime_in_seconds", "used_cpu_user"} {
		if _, err := strconv.ParseFloat(got[name], 64); err != nil {
			t.Errorf("%s:%s", name, got[name])
		}
	}
	if id := got["run_id"]; len(id) != 40 || strings.Trim(id, "0123456789abcdef") != "" {
		t.Errorf("run_id:%s", id)
	}
	if _, err := fmt.Sscanf(got["cmdstat_get"], "calls=2,"); err != nil {
		t.Errorf("cmdstat_get:%s", got["cmdstat_get"])
	}
	_, got = servertest.InfoFields(t, b.DialCluster().Do("INFO").Str)
	if got["redis_mode"] != "standalone" || got["cluster_enabled"] != "1" {
		t.Errorf("on the cluster port of a node that is alone: mode %s, enabled %s", got["redis_mode"], got["cluster_enabled"])
	}
}

func multiBySlot(o *server.Options) { o.Settings.MultiBySlot = true }
