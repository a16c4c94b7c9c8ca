package cluster_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

// newReplicaServer starts the first node of a view with a replica port, and returns a client of that port.
func newReplicaServer(t *testing.T, v topology.View) (*stubServer, *servertest.Client) {
	ln := servertest.Listen(t)
	v.Members[0].Replica = &topology.Replica{Host: "10.0.0.1", Port: 9001}
	r := newStubServer(t, v, func(o *server.Options) { o.ClusterReplica = ln })
	return r, r.Dial(ln.Addr().String())
}

func movedToNode(key string, node int) string {
	return fmt.Sprintf("-MOVED %d 10.0.0.%d:700%[2]d", command.Slot([]byte(key)), node)
}

func wantParts(c *servertest.Client, line string, parts ...string) {
	c.T.Helper()
	got := c.Pipelined(line)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			c.T.Errorf("%s lacks %s: %s", line, part, got)
		}
	}
}

func TestReplicaPortDescribesAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newReplicaServer(t, view(5, 3))
		shown := r.ring.Topology()
		self := shown.Members[shown.SelfIndex]
		id, replicaID, primary := self.ID, self.ReplicaID(), r.DialCluster()
		port := r.Options.ClusterReplica.Addr().(*net.TCPAddr).Port
		line := replicaID + " 10.0.0.1:9001@17001 %s " + id + " 0 0 1 connected"

		c.Want(`["slave" "10.0.0.1" :7001 "connected" :1]`, "ROLE")
		c.Want(`["replicaof" "10.0.0.1 7001"]`, "CONFIG", "GET", "replicaof")
		wantParts(c, "HELLO", `"mode" "cluster" "role" "replica"`)
		wantParts(c, "INFO", "role:slave", "master_port:7001", "master_repl_offset:1", "slave_read_only:1", "cluster_enabled:1", fmt.Sprint("tcp_port:", port))
		wantParts(c, "CLUSTER MYID", replicaID)
		wantParts(c, "CLUSTER MYSHARDID", id)
		wantParts(c, "CLUSTER NODES", fmt.Sprintf(line, "myself,slave"), ":7001@17001 master ")
		wantParts(c, "CLUSTER INFO", "cluster_known_nodes:6", "cluster_size:5")

		primary.Want(`["master" :1 [["10.0.0.1" "9001" "1"]]]`, "ROLE")
		wantParts(primary, "INFO", "role:master", "connected_slaves:1", "slave0:ip=10.0.0.1,port=9001,state=online,offset=1")
		wantParts(primary, "CLUSTER SLOTS", fmt.Sprintf(`[:0 :2047 ["10.0.0.1" :7001 %q []] ["10.0.0.1" :9001 %q []]]`, id, replicaID))
		wantParts(primary, "CLUSTER SHARDS", replicaID+`" "port" :9001`, `"role" "replica" "replication-offset" :1 "health" "online"`)
		primary.Want(`["`+fmt.Sprintf(line, "slave")+`"]`, "CLUSTER", "REPLICAS", id)
		primary.Want("[]", "CLUSTER", "REPLICAS", topology.ClientNodeID(2))
		primary.Want("-ERR The specified node is not a master", "CLUSTER", "REPLICAS", replicaID)
		r.DialForward().Want(`["master" :0 []]`, "ROLE")
	})
}

func TestReplicaPortServesOnlyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newReplicaServer(t, view(5, 3))
		key, foreign := keyOf(0), keyOf(1)
		fill := strings.NewReplacer("$key", key, "$foreign", foreign, "$moved", movedToNode(key, 1)).Replace
		r.DialCluster().Want("OK", "SET", key, "1")
		for _, step := range [][2]string{
			{"GET $key; WATCH $key; SPUBLISH $key m; DBSIZE", "$moved; $moved; :0; :1"},
			{"READONLY; GET $key; READWRITE; GET $key; READONLY", `OK; "1"; OK; $moved; OK`},
			{"INCR $key; INCR $key; AT ONE DEL $key; BLPOP $key 0; DEL $key $foreign", "$moved; $moved; $moved; $moved; $moved"},
			{"MULTI; GET $key; EXEC", `OK; QUEUED; ["1"]`},
			{"MULTI; DEL $key; EXEC", "OK; $moved; -" + string(resp.ErrExecAbort)},
			{"FLUSHALL", "-READONLY You can't write against a read only replica."},
			{"EVAL return(redis.call('get',KEYS[1])) 1 $key", `"1"`},
			{"GET $foreign", movedToNode(foreign, 2)},
		} {
			c.WantPipelined(fill(step[1]), fill(step[0]))
		}
		write := "EVAL redis.call('del',KEYS[1]) 1 " + key
		wantParts(c, write, "read-only scripts")
		wantParts(c, "MULTI; "+write+"; EXEC", "read-only scripts")
		wantParts(c, "EVALSHA unknown 1 "+key, "NOSCRIPT")
		c.Want(fill("$moved"), "EVAL", "#!lua\nreturn 1", "1", key)
		c.Want(":1", "EVAL", "#!lua flags=no-writes\nreturn 1", "1", key)
		c.Want(`"1"`, "GET", key)

		// The import of release 0.5 may fail over to any port of the slot map.
		c.WantPipelined("OK; OK; :1", "SELECT 1; SELECT 0; DEL "+key)
	})
}

func TestReplicaPortOfAStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newReplicaServer(t, view(1, 1))
		c.WantPipelined("nil; "+movedToNode("k", 1), "GET k; SET k v")
	})
}

// A go-redis client that only reads has no other reason to reload its map.
func TestReplicaPortNudgesAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newReplicaServer(t, view(5, 3))
		c.Want("OK", "CLIENT", "SETINFO", "LIB-NAME", "go-redis")
		c.Want("OK", "READONLY")
		c.Want(loseSecondNode(t, r, keyOf(0)), "GET", keyOf(0))
	})
}

func TestNoClusterCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, v := range []topology.View{view(1, 1), view(5, 3)} {
			r := newStubServer(t, v, func(o *server.Options) { o.NoClusterCommands = true })
			for _, addr := range []string{r.ClusterAddr, r.ForwardAddr} {
				c := r.Dial(addr)
				for _, line := range []string{"CLUSTER SLOTS", "CLUSTER INFO", "READONLY", "ASKING"} {
					c.WantPipelined("-"+string(resp.ErrClusterDisabled), line)
				}
				_, port, _ := strings.Cut(addr, ":")
				wantParts(c, "INFO", "redis_mode:standalone", "cluster_enabled:0", "tcp_port:"+port)
				c.Want(`["cluster-enabled" "no" "port" "`+port+`"]`, "CONFIG", "GET", "cluster-enabled", "port")
				c.Want("OK", "SET", keyOf(1), "v")
			}
		}
	})
}

// Libraries change to their cluster client if they read that clustering is on, and that client has only database 0.
func TestConnectionWithAnotherDatabaseSeesNoCluster(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			r := servertest.NewCluster(t, nodes, nodes).Servers[0]
			c := r.DialCluster()
			sees := func(enabled, setting string) {
				t.Helper()
				wantParts(c, "INFO cluster", "cluster_enabled:"+enabled)
				c.Want(servertest.Show(c.Do("INFO", "cluster")), "EVAL", "return redis.call('INFO', 'cluster')", "0")
				wantParts(c, "CONFIG GET cluster-enabled", setting)
			}
			sees("1", "yes")
			c.Want("OK", "SELECT", "1")
			sees("0", "no")
			c.Want("RESET", "RESET")
			sees("1", "yes")
		})
	}
}
