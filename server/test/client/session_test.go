package client_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

func TestBasics(t *testing.T) {
	r := servertest.NewServer(t)
	for _, addr := range []string{r.ClusterAddr, r.ForwardAddr} {
		c := r.Dial(addr)
		c.Want("PONG", "PING")
		c.Want(`"hi"`, "ping", "hi")
		c.Want("-ERR wrong number of arguments for 'ping' command", "PING", "a", "b")
		c.Want(`"x"`, "EcHo", "x")
		c.Want("OK", "SET", "k", "v")
		c.Want(`"v"`, "GET", "k")
		c.Want("nil", "GET", "none")
		c.Want("-ERR wrong number of arguments for 'get' command", "GET")
		c.Want("-ERR unknown command 'nope', with args beginning with: 'a' 'b' ", "nope", "a", "b")
		c.Want("-ERR unknown subcommand 'nope'. Try CLIENT HELP.", "client", "nope")
		c.Want("-ERR syntax error", "SET", "k", "v", "BAD")
		c.Want(":1", "DEL", "k")
		c.Want(":0", "WAIT", "1", "0")
		c.Want("-ERR timeout is negative", "WAIT", "1", "-1")
		if v := c.Do("TIME"); len(v.Elems) != 2 {
			t.Errorf("TIME: %s", servertest.Show(v))
		}
		c.Want("OK", "QUIT")
		c.WantEnd()
	}
}

// The two ports of a node that is alone differ only in the commands for cluster clients.
func TestPorts(t *testing.T) {
	r := servertest.NewServer(t)
	c, f := r.DialCluster(), r.DialForward()
	c.Want("OK", "READONLY")
	c.Want("OK", "ASKING")
	c.Want("OK", "READWRITE")
	if slots := c.Do("CLUSTER", "SLOTS"); len(slots.Elems) != 1 {
		t.Errorf("CLUSTER SLOTS: %s", servertest.Show(slots))
	}
	f.Want("-ERR This instance has cluster support disabled", "READONLY")
	f.Want("-ERR This instance has cluster support disabled", "ASKING")
	f.Want("-ERR This instance has cluster support disabled", "READWRITE")
	f.Want("-ERR This instance has cluster support disabled", "CLUSTER", "SLOTS")
	for _, f := range []*servertest.Client{c, f} {
		oneRedis(f)
	}
	if n := f.Info("scattered_commands"); n != "0" {
		t.Errorf("%s commands were split", n)
	}
}

// oneRedis sends commands to which any single Redis gives these replies.
func oneRedis(f *servertest.Client) {
	f.Want("OK", "FLUSHALL")
	f.Want("-ERR DB index is out of range", "SELECT", "16")
	f.Want("-ERR value is not an integer or out of range", "SELECT", "x")
	f.Want("OK", "SELECT", "15")
	f.Want("OK", "MSET", "a", "1", "b", "2", "c", "3")
	f.Want(`["1" nil "3" "2" "1"]`, "MGET", "a", "zz", "c", "b", "a")
	f.Want(":3", "EXISTS", "a", "b", "b", "zz")
	f.Want(":2", "TOUCH", "a", "b", "zz")
	f.Want(":0", "MSETNX", "a", "1", "new", "2")
	f.Want(":1", "MSETNX", "new", "1", "newer", "2")
	f.Want("OK", "RENAME", "new", "renamed")
	f.Want(":0", "RENAMENX", "renamed", "a")
	f.Want(":1", "COPY", "renamed", "copy", "DB", "3")
	f.Want(":1", "MOVE", "renamed", "3")
	f.Want(":0", "MOVE", "renamed", "3")
	f.Want("-ERR source and destination objects are the same", "MOVE", "a", "15")
	f.Want("-ERR wrong number of arguments for 'mset' command", "MSET", "a", "1", "b")
	f.Want(":2", "DEL", "a", "c", "zz")
	f.Want(":1", "UNLINK", "b", "zz")
	f.Want("OK", "SELECT", "3")
	f.Want(`["1" "1"]`, "MGET", "copy", "renamed")
	f.Want("OK", "SELECT", "0")
	f.Want("nil", "GET", "copy")
}

func TestPipelineOrder(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	const n = 5000
	var b []byte
	for i := range n {
		k := strconv.Itoa(i % 7)
		b = append(b, servertest.Encode("SET", k, strconv.Itoa(i))...)
		b = append(b, servertest.Encode("GET", k)...)
		switch i % 5 {
		case 0:
			b = append(b, servertest.Encode("PING", k)...)
		case 1:
			b = append(b, servertest.Encode("MGET", "0", k)...)
		case 2:
			b = append(b, servertest.Encode("DBSIZE")...)
		case 3:
			b = append(b, servertest.Encode("NOSUCH")...)
		}
	}
	go c.Send(b)
	for i := range n {
		k := strconv.Itoa(i % 7)
		c.Next("OK")
		c.Next(strconv.Quote(strconv.Itoa(i)))
		switch i % 5 {
		case 0:
			c.Next(strconv.Quote(k))
		case 1:
			if v, err := c.Read(); err != nil || v.Elems[1].Str != strconv.Itoa(i) {
				t.Fatalf("MGET %d: %s %v", i, servertest.Show(v), err)
			}
		case 2:
			c.Next(":" + strconv.Itoa(min(i+1, 7)))
		case 3:
			c.Next("-ERR unknown command 'NOSUCH', with args beginning with: ")
		}
	}
}

