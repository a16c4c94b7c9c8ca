package server

import (
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/topology"
)

type trackedPort struct{ net.Listener }

func (trackedPort) Admitted(*conn.Conn) {}
func (trackedPort) CutOff() bool        { return false }

type replicaPort struct{ trackedPort }

func (replicaPort) Master(net.Conn) string { return "db1:27379" }

// sharingRig is a server with a tracked port and a replica port. It asks peer about clients.
type sharingRig struct {
	*rig
	data, replica string
	pages         atomic.Int64 // that peer has answered
}

func newSharingRig(t *testing.T, peer *sharingRig) *sharingRig {
	data, replica := listen(t), listen(t)
	r := &sharingRig{data: data.Addr().String(), replica: replica.Addr().String()}
	r.rig = newRig(t, func(o *Options) {
		o.Tracked, o.Replica = trackedPort{data}, replicaPort{trackedPort{replica}}
		if peer != nil { // the ids of two nodes differ by their tags
			o.Topology = topology.NewRingOfOne(1, topology.Member{Node: 2, Host: "127.0.0.1", Port: 1})
		}
		o.AskPeers = func(q ClientQuery) (sum ClientAnswer) {
			for more := peer != nil; more; more = q.After != 0 {
				a, err := ClientsOf(peer.srv).Answer(q)
				if err != nil {
					t.Errorf("%q: %v", q.Args, err)
				}
				r.pages.Add(1)
				sum.Lines, sum.Count, q.After = append(sum.Lines, a.Lines...), sum.Count+a.Count, a.Next
			}
			return sum
		}
	})
	return r
}

func (r *sharingRig) named(addr, name string) *client {
	c := r.dial(addr)
	c.do("CLIENT", "SETNAME", name)
	return c
}

func idOf(c *client) string { return strconv.FormatInt(c.do("CLIENT", "ID").Int, 10) }

func TestClientCommandsReachTheTrackedPortsOfPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := newSharingRig(t, nil)
		near := newSharingRig(t, far)
		admin, local, remote := near.dial(near.data), near.named(near.data, "worker"), far.named(far.data, "worker")
		others := []*client{far.named(far.forward, "worker"), far.named(far.replica, "worker")}
		remote.do("SELECT", "3")
		id := idOf(remote)

		for _, c := range []struct {
			port, filter string
			want         int
		}{
			{near.data, "", 2}, {near.data, "DB 3", 1}, {near.data, "ID " + id, 1}, {near.data, "TYPE pubsub", 0},
			{near.forward, "", 1}, {near.replica, "", 1},
		} {
			list := show(near.dial(c.port).do(strings.Fields("CLIENT LIST " + c.filter)...))
			if got := strings.Count(list, " name=worker "); got != c.want {
				t.Errorf("CLIENT LIST %s at %s shows %d workers, want %d: %s", c.filter, c.port, got, c.want, list)
			}
		}
		admin.do("MULTI")
		admin.do("CLIENT", "LIST")
		if got := show(admin.do("EXEC")); !strings.Contains(got, "id="+id+" ") {
			t.Errorf("EXEC does not show the client %s: %s", id, got)
		}

		remote.send(encode("BLPOP", "q", "0"))
		eventually(t, "an unblocked client", func() bool { return admin.do("CLIENT", "UNBLOCK", id, "ERROR").Int == 1 })
		if reply, err := remote.read(); err != nil || !strings.HasPrefix(reply.Str, "UNBLOCKED") {
			t.Errorf("BLPOP: %v, %v", reply, err)
		}

		second := far.dial(far.data)
		second.do("PING")
		if got := admin.do("CLIENT", "KILL", second.conn.LocalAddr().String()); got.IsError() {
			t.Errorf("the old form of CLIENT KILL: %s", got.Str)
		}
		second.wantEnd()
		if got := admin.do("CLIENT", "KILL", "NAME", "worker").Int; got != 2 {
			t.Errorf("%d workers were killed, want 2", got)
		}
		local.wantEnd()
		remote.wantEnd()
		for _, c := range others {
			c.do("PING") // clients of a peer's other ports stay connected
		}
	})
}

func TestLongClientListOfAPeerHasPages(t *testing.T) {
	far := newSharingRig(t, nil)
	near := newSharingRig(t, far)
	for range 5 {
		far.named(far.data, strings.Repeat("w", ClientPageBytes/2))
	}
	if got := strings.Count(show(near.dial(near.data).do("CLIENT", "LIST")), " name=w"); got != 5 {
		t.Errorf("%d of 5 clients are listed", got)
	}
	if got := near.pages.Load(); got != 3 {
		t.Errorf("%d pages, want 3", got)
	}
}

func TestMalformedClientQueries(t *testing.T) {
	clients := ClientsOf(newRig(t).srv)
	for _, text := range []string{"", "CLIENT", "CLIENT KILL", "CLIENT UNBLOCK", "CLIENT UNBLOCK x", "CLIENT LIST x", "CLIENT PAUSE 1"} {
		if _, err := clients.Answer(ClientQuery{Args: ArgsOf(strings.Fields(text))}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestOnlyTheReplicaPortHasTheRoleOfAReplica(t *testing.T) {
	r := newSharingRig(t, nil)
	for port, parts := range map[string][]string{
		r.replica: {"slave", "role:slave", "replica"},
		r.data:    {"master", "role:master", "master"},
		r.forward: {"master", "role:master", "master"},
	} {
		for i, command := range []string{"ROLE", "INFO replication", "HELLO 2"} {
			if got := show(r.dial(port).do(strings.Fields(command)...)); !strings.Contains(got, parts[i]) {
				t.Errorf("%s at %s: %s, want %s", command, port, got, parts[i])
			}
		}
	}
}
