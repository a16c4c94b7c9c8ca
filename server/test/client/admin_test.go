package client_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// The rows of all served commands can be decoded and have ten elements. COUNT and LIST agree with them.
func TestCommandRows(t *testing.T) {
	b := servertest.NewServer(t)
	c := b.DialCluster()
	c.Do("HELLO", "3")
	rows, names := c.Do("COMMAND").Elems, c.Do("COMMAND", "LIST").Elems
	if n := c.Do("COMMAND", "COUNT").Int; n != int64(len(rows)) || n < 70 {
		t.Errorf("COUNT %d, %d rows", n, len(rows))
	}
	var row func(v resp.Value, container string)
	seen := map[string]bool{}
	row = func(v resp.Value, container string) {
		if len(v.Elems) != 10 {
			t.Fatalf("a row of %d elements", len(v.Elems))
		}
		name := v.Elems[0].Str
		if !strings.HasPrefix(name, container) || seen[name] {
			t.Errorf("row %q in %q", name, container)
		}
		seen[name] = true
		for _, sub := range v.Elems[9].Elems {
			row(sub, name+"|")
		}
	}
	for _, v := range rows {
		row(v, "")
	}
	for _, name := range names {
		if !seen[name.Str] {
			t.Errorf("%s is in LIST and has no row", name.Str)
		}
	}
	if len(names) != len(seen) {
		t.Errorf("LIST has %d names, there are %d rows with those of subcommands", len(names), len(seen))
	}
	for _, name := range []string{"get", "set", "client|kill", "memory|usage", "object|encoding", "cluster|slots", "exec"} {
		if !seen[name] {
			t.Errorf("no row for %s", name)
		}
	}
	for _, name := range []string{"save", "replicaof", "xnosuch", "client|nosuch", "cluster|meet", "module|load"} {
		if seen[name] {
			t.Errorf("%s is listed and not served", name)
		}
	}
	for _, v := range rows {
		if got := c.Do("COMMAND", "DOCS", v.Elems[0].Str); len(got.Elems) != 2 {
			t.Errorf("no documentation of %s", v.Elems[0].Str)
		}
	}
}

// A command that Rondo lacks is refused, whatever its arguments.
func TestNotBuiltIsRefused(t *testing.T) {
	b := servertest.NewServer(t)
	c := b.DialCluster()
	for _, line := range []string{
		"client caching yes", "latency graph x", "debug jmap", "debug sleep", "debug sleep 0 0", "module load x", "save", "bgsave", "bgrewriteaof",
		"replicaof no one", "slaveof no one", "sync", "psync x 1", "failover", "cluster meet 127.0.0.1 7000", "cluster addslots 1", "cluster setslot 1 stable",
		"cluster failover", "cluster replicate x", "cluster forget x", "cluster reset", "cluster saveconfig", "cluster bumpepoch", "cluster set-config-epoch 1",
		"cluster flushslots", "cluster delslots 1",
	} {
		if v := c.Do(strings.Fields(line)...); !v.IsError() || !strings.HasPrefix(v.Str, "ERR ") {
			t.Errorf("%s: %+v", line, v)
		}
	}
	for _, container := range []string{"CLIENT", "CLUSTER", "COMMAND", "CONFIG", "LATENCY", "MEMORY", "MODULE", "OBJECT", "SLOWLOG"} {
		v := c.Do(container, "HELP")
		if len(v.Elems) < 4 || !strings.HasPrefix(v.Elems[0].Str, container+" <subcommand>") {
			t.Errorf("%s HELP: %+v", container, v)
		}
	}
}

