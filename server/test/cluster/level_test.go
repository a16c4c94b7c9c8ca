package cluster_test

import (
	"crypto/sha256"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/rights"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

func TestLevelsReachTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(3, 3), func(o *server.Options) { o.Levels.Read = quorum.Choice{Level: 1} })
		c := r.DialForward()
		steps := []struct{ reply, saw, words string }{
			{"nil", "read ONE QUORUM", "GET k"},
			{"OK", "", "CONSISTENCY WRITE all"},
			{"OK", "write ONE ALL", "SET k v"},
			{"OK", "", "CONSISTENCY 2/SLOPPY"},
			{`["read" "TWO/SLOPPY" "write" "TWO/SLOPPY" "read_from" "connection" "write_from" "connection" "user" "default" "keyspaces" []]`, "", "CONSISTENCY"},
			{"OK", "write ANY ANY", "AT any SET k v"},
			{`"v"`, "read TWO/SLOPPY TWO/SLOPPY", "GET k"},
			{"OK", "", "CONSISTENCY READ ONE WRITE LOCAL_QUORUM"},
			{"OK", "", "MULTI"},
			{"QUEUED", "", "SET k w"},
			{"[OK]", "write ONE LOCAL_QUORUM", "EXEC"},
			{"[" + `"w"` + " nil]", "read ONE ONE", "MGET k nosuch"}, // the parts of a split read have only a read level
			{"RESET", "", "RESET"},
			{`"w"`, "read ONE QUORUM", "GET k"},
			{"OK", "", "CONSISTENCY ALL"},
		}
		for _, s := range steps {
			c.Want(s.reply, strings.Fields(s.words)...)
			if s.saw != "" && r.node.last() != s.saw {
				t.Errorf("%s: the node saw %q, want %q", s.words, r.node.last(), s.saw)
			}
		}
		c.Do("HELLO", "2")
		c.Want(`"w"`, "GET", "k")
		if got := r.node.last(); got != "read ONE QUORUM" {
			t.Errorf("after HELLO: %s", got)
		}
		c.Want("OK", "AT", "EACH_QUORUM", "FLUSHALL")
		if got := r.node.flush.String(); got != "EACH_QUORUM" {
			t.Errorf("FLUSHALL at %s", got)
		}
	})
}

// A transaction runs at the strictest level of its commands and watched keys. The connection keeps its own level.
func TestAtInMulti(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(3, 3), func(*server.Options) {})
		c := r.DialForward()
		for _, s := range []struct{ commands, saw string }{
			{"MULTI; AT ONE SET k v; AT ONE GET k", "write ONE ONE"},
			{"MULTI; AT ONE SET k v; PING", "write ONE ONE"},
			{"MULTI; AT ONE SET k v; GET k", "write QUORUM QUORUM"},
			{"WATCH k; MULTI; AT ONE SET k v", "write QUORUM QUORUM"},
			{"MULTI; SET k v; AT ALL GET k; AT ONE GET k", "write ALL ALL"},
			{"MULTI; AT ALL SET k v; AT LINEAR GET k", "write LINEAR LINEAR"},
			{"MULTI; AT ONE SET k v; AT LOCAL_QUORUM SET k v", "write LOCAL_QUORUM LOCAL_QUORUM"},
			{"MULTI; SET k v; AT EACH_QUORUM SET k v", "write EACH_QUORUM EACH_QUORUM"},
			{"MULTI; AT ALL EVAL return(redis.call('incr',KEYS[1])) 1 n", "write ALL ALL"},
			{"MULTI; AT ALL SET k v; DISCARD; MULTI; SET k v", "write QUORUM QUORUM"},
		} {
			for command := range strings.SplitSeq(s.commands, "; ") {
				c.Do(strings.Fields(command)...)
			}
			if reply := c.Do("EXEC"); len(reply.Elems) == 0 || reply.Elems[0].IsError() || r.node.last() != s.saw {
				t.Errorf("%s: %s, and the node saw %q, want %q", s.commands, servertest.Show(reply), r.node.last(), s.saw)
			}
		}
		servertest.InMulti(c, []string{"AT", "ALL", "FLUSHALL"})
		if got := r.node.flush.String(); got != "ALL" {
			t.Errorf("FLUSHALL at %s", got)
		}
	})
}