func TestHello(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Want("-NOPROTO unsupported protocol version", "HELLO", "4")
	c.Want("-ERR Protocol version is not an integer or out of range", "HELLO", "x")
	c.Want("-ERR Syntax error in HELLO option 'FOO'", "HELLO", "3", "FOO")
	got := servertest.Show(c.Do("HELLO", "3", "SETNAME", "me"))
	want := `{"server" "redis" "version" "7.4.7" "proto" :3 "id" :` + idOf(c) + ` "mode" "standalone" "role" "master" "modules" ` + listedModules + "}"
	if got != want {
		t.Errorf("HELLO: %s, want %s", got, want)
	}
	c.Want(`"me"`, "CLIENT", "GETNAME")
	c.Want("nil", "GET", "none")
	c.Send(servertest.Encode("GET", "none"))
	if _, err := c.Read(); err != nil {
		t.Fatal(err)
	}
	if got := servertest.Show(r.DialForward().Do("HELLO")); !strings.Contains(got, `"mode" "standalone"`) || !strings.Contains(got, `"proto" :2`) {
		t.Errorf("HELLO on the forwarding port: %s", got)
	}
	c.Want("RESET", "RESET")
	c.Want("nil", "CLIENT", "GETNAME")
}

func TestAuth(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.RequirePass = "secret" })
	c := r.DialCluster()
	c.Want("-NOAUTH Authentication required.", "GET", "k")
	c.Want("-NOAUTH Authentication required.", "PING")
	c.Want("-ERR unknown command 'nosuch', with args beginning with: ", "nosuch")
	c.Want("-ERR wrong number of arguments for 'get' command", "GET")
	c.Want("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "wrong")
	c.Want("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "other", "secret")
	if got := servertest.Show(c.Do("HELLO", "3")); !strings.HasPrefix(got, "-NOAUTH HELLO must be called") {
		t.Error(got)
	}
	c.Want("OK", "AUTH", "default", "secret")
	c.Want("PONG", "PING")
	c.Want("RESET", "RESET")
	c.Want("-NOAUTH Authentication required.", "PING")
	c.Send(append(servertest.Encode("AUTH", "secret"), servertest.Encode("SET", "k", strings.Repeat("x", 20000))...))
	c.Next("OK")
	c.Next("OK")
	d := r.DialCluster()
	if got := servertest.Show(d.Do("HELLO", "2", "AUTH", "default", "secret")); !strings.HasPrefix(got, `["server"`) {
		t.Error(got)
	}

	open := servertest.NewServer(t).DialCluster()
	open.Want("-ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?", "AUTH", "x")
	open.Want("OK", "AUTH", "default", "anything")
	open.Want("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "you", "anything")
}

func TestReplyModes(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	var b []byte
	for _, words := range [][]string{
		{"CLIENT", "REPLY", "SKIP"}, {"SET", "k", "1"}, {"GET", "k"},
		{"CLIENT", "REPLY", "OFF"}, {"SET", "k", "2"}, {"GET", "k"}, {"NOSUCH"}, {"CLIENT", "REPLY", "ON"}, {"GET", "k"},
	} {
		b = append(b, servertest.Encode(words...)...)
	}
	c.Send(b)
	c.Next(`"1"`)
	c.Next("OK")
	c.Next(`"2"`)
}

func TestScanKeysFlush(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	for i := range 100 {
		c.Want("OK", "SET", "key:"+strconv.Itoa(i), "v")
	}
	c.Want(":100", "DBSIZE")
	seen := make(map[string]bool)
	cursor := "0"
	for range 1000 {
		v := c.Do("SCAN", cursor, "COUNT", "7", "MATCH", "key:*")
		for _, k := range v.Elems[1].Elems {
			seen[k.Str] = true
		}
		if cursor = v.Elems[0].Str; cursor == "0" {
			break
		}
	}
	if len(seen) != 100 || cursor != "0" {
		t.Errorf("SCAN saw %d of 100 keys, cursor %s", len(seen), cursor)
	}
	if v := c.Do("KEYS", "key:1?"); len(v.Elems) != 10 {
		t.Errorf("KEYS: %s", servertest.Show(v))
	}
	if v := c.Do("KEYS", "*"); len(v.Elems) != 100 {
		t.Errorf("KEYS *: %d", len(v.Elems))
	}
	c.Want(`["0" []]`, "SCAN", "0", "TYPE", "list", "COUNT", "100000")
	c.Want("-ERR invalid cursor", "SCAN", "x")
	c.Want("-ERR syntax error", "SCAN", "0", "COUNT", "0")
	c.Want("-ERR syntax error", "SCAN", "0", "COUNT")
	if v := c.Do("RANDOMKEY"); !strings.HasPrefix(v.Str, "key:") {
		t.Errorf("RANDOMKEY: %s", servertest.Show(v))
	}
	c.Want("-ERR syntax error", "FLUSHALL", "NOW")
	c.Want("OK", "FLUSHALL", "ASYNC")
	c.Want(":0", "DBSIZE")
	c.Want("nil", "RANDOMKEY")
	c.Want("OK", "FLUSHDB")
}

func TestSubcommandsThatAreOperations(t *testing.T) {
	r := servertest.NewServer(t)
	c, f := r.DialCluster(), r.DialForward()
	c.Want("OK", "SET", "k", "12")
	c.Want(`"int"`, "OBJECT", "ENCODING", "k")
	c.Want("nil", "MEMORY", "USAGE", "none")
	c.Want("-ERR wrong number of arguments for 'object|encoding' command", "OBJECT", "ENCODING")
	c.Want("-ERR wrong number of arguments for 'object' command", "OBJECT")
	f.Want(":1", "COPY", "k", "k", "DB", "1")
	f.Want("OK", "SELECT", "1")
	f.Want(`"12"`, "GET", "k")
	if v := c.Do("OBJECT", "HELP"); v.Kind != resp.KindArray {
		t.Errorf("OBJECT HELP: %s", servertest.Show(v))
	}
	c.Want("PONG", "PING") // the connection is not left in a wrong state
}

func TestPause(t *testing.T) {
	r := servertest.NewServer(t)
	c, d := r.DialCluster(), r.DialCluster()
	c.Want("OK", "CLIENT", "PAUSE", "100000", "WRITE")
	held := append(servertest.Encode("GET", "k"), servertest.Encode("SET", "k", "v")...)
	d.Send(held)
	d.Next("nil") // the command before the one held back is answered
	servertest.Eventually(t, "the write is held back", func() bool { return c.Info("blocked_clients") == "1" })
	c.Want("nil", "GET", "k")
	c.Want("OK", "CLIENT", "UNPAUSE")
	d.Next("OK")
	c.Want(`"v"`, "GET", "k")

	c.Want("OK", "CLIENT", "PAUSE", "30")
	d.Want("PONG", "PING") // after the pause
}

func TestCommandStats(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Send(append(append(servertest.Encode("SET", "k", "v"), servertest.Encode("GET", "k")...), servertest.Encode("GET", "k")...))
	c.Next("OK")
	c.Next(`"v"`)
	c.Next(`"v"`)
	c.Want("-ERR value is not an integer or out of range", "INCR", "k")
	c.Want("-ERR wrong number of arguments for 'get' command", "GET")
	_, info := servertest.InfoFields(t, c.Do("INFO", "everything").Str)
	if got := info["cmdstat_get"]; !strings.HasPrefix(got, "calls=2,") || !strings.Contains(got, ",rejected_calls=1,") {
		t.Errorf("get: %s, want 2 calls and 1 rejected call", got)
	}
	if got := info["cmdstat_incr"]; !strings.HasSuffix(got, ",failed_calls=1") {
		t.Errorf("incr: %s, want 1 failed call", got)
	}
	if n := info["total_commands_processed"]; n != "4" {
		t.Errorf("%s commands, want 4", n)
	}
}

// Connections pass the buffers of long rows and replies on to each other. Each reply still has its own value.
func TestLongValuesInPipelines(t *testing.T) {
	r := servertest.NewServer(t)
	for client := range 4 {
		c := r.DialForward()
		t.Run(fmt.Sprint(client), func(t *testing.T) {
			t.Parallel()
			for round := range 20 {
				var batch []byte
				var want []string
				for i := range 12 {
					key := fmt.Sprint(client, ":", i)
					value := strings.Repeat(fmt.Sprint(key, " ", round), 1<<((i+round)%15))
					c.Do("SET", key, value)
					batch = append(append(batch, servertest.Encode("GET", key)...), servertest.Encode("SET", "other"+key, "x")...)
					want = append(want, value, "OK")
				}
				c.Send(batch)
				for i, want := range want {
					if v, err := c.Read(); err != nil || v.Str != want {
						t.Fatalf("round %d, reply %d: %.30q, %v, want %.30q", round, i, v.Str, err, want)
					}
				}
			}
		})
	}
}

func idOf(c *servertest.Client) string { return strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10) }

func TestQueuedCommandKeepsItsBorrowedInput(t *testing.T) {
	r := servertest.NewServer(t)
	c, other := r.DialForward(), r.DialForward()
	for range 20 {
		c.Want("OK", "SET", "k", "old")
		c.Send(append(servertest.Encode("MULTI"), servertest.Encode("SET", "k", "new")...))
		c.Next("OK")
		c.Next("QUEUED")
		other.Want("OK", "SET", "other", "0123456789")
		c.Do("EXEC")
		if got := c.Do("GET", "k").Str; got != "new" {
			t.Fatalf("the transaction has left %q", got)
		}
	}
}

const listedModules = `[{"name" "ReJSON" "ver" :80000 "path" "" "args" []} {"name" "bf" "ver" :80000 "path" "" "args" []}]`
