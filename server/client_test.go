package server

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/routing/topology"
)

// The fields have the names and the order of redis-server 7.2.11.
func TestClientLine(t *testing.T) {
	c := clientInfo{id: 4, user: "default", addr: "127.0.0.1:53320", laddr: "127.0.0.1:27391", name: "x", age: 5, idle: 1, flags: "xe", db: 3, multi: 2, cmd: "client|list", proto: 3, redir: -1,
		memory: clientMemory{fd: 8, query: 26, room: 20448, args: 10, multi: 61, output: 700, total: 37648, writing: true}}
	want := "id=4 addr=127.0.0.1:53320 laddr=127.0.0.1:27391 fd=8 name=x age=5 idle=1 flags=xe db=3 sub=0 psub=0 ssub=0 multi=2 " +
		"qbuf=26 qbuf-free=20448 argv-mem=10 multi-mem=61 rbs=0 rbp=0 obl=0 oll=0 omem=700 tot-mem=37658 " +
		"events=rw cmd=client|list user=default redir=-1 resp=3 lib-name= lib-ver=\n"
	if got := string(c.appendLine(nil)); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	c.libName, c.libVer = "redis-py", "5.0.1"
	if got := string(c.appendLine(nil)); !strings.HasSuffix(got, " resp=3 lib-name=redis-py lib-ver=5.0.1\n") {
		t.Errorf("got %s", got)
	}
}

// The error texts are those of redis-server 7.0.15 for the same arguments; those of later filters are Valkey 9.1's.
func TestFilterArguments(t *testing.T) {
	for _, c := range []struct{ form, args, err string }{
		{"list", "", ""},
		{"list", "foo", "ERR syntax error"},
		{"list", "type", "ERR syntax error"},
		{"list", "id", "ERR syntax error"},
		{"list", "type foo", "ERR Unknown client type 'foo'"},
		{"list", "type normal extra", "ERR syntax error"},
		{"list", "type foo extra", "ERR syntax error"},
		{"list", "TYPE Replica", ""},
		{"list", "id foo", "ERR Invalid client ID"},
		{"list", "id 1 2 x", "ERR Invalid client ID"},
		{"list", "id 0 -1 7", ""},
		{"kill", "id foo", "ERR client-id should be greater than 0"},
		{"kill", "id 0", "ERR client-id should be greater than 0"},
		{"kill", "id 999 type", "ERR syntax error"},
		{"kill", "type foo", "ERR Unknown client type 'foo'"},
		{"kill", "user nobody", "ERR No such user 'nobody'"},
		{"kill", "user default addr 1.2.3.4:5", ""},
		{"kill", "skipme foo", "ERR syntax error"},
		{"kill", "SKIPME No LADDR 1.1.1.1:1", ""},
		{"kill", "maxage x", "ERR maxage is not an integer or out of range"},
		{"kill", "maxage 0", "ERR maxage should be greater than 0"},
		{"kill", "maxage 9 id 3", ""},
		{"kill", "foo bar", "ERR syntax error"},
		{"list", "not-user nobody", "ERR No such user 'nobody'"},
		{"list", "idle 0", "ERR idle should be greater than 0"},
		{"list", "not-idle 1", "ERR syntax error"},
		{"list", "not-skipme yes", "ERR syntax error"},
		{"list", "db x", "ERR DB is not an integer or out of range"},
		{"list", "not-db 16", "ERR NOT-DB number should be between 0 and 15"},
		{"list", "flags NqN", "ERR Unknown flags found in the provided filter: NqN"},
		{"list", "not-capa q", "ERR Unknown capa found in the NOT-CAPA filter: q"},
		{"list", "id 1 2 type primary", ""},
	} {
		args := argsOf(strings.Fields(c.args))
		_, err := filterParser{known: isDefault, kill: c.form == "kill"}.parse(args)
		if got := string(err); got != c.err {
			t.Errorf("%s %s: got %q, want %q", c.form, c.args, got, c.err)
		}
	}
}

func isDefault(user string) bool { return user == acl.DefaultUser }

func TestFilterMatches(t *testing.T) {
	c := clientInfo{id: 5, user: "default", addr: "a:1", laddr: "b:2", age: 100, idle: 7, name: "n", libName: "lib", flags: "xe", db: 3}
	for _, k := range []struct {
		args string
		self int64
		want bool
	}{
		{"id 5", 1, true},
		{"id 6", 1, false},
		{"addr a:1", 1, true},
		{"addr a:2", 1, false},
		{"laddr b:2", 1, true},
		{"laddr a:1", 1, false},
		{"type normal", 1, true},
		{"type pubsub", 1, false},
		{"type replica", 1, false},
		{"user default", 1, true},
		{"maxage 100", 1, true},
		{"maxage 101", 1, false},
		{"id 5", 5, false}, // the client that asks is spared
		{"id 5 skipme no", 5, true},
		{"id 5 addr a:2", 1, false}, // all conditions must hold
		{"id 4 5 db 3", 1, true},
		{"not-id 4 5", 1, false},
		{"not-id 4 not-db 0 not-type pubsub", 1, true},
		{"db 0 db 3", 1, true}, // the last of a name counts
		{"idle 7 ip a name n lib-name lib flags ex", 1, true},
		{"idle 8", 1, false},
		{"ip b", 1, false},
		{"not-name n", 1, false},
		{"lib-ver lib", 1, false},
		{"flags xP", 1, false},
		{"not-flags xP", 1, true},
		{"capa r", 1, false},
	} {
		f, err := filterParser{known: isDefault, kill: true}.parse(argsOf(strings.Fields(k.args)))
		if err != "" {
			t.Fatal(err)
		}
		if got := f.matches(&c, k.self); got != k.want {
			t.Errorf("%s as %d: %v", k.args, k.self, got)
		}
	}
}

// A client that was killed is gone for others, although its goroutine may not have ended.
func TestKilledClientsAreNotFound(t *testing.T) {
	var set sessionSet
	s := new(session)
	if !set.add(s, 1) || set.find(s.id) != s {
		t.Error("an open connection is not found")
	}
	set.hide(s)
	if set.find(s.id) != nil {
		t.Error("a killed one is")
	}
}

func TestReplyForecast(t *testing.T) {
	var f replyForecast
	f.learn(1 << 20)
	f.learn(600 << 10)
	if f.Load() != 1<<20 {
		t.Errorf("after similar replies: %d", f.Load())
	}
	for range 40 {
		f.learn(5)
	}
	if f.Load() != 0 {
		t.Errorf("after small replies: %d", f.Load())
	}
}

// The ids of the nodes are random, so two of them may want the same tag.
func TestClientIDsDifferInTheLargestCluster(t *testing.T) {
	view, seen := new(topology.Topology), map[int64]bool{}
	for i := range ring.MaxNodes {
		view.Members = append(view.Members, topology.Member{Node: object.NodeID(i*nodeTags/4 + nodeTags - 1)})
	}
	for i := range view.Members {
		view.SelfIndex = int32(i)
		id := leastClientID(time.UnixMilli(100*serialPeriod-1), view)
		if seen[id] || id <= 0 || id >= 1e14 {
			t.Fatalf("member %d gives the id %d", i, id)
		}
		seen[id] = true
	}
}