func TestLevelMisuse(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	const syntax = "-" + string(consistency.ErrSyntax)
	for _, s := range []struct{ reply, words string }{
		{syntax, "CONSISTENCY READ"},
		{syntax, "CONSISTENCY ONE ALL"},
		{syntax, "CONSISTENCY READ ONE WRITE"},
		{syntax, "CONSISTENCY READ ONE READ ONE"},
		{"-ERR LINEAR cannot be SLOPPY: it needs a majority of the key's own replicas", "CONSISTENCY linear/sloppy"},
		{"nil", "AT LINEAR GET k"},
		{"-ERR AT takes a command that reads or writes keys, not 'at'", "AT ONE AT ONE GET k"},
		{"-ERR AT takes a command that reads or writes keys, not 'multi'", "AT ONE MULTI"},
		{"-ERR AT takes a command that reads or writes keys, not 'exec'", "AT ONE EXEC"},
		{"-ERR AT takes a command that reads or writes keys, not 'auth'", "AT ONE AUTH x"},
		{"-ERR AT takes a command that reads or writes keys, not 'hello'", "AT ONE HELLO 3"},
		{"-ERR AT takes a command that reads or writes keys, not 'watch'", "AT ONE WATCH k"},
		{"-ERR wrong number of arguments for 'at' command", "AT ONE"},
		{"-ERR wrong number of arguments for 'get' command", "AT ONE GET"},
		{"-ERR unknown command 'nosuch', with args beginning with: 'k' ", "AT ONE nosuch k"},
		{"-ERR TWO needs 2 replicas, the ring has 1", "AT 2 GET k"},
		{"-ERR LOCAL_QUORUM needs datacenters, the ring has none", "AT local_quorum SET k v"},
		{"OK", "MULTI"},
		{"QUEUED", "AT ONE GET k"},
		{"[nil]", "EXEC"},
		{"OK", "MULTI"},
		{"-ERR Command not allowed inside a transaction", "CONSISTENCY ONE"},
		{"-EXECABORT Transaction discarded because of previous errors.", "EXEC"},
	} {
		c.Want(s.reply, strings.Fields(s.words)...)
	}
	for _, words := range []string{"CONSISTENCY 17", "CONSISTENCY 0", "AT quorom GET k", "CONSISTENCY one/", "AT BLPOP k 0"} {
		if got := servertest.Show(c.Do(strings.Fields(words)...)); !strings.HasPrefix(got, "-ERR \"") || !strings.Contains(got, "is no consistency level: ANY, ONE") {
			t.Errorf("%s: %s", words, got)
		}
	}
	if got := servertest.Show(c.Do("AT", "ONE", "NONSENSE", "c")); !strings.HasPrefix(got, "-ERR unknown command") {
		t.Errorf("NONSENSE inside AT: %s", got)
	}
}

// The slow log, MONITOR and the counters show the command inside AT.
func TestInnerCommandIsSeen(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.SlowlogSlowerThan = 0 })
	m := r.DialCluster()
	m.Want("OK", "MONITOR")
	c := r.DialCluster()
	c.Want("OK", "AT", "ONE", "SET", "k", "v")
	line, err := m.Read()
	if err != nil || !strings.HasSuffix(line.Str, `] "SET" "k" "v"`) {
		t.Errorf("MONITOR: %+v %v", line, err)
	}
	if got := servertest.Show(c.Do("SLOWLOG", "GET", "1").Elems[0].Elems[3]); got != `["SET" "k" "v"]` {
		t.Errorf("SLOWLOG: %s", got)
	}
	stats := c.Do("INFO", "commandstats").Str
	if !strings.Contains(stats, "cmdstat_set:calls=1,") || strings.Contains(stats, "cmdstat_at") {
		t.Errorf("INFO commandstats: %s", stats)
	}
	if got := servertest.Show(c.Do("COMMAND", "GETKEYS", "AT", "ONE", "MSET", "a", "1", "b", "2")); got != `["a" "b"]` {
		t.Errorf("COMMAND GETKEYS: %s", got)
	}
}

