package server_test

import (
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

type trackedPort struct{ net.Listener }

func (trackedPort) Admitted(*conn.Conn)                      {}
func (trackedPort) MasterOf(*conn.Conn, string, bool) string { return "" }
func (trackedPort) CutOff() bool                             { return false }

type replicaPort struct{ trackedPort }

func (replicaPort) Master(net.Conn) string { return "db1:27379" }

// sharingServer is a server with a tracked port and a replica port. It asks peer about clients.
type sharingServer struct {
	*servertest.Server
	data, replica string
	pages         atomic.Int64 // that peer has answered
	peerDown      atomic.Bool
}

type fixedTopology struct{ t *topology.Topology }

func (f fixedTopology) Topology() *topology.Topology { return f.t }

func newSharingServer(t *testing.T, peer *sharingServer) *sharingServer {
	data, replica := servertest.Listen(t), servertest.Listen(t)
	r := &sharingServer{data: data.Addr().String(), replica: replica.Addr().String()}
	r.Server = servertest.NewServer(t, func(o *server.Options) {
		o.Tracked, o.Replica = trackedPort{data}, replicaPort{trackedPort{replica}}
		if peer == nil {
			return
		}
		members := []topology.Member{{Node: 2, Host: "127.0.0.1", Port: 1}, {Node: 3, Host: "db3", Port: 6379}}
		both, err := topology.New(topology.View{Version: 1, Self: 2, Members: members, Lists: [][]object.NodeID{{2}}})
		if err != nil {
			t.Fatal(err)
		}
		o.Topology = fixedTopology{both} // the ids of two nodes differ by their tags
		o.AskPeers = func(nodes []object.NodeID, q server.ClientQuery) (sum server.ClientAnswer, confirmed []object.NodeID) {
			for more := true; more; more = q.After != 0 {
				if r.peerDown.Load() {
					return sum, nil
				}
				a, err := server.ClientsOf(peer.Srv).Answer(q)
				if err != nil {
					return sum, nil
				}
				r.pages.Add(1)
				sum.Lines = append(sum.Lines, a.Lines...)
				sum.Count += a.Count
				q.After = a.Next
			}
			return sum, nodes
		}
	})
	return r
}

func (r *sharingServer) named(addr, name string) *servertest.Client {
	c := r.Dial(addr)
	c.Do("CLIENT", "SETNAME", name)
	return c
}

func idOf(c *servertest.Client) string { return strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10) }

func TestClientCommandsReachAllPortsOfPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := newSharingServer(t, nil)
		near := newSharingServer(t, far)
		admin, local, remote := near.Dial(near.data), near.named(near.data, "worker"), far.named(far.data, "worker")
		others := []*servertest.Client{far.named(far.ForwardAddr, "worker"), far.named(far.replica, "worker"), far.named(far.ClusterAddr, "worker")}
		remote.Do("SELECT", "3")
		id := idOf(remote)

		for _, c := range []struct {
			port, filter string
			want         int
		}{
			{near.data, "", 5}, {near.data, "DB 3", 1}, {near.data, "ID " + id, 1}, {near.data, "TYPE pubsub", 0},
			{near.ForwardAddr, "", 5}, {near.replica, "", 5}, {near.ClusterAddr, "", 1},
		} {
			list := servertest.Show(near.Dial(c.port).Do(strings.Fields("CLIENT LIST " + c.filter)...))
			if got := strings.Count(list, " name=worker "); got != c.want {
				t.Errorf("CLIENT LIST %s at %s shows %d workers, want %d: %s", c.filter, c.port, got, c.want, list)
			}
		}
		admin.Do("MULTI")
		admin.Do("CLIENT", "LIST")
		if got := servertest.Show(admin.Do("EXEC")); !strings.Contains(got, "id="+id+" ") {
			t.Errorf("EXEC does not show the client %s: %s", id, got)
		}

		remote.Send(servertest.Encode("BLPOP", "q", "0"))
		servertest.Eventually(t, "an unblocked client", func() bool { return admin.Do("CLIENT", "UNBLOCK", id, "ERROR").Int == 1 })
		if reply, err := remote.Read(); err != nil || !strings.HasPrefix(reply.Str, "UNBLOCKED") {
			t.Errorf("BLPOP: %v, %v", reply, err)
		}

		second := far.Dial(far.data)
		second.Do("PING")
		if got := admin.Do("CLIENT", "KILL", second.Conn.LocalAddr().String()); got.IsError() {
			t.Errorf("the old form of CLIENT KILL: %s", got.Str)
		}
		second.WantEnd()
		if got := admin.Do("CLIENT", "KILL", "NAME", "worker").Int; got != 5 {
			t.Errorf("%d workers were killed, want 5", got)
		}
		local.WantEnd()
		remote.WantEnd()
		for _, c := range others {
			c.WantEnd()
		}
	})
}

func TestKillOfAUserReachesAllPortsOfPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := newSharingServer(t, nil)
		near := newSharingServer(t, far)
		for _, r := range []*sharingServer{near, far} {
			r.DialForward().Want("OK", "ACL", "SETUSER", "batch", "on", "nopass", "+@all")
		}
		other, batch := far.DialForward(), []*servertest.Client{near.DialCluster(), far.DialForward(), far.DialCluster(), far.Dial(far.data)}
		for _, c := range batch {
			c.Want("OK", "AUTH", "batch", "any")
		}
		near.DialCluster().Want(":1", "CLIENT", "KILL", "USER", "batch") // a cluster client asks each node
		near.DialForward().Want(":3", "CLIENT", "KILL", "USER", "batch")
		for _, c := range batch {
			c.WantEnd()
		}
		other.Want("PONG", "PING")
	})
}

func TestPauseReachesPeersExceptFromTheClusterPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := newSharingServer(t, nil)
		near := newSharingServer(t, far)
		operator, app := near.DialForward(), far.DialForward()
		near.DialCluster().Want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
		app.Want(":1", "INCR", "orders")

		operator.Want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
		app.Send(servertest.Encode("INCR", "orders"))
		synctest.Wait()
		far.DialForward().Want(`"1"`, "GET", "orders")
		operator.Want("OK", "CLIENT", "UNPAUSE")
		synctest.Wait()
		far.DialForward().Want(`"2"`, "GET", "orders")
	})
}

func TestClientCommandsNameTheNodesThatTheyMiss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near := newSharingServer(t, newSharingServer(t, nil))
		near.peerDown.Store(true)
		operator := near.DialForward()
		const missed = "-PARTIAL no confirmation from db3:6379; "
		operator.Want(missed+"done on the other nodes", "CLIENT", "PAUSE", "3600000", "WRITE")
		operator.Want(missed+"done on the other nodes", "CLIENT", "UNPAUSE")
		operator.Want("OK", "SET", "k", "v")

		worker := near.named(near.data, "worker")
		if list := operator.Do("CLIENT", "LIST").Str; !strings.Contains(list, " name=worker ") {
			t.Errorf("CLIENT LIST: %s", list)
		}
		operator.Want(missed+"connections closed on the other nodes: 1", "CLIENT", "KILL", "NAME", "worker")
		worker.WantEnd()
		operator.Want(missed+"connections closed on the other nodes: 0", "CLIENT", "KILL", "ID", "1")

		// A command that has found the connection that it names has missed nothing.
		operator.Want(":1", "CLIENT", "KILL", "ID", idOf(near.DialForward()))
		operator.Want("OK", "CLIENT", "KILL", near.named(near.data, "last").Conn.LocalAddr().String())
	})
}

func TestLongClientListOfAPeerHasPages(t *testing.T) {
	far := newSharingServer(t, nil)
	near := newSharingServer(t, far)
	const nameBytes = 4000
	const clients = 5 * server.ClientPageBytes / 2 / nameBytes
	for range clients {
		far.named(far.data, strings.Repeat("w", nameBytes))
	}
	if got := strings.Count(servertest.Show(near.Dial(near.data).Do("CLIENT", "LIST")), " name=w"); got != clients {
		t.Errorf("%d of %d clients are listed", got, clients)
	}
	if got := near.pages.Load(); got != 3 {
		t.Errorf("%d pages, want 3", got)
	}
}

func TestMalformedClientQueries(t *testing.T) {
	clients := server.ClientsOf(servertest.NewServer(t).Srv)
	for _, text := range []string{"", "CLIENT", "CLIENT KILL", "CLIENT UNBLOCK", "CLIENT UNBLOCK x", "CLIENT LIST x", "CLIENT PAUSE", "CLIENT PAUSE x", "CLIENT ID"} {
		if _, err := clients.Answer(server.ClientQuery{Args: server.ArgsOf(strings.Fields(text))}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestOnlyTheReplicaPortHasTheRoleOfAReplica(t *testing.T) {
	r := newSharingServer(t, nil)
	for port, parts := range map[string][]string{
		r.replica:     {"slave", "role:slave", "replica"},
		r.data:        {"master", "role:master", "master"},
		r.ForwardAddr: {"master", "role:master", "master"},
	} {
		for i, command := range []string{"ROLE", "INFO replication", "HELLO 2"} {
			if got := servertest.Show(r.Dial(port).Do(strings.Fields(command)...)); !strings.Contains(got, parts[i]) {
				t.Errorf("%s at %s: %s, want %s", command, port, got, parts[i])
			}
		}
	}
}
