package server

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// newReplicaRig starts the first node of a view with a replica port, and returns a client of that port.
func newReplicaRig(t *testing.T, v topology.View) (*ringRig, *client) {
	ln := listen(t)
	v.Members[0].Replica = &topology.Replica{Host: "10.0.0.1", Port: 9001}
	r := newRingRig(t, v, func(o *Options) { o.ClusterReplica = ln })
	return r, r.dial(ln.Addr().String())
}

func movedToNode(key string, node int) string {
	return fmt.Sprintf("-MOVED %d 10.0.0.%d:700%[2]d", command.Slot([]byte(key)), node)
}

func (c *client) wantParts(line string, parts ...string) {
	c.t.Helper()
	got := c.pipelined(line)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			c.t.Errorf("%s lacks %s: %s", line, part, got)
		}
	}
}

func TestReplicaPortDescribesAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newReplicaRig(t, view(5, 3))
		shown := r.ring.Topology()
		self := shown.Members[shown.SelfIndex]
		id, replicaID, primary := self.ID, self.ReplicaID(), r.dialCluster()
		port := r.options.ClusterReplica.Addr().(*net.TCPAddr).Port
		line := replicaID + " 10.0.0.1:9001@17001 %s " + id + " 0 0 1 connected"

		c.want(`["slave" "10.0.0.1" :7001 "connected" :1]`, "ROLE")
		c.want(`["replicaof" "10.0.0.1 7001"]`, "CONFIG", "GET", "replicaof")
		c.wantParts("HELLO", `"mode" "cluster" "role" "replica"`)
		c.wantParts("INFO", "role:slave", "master_port:7001", "master_repl_offset:1", "slave_read_only:1", "cluster_enabled:1", fmt.Sprint("tcp_port:", port))
		c.wantParts("CLUSTER MYID", replicaID)
		c.wantParts("CLUSTER MYSHARDID", id)
		c.wantParts("CLUSTER NODES", fmt.Sprintf(line, "myself,slave"), ":7001@17001 master ")
		c.wantParts("CLUSTER INFO", "cluster_known_nodes:6", "cluster_size:5")

		primary.want(`["master" :1 [["10.0.0.1" "9001" "1"]]]`, "ROLE")
		primary.wantParts("INFO", "role:master", "connected_slaves:1", "slave0:ip=10.0.0.1,port=9001,state=online,offset=1")
		primary.wantParts("CLUSTER SLOTS", fmt.Sprintf(`[:0 :2047 ["10.0.0.1" :7001 %q []] ["10.0.0.1" :9001 %q []]]`, id, replicaID))
		primary.wantParts("CLUSTER SHARDS", replicaID+`" "port" :9001`, `"role" "replica" "replication-offset" :1 "health" "online"`)
		primary.want(`["`+fmt.Sprintf(line, "slave")+`"]`, "CLUSTER", "REPLICAS", id)
		primary.want("[]", "CLUSTER", "REPLICAS", topology.ClientNodeID(2))
		primary.want("-ERR The specified node is not a master", "CLUSTER", "REPLICAS", replicaID)
		r.dialForward().want(`["master" :0 []]`, "ROLE")
	})
}

func TestReplicaPortServesOnlyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newReplicaRig(t, view(5, 3))
		key, foreign := keyOf(0), keyOf(1)
		fill := strings.NewReplacer("$key", key, "$foreign", foreign, "$moved", movedToNode(key, 1)).Replace
		r.dialCluster().want("OK", "SET", key, "1")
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
			c.wantPipelined(fill(step[1]), fill(step[0]))
		}
		write := "EVAL redis.call('del',KEYS[1]) 1 " + key
		c.wantParts(write, "read-only scripts")
		c.wantParts("MULTI; "+write+"; EXEC", "read-only scripts")
		c.wantParts("EVALSHA unknown 1 "+key, "NOSCRIPT")
		c.want(fill("$moved"), "EVAL", "#!lua\nreturn 1", "1", key)
		c.want(":1", "EVAL", "#!lua flags=no-writes\nreturn 1", "1", key)
		c.want(`"1"`, "GET", key)

		// The import of release 0.5 may fail over to any port of the slot map.
		c.wantPipelined("OK; OK; :1", "SELECT 1; SELECT 0; DEL "+key)
	})
}

func TestReplicaPortOfAStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newReplicaRig(t, view(1, 1))
		c.wantPipelined("nil; "+movedToNode("k", 1), "GET k; SET k v")
	})
}

// A go-redis client that only reads has no other reason to reload its map.
func TestReplicaPortNudgesAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newReplicaRig(t, view(5, 3))
		c.want("OK", "CLIENT", "SETINFO", "LIB-NAME", "go-redis")
		c.want("OK", "READONLY")
		c.want(loseSecondNode(t, r, keyOf(0)), "GET", keyOf(0))
	})
}

func TestNoClusterCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, v := range []topology.View{view(1, 1), view(5, 3)} {
			r := newRingRig(t, v, func(o *Options) { o.NoClusterCommands = true })
			for _, addr := range []string{r.cluster, r.forward} {
				c := r.dial(addr)
				for _, line := range []string{"CLUSTER SLOTS", "CLUSTER INFO", "READONLY", "ASKING"} {
					c.wantPipelined("-"+string(resp.ErrClusterDisabled), line)
				}
				_, port, _ := strings.Cut(addr, ":")
				c.wantParts("INFO", "redis_mode:standalone", "cluster_enabled:0", "tcp_port:"+port)
				c.want(`["cluster-enabled" "no" "port" "`+port+`"]`, "CONFIG", "GET", "cluster-enabled", "port")
				c.want("OK", "SET", keyOf(1), "v")
			}
		}
	})
}