func TestLevelFigures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := servertest.Listen(t)
		r := newStubServer(t, view(3, 3, 2), func(o *server.Options) {
			o.Admin = ln
			o.ReplicationInfo = func() []server.Figure { return []server.Figure{{Name: "hints_stored", Value: "7"}} }
		})
		c := r.DialForward()
		c.Want("OK", "SET", "k", "v")
		c.Want(`"v"`, "AT", "ALL", "GET", "k")
		r.node.fail("k", timedOut(1, 2))
		c.Do("SET", "k", "v")
		info := c.Do("INFO").Str
		for _, want := range []string{
			"level_default:read=QUORUM,write=QUORUM\r\n", "level_read_ALL:operations=1,unavailable=0,timeouts=0,", "level_write_QUORUM:operations=2,unavailable=0,timeouts=1,",
			"ring_nodes_alive:2\r\n", "ring_slots_without_home:0\r\n", "replicas_effective:3\r\n", "hints_stored:7\r\n",
			"member1:id=" + topology.ClientNodeID(2) + ",address=10.0.0.2:7002,state=fail,primary_of_slots=0\r\n",
		} {
			if !strings.Contains(info, want) {
				t.Errorf("INFO has no %q", want)
			}
		}
		page := servertest.FetchPage(t, "http://"+ln.Addr().String()+"/metrics")
		for _, want := range []string{
			`rondo_operations_timeout_total{kind="write",level="QUORUM"} 1`, `rondo_operation_latency_seconds_count{kind="read",level="ALL"} 1`,
			"rondo_ring_members 3", "rondo_ring_members_alive 2", "rondo_ring_epoch 1", "rondo_ring_slots_without_quorum 0",
		} {
			if !strings.Contains(page, want+"\n") {
				t.Errorf("/metrics has no %q", want)
			}
		}
	})
}

func levelOf(t testing.TB, name string) quorum.Choice {
	t.Helper()
	if name == "" {
		return quorum.Choice{}
	}
	l, err := quorum.Parse([]byte(name))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func levelsOf(t testing.TB, read, write string) consistency.Levels {
	t.Helper()
	return consistency.Levels{Read: levelOf(t, read), Write: levelOf(t, write)}
}

func rule(t testing.TB, prefix, read, write string) server.KeyspaceRule {
	return server.KeyspaceRule{Prefix: prefix, Levels: levelsOf(t, read, write)}
}

// newOrderServer sets a level in every place where a level can come from.
func newOrderServer(t testing.TB) *stubServer {
	return newStubServer(t, view(3, 3), func(o *server.Options) {
		o.Levels = levelsOf(t, "QUORUM", "TWO")
		o.Users = []acl.User{
			{Name: "app", Passwords: [][sha256.Size]byte{sha256.Sum256([]byte("secret"))}, Rights: rights.All(), Levels: levelsOf(t, "", "ALL")},
			{Name: "plain", NoPass: true, Rights: rights.All()},
		}
		o.Keyspaces = []server.KeyspaceRule{
			rule(t, "s:", "ONE", "ANY"), rule(t, "s:long:", "THREE", ""), rule(t, "{s}", "", "ONE/SLOPPY"), rule(t, "{s}all", "", "ALL"),
		}
	})
}

// The first level found counts: that of the operation, the connection, the user, the rule with the longest prefix, the default.
func TestOrderOfLevels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOrderServer(t)
		c := r.DialForward()
		for _, s := range []struct{ words, saw string }{
			{"GET k", "read QUORUM TWO"},
			{"SET k v", "write QUORUM TWO"},
			{"GET s:k", "read ONE ANY"},
			{"SET s:k v", "write ONE ANY"},
			{"SET s:long:k v", "write THREE TWO"}, // only the longest prefix counts; the level that its rule lacks is the default's
			{"SET {s}1 v", "write QUORUM ONE/SLOPPY"},
			{"MSET {s}1 v {s}all v", "write QUORUM ALL"}, // the rule that asks for most replicas counts
			{"MSET {s}all v {s}1 v", "write QUORUM ALL"},
			{"DEL {s}1", "write QUORUM ONE/SLOPPY"},
			{"AT THREE SET s:k v", "write THREE THREE"},
			{"SET s:k w", "write ONE ANY"},
			{"AUTH app secret", ""},
			{"SET s:k v", "write ONE ALL"},
			{"SET k v", "write QUORUM ALL"},
			{"AT ONE SET s:k v", "write ONE ONE"},
			{"CONSISTENCY READ TWO", ""},
			{"SET s:k v", "write TWO ALL"},
			{"CONSISTENCY ONE", ""},
			{"SET s:k v", "write ONE ONE"},
			{"SET k v", "write ONE ONE"},
			{"AT ALL SET s:k v", "write ALL ALL"},
			{"HELLO 2", ""},
			{"SET s:k v", "write ONE ALL"}, // HELLO keeps the user
			{"CONSISTENCY TWO", ""},
			{"RESET", ""},
			{"SET s:k v", "write ONE ANY"}, // RESET does not keep the user
			{"AUTH plain x", ""},
			{"SET s:k v", "write ONE ANY"},
			{"HELLO 2 AUTH app secret", ""},
			{"SET k v", "write QUORUM ALL"},
			{"RESET", ""},
			{"MULTI", ""},
			{"SET {s}1 v", ""},
			{"SET {s}all v", ""},
			{"EXEC", "write QUORUM ALL"},
		} {
			if got := servertest.Show(c.Do(strings.Fields(s.words)...)); strings.HasPrefix(got, "-") {
				t.Fatalf("%s: %s", s.words, got)
			}
			if s.saw != "" && r.node.last() != s.saw {
				t.Errorf("%s: the node saw %q, want %q", s.words, r.node.last(), s.saw)
			}
		}
		if got := r.DialForward().Info("level_write_ANY"); !strings.HasPrefix(got, "operations=4,") {
			t.Errorf("%s writes counted at the rule's level, want 4", got)
		}
	})
}

func TestConsistencyTellsTheOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newOrderServer(t)
		conn := c.DialForward()
		rules := ` "keyspaces" [["prefix" "s:" "read" "ONE" "write" "ANY"] ["prefix" "{s}" "write" "ONE/SLOPPY"] ["prefix" "{s}all" "write" "ALL"] ["prefix" "s:long:" "read" "THREE"]]]`
		want := func(text, user string, words ...string) {
			t.Helper()
			if len(words) > 0 {
				conn.Do(words...)
			}
			got := servertest.Show(conn.Do("CONSISTENCY"))
			if head, rest, _ := strings.Cut(got, ` "keyspaces" `); head != `[`+text+` "user" "`+user+`"` || len(rest) != len(rules)-len(` "keyspaces" `) {
				t.Errorf("%q: %s", words, got)
			}
		}
		want(`"read" "QUORUM" "write" "TWO" "read_from" "default" "write_from" "default"`, "default")
		want(`"read" "QUORUM" "write" "ALL" "read_from" "default" "write_from" "user"`, "app", "AUTH", "app", "secret")
		want(`"read" "ONE" "write" "ALL" "read_from" "connection" "write_from" "user"`, "app", "CONSISTENCY", "READ", "ONE")
		want(`"read" "QUORUM" "write" "ALL" "read_from" "default" "write_from" "user"`, "app", "HELLO", "2")
		want(`"read" "QUORUM" "write" "TWO" "read_from" "default" "write_from" "default"`, "default", "RESET")
	})
}

func TestLevelThatNeedsAReplicaThatIsHeldDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for held := range 3 {
			w := servertest.NewCluster(t, 3, 3)
			w.HeldDown.Store(uint64(held + 1))
			for i, r := range w.Servers {
				c, key := r.DialForward(), string(rune('a'+i))
				c.Want("OK", "AT", "ALL", "SET", key, "1")
				c.Want(":2", "AT", "ALL", "INCR", key)
				c.Want(`"2"`, "AT", "ALL", "GET", key)
				c.Want(`["2" nil]`, "AT", "ALL", "MGET", key, "missing")
				c.Want(":1", "AT", "ALL", "DEL", key)
			}
		}
	})
}