func TestClientCommands(t *testing.T) {
	b := servertest.NewServer(t)
	a, o := b.DialForward(), b.DialForward()
	a.Want("OK", "CLIENT", "SETNAME", "alice")
	a.Want("OK", "CLIENT", "SETINFO", "lib-name", "go-redis")
	a.Want("OK", "CLIENT", "SETINFO", "LIB-VER", "9.0")
	a.Want("-ERR Unrecognized option 'x'", "CLIENT", "SETINFO", "x", "y")
	a.Want("-ERR lib-name cannot contain spaces, newlines or special characters.", "CLIENT", "SETINFO", "lib-name", "a b")
	a.Want("OK", "CLIENT", "NO-TOUCH", "on")
	a.Want("OK", "CLIENT", "NO-EVICT", "ON")
	a.Want("OK", "SELECT", "3")
	a.Want("OK", "MULTI")
	a.Want("QUEUED", "GET", "x")
	id := strconv.FormatInt(o.Do("CLIENT", "ID").Int, 10)
	list := o.Do("CLIENT", "LIST").Str
	line := ""
	for _, l := range strings.Split(list, "\n") {
		if strings.Contains(l, " name=alice ") {
			line = l
		}
	}
	for _, want := range []string{"addr=" + a.Conn.LocalAddr().String(), "laddr=" + b.ForwardAddr, "flags=xeT", "db=3", "multi=1", "resp=2", "user=default", "lib-name=go-redis", "lib-ver=9.0"} {
		if !strings.Contains(line+" ", " "+want+" ") {
			t.Errorf("no %s in %q", want, line)
		}
	}
	if got := o.Do("CLIENT", "LIST", "ID", id, "12345").Str; strings.Count(got, "\n") != 1 || !strings.HasPrefix(got, "id="+id+" ") {
		t.Errorf("LIST ID: %q", got)
	}
	if got := o.Do("CLIENT", "INFO").Str; !strings.HasPrefix(got, "id="+id+" ") || !strings.Contains(got, " cmd=client|info ") {
		t.Errorf("INFO: %q", got)
	}
	o.Want(":0", "CLIENT", "KILL", "ID", id)
	o.Want(":1", "CLIENT", "KILL", "ADDR", a.Conn.LocalAddr().String())
	a.WantEnd()
	o.Send(append(servertest.Encode("CLIENT", "KILL", "ID", id, "SKIPME", "no"), servertest.Encode("PING")...))
	o.Next(":1")
	o.WantEnd()

	p := b.DialForward()
	p.Want("OK", "CLIENT", "KILL", p.Conn.LocalAddr().String())
	p.WantEnd()
}

func TestClientReply(t *testing.T) {
	b := servertest.NewServer(t)
	c := b.DialForward()
	var script []byte
	for _, cmd := range [][]string{
		{"CLIENT", "REPLY", "SKIP"}, {"ECHO", "a"}, {"ECHO", "b"}, {"CLIENT", "REPLY", "OFF"}, {"ECHO", "c"},
		{"CLIENT", "REPLY", "SKIP"}, {"ECHO", "d"}, {"ECHO", "e"}, {"CLIENT", "REPLY", "ON"}, {"ECHO", "f"},
	} {
		script = append(script, servertest.Encode(cmd...)...)
	}
	c.Send(script)
	for _, want := range []string{`"b"`, "OK", `"f"`} {
		c.Next(want)
	}
}

func TestPauseHoldsWritesBack(t *testing.T) {
	b := servertest.NewServer(t)
	c, o := b.DialForward(), b.DialForward()
	o.Want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
	c.Want("nil", "GET", "a")
	c.Send(servertest.Encode("SET", "a", "b"))
	o.Want("nil", "GET", "a")
	o.Want("OK", "CLIENT", "UNPAUSE")
	c.Next("OK")
	o.Want(`"b"`, "GET", "a")
}

func TestMonitor(t *testing.T) {
	b := servertest.NewServer(t)
	m, c := b.DialForward(), b.DialForward()
	m.Send(append(servertest.Encode("ECHO", "first"), servertest.Encode("MONITOR")...))
	m.Next(`"first"`)
	m.Next("OK")
	for _, cmd := range [][]string{
		{"SELECT", "3"}, {"SET", "a\n", "b"}, {"NOSUCH", "x"}, {"GET"}, {"AUTH", "secret"}, {"HELLO", "3", "AUTH", "default", "secret"},
		{"CONFIG", "GET", "save"}, {"SLOWLOG", "LEN"}, {"CLIENT", "SETNAME", "x"}, {"PING"},
	} {
		c.Do(cmd...)
	}
	addr := c.Conn.LocalAddr().String()
	for _, want := range []string{
		`[3 ` + addr + `] "SELECT" "3"`, `[3 ` + addr + `] "SET" "a\n" "b"`, `[3 ` + addr + `] "AUTH" "(redacted)"`,
		`[3 ` + addr + `] "HELLO" "3" "AUTH" "(redacted)" "(redacted)"`, `[3 ` + addr + `] "CLIENT" "SETNAME" "x"`, `[3 ` + addr + `] "PING"`,
	} {
		v, err := m.Read()
		if err != nil {
			t.Fatal(err)
		}
		at, line, _ := strings.Cut(v.Str, " ")
		if _, err := strconv.ParseFloat(at, 64); err != nil || line != want {
			t.Errorf("got %q, want %q", v.Str, want)
		}
	}
	if list := c.Do("CLIENT", "LIST").Str; !strings.Contains(list, " flags=O ") {
		t.Errorf("no monitor in %q", list)
	}
	m.Send(servertest.Encode("RESET"))
	m.Next("RESET")
	c.Do("PING")
	m.Want(`"after"`, "ECHO", "after")
}

func TestSlowlogAndLatency(t *testing.T) {
	b := servertest.NewServer(t, func(o *server.Options) {
		o.Settings.SlowlogSlowerThan = 0
		o.Settings.LatencyThreshold = 1
	})
	c := b.DialForward()
	c.Want("OK", "CLIENT", "SETNAME", "me")
	c.Want("OK", "DEBUG", "SLEEP", "0.02")
	c.Do("AUTH", "secret")
	rows := c.Do("SLOWLOG", "GET", "-1").Elems
	if len(rows) != 3 {
		t.Fatalf("%d rows", len(rows))
	}
	auth, sleep := rows[0].Elems, rows[1].Elems
	if got := servertest.Show(auth[3]); got != `["AUTH" "(redacted)"]` {
		t.Errorf("arguments %s", got)
	}
	if sleep[0].Int != 1 || sleep[2].Int < 20000 || sleep[4].Str != c.Conn.LocalAddr().String() || sleep[5].Str != "me" {
		t.Errorf("entry %s", servertest.Show(rows[1]))
	}
	latest := c.Do("LATENCY", "LATEST").Elems
	if len(latest) == 0 || latest[0].Elems[0].Str != "command" || latest[0].Elems[3].Int < 20 {
		t.Errorf("LATEST %+v", latest)
	}
	if h := c.Do("LATENCY", "HISTORY", "command").Elems; len(h) == 0 {
		t.Error("no history")
	}
	hist := c.Do("LATENCY", "HISTOGRAM", "debug").Elems
	if len(hist) != 2 || hist[0].Str != "debug" || hist[1].Elems[1].Int != 1 {
		t.Errorf("HISTOGRAM %+v", hist)
	}
	c.Want("OK", "SLOWLOG", "RESET")
	c.Want(":1", "SLOWLOG", "LEN") // the entry is RESET itself
}

func TestRefusals(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	for _, name := range strings.Fields("save bgsave bgrewriteaof replicaof slaveof sync psync failover " +
		"cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|delslots cluster|delslotsrange cluster|failover " +
		"cluster|flushslots cluster|forget cluster|meet cluster|replicate cluster|reset cluster|saveconfig " +
		"cluster|set-config-epoch cluster|setslot module|load module|loadex module|unload acl|load acl|save") {
		words := strings.Split(strings.ToUpper(name), "|")
		full := strings.Join(words, " ")
		if len(words) == 2 { // the number of arguments is checked first
			for !resp.Lookup(name).ArityOK(len(words)) {
				words = append(words, "x")
			}
		}
		got := servertest.Show(c.Do(words...))
		if !strings.HasPrefix(got, "-ERR "+full+" is not supported by Rondo: ") {
			t.Errorf("%s: %s", full, got)
		}
	}
	if help := servertest.Show(c.Do("CLUSTER", "HELP")); !strings.Contains(help, "KEYSLOT") || strings.Contains(help, "MEET") {
		t.Errorf("help offers a refused subcommand: %s", help)
	}
}

// Clients that CLIENT PAUSE holds back are shown as blocked.
func TestPausedAreBlocked(t *testing.T) {
	r := servertest.NewServer(t)
	c, held := r.DialForward(), r.DialForward()
	c.Want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
	held.Send(servertest.Encode("SET", "k", "v"))
	servertest.Eventually(t, "one is blocked", func() bool { return c.Info("blocked_clients") == "1" })
	if list := c.Do("CLIENT", "LIST").Str; !strings.Contains(list, " flags=b ") {
		t.Errorf("no client is shown as blocked:\n%s", list)
	}
	c.Want("OK", "CLIENT", "UNPAUSE")
	held.Next("OK")
	if n := c.Info("blocked_clients"); n != "0" {
		t.Errorf("%s are blocked", n)
	}
}
