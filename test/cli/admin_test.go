//go:build blackbox

package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cmd/rondo/dev"
)

// managedCluster is a cluster that gets admin commands, and further nodes that may join it.
type managedCluster struct {
	*testCluster
	founders int
}

// startManaged prepares n nodes and starts the first ones as founders. The others join when they are started.
func startManaged(t *testing.T, n, founders int, args ...string) *managedCluster {
	t.Helper()
	c := &managedCluster{newCluster(t, n, append([]string{"--rebalance", "manual"}, args...)...), founders}
	var list []string
	for i := range founders {
		list = append(list, c.Nodes[i].Gossip)
	}
	for i := range c.Nodes {
		c.Nodes[i].Command = withoutFlag(c.Nodes[i].Command, "--founders")
		if i < founders {
			c.Nodes[i].Command = append(c.Nodes[i].Command, "--founders", strings.Join(list, ","))
		} else {
			c.Nodes[i].Command = append(c.Nodes[i].Command, "--join", list[0])
		}
	}
	for i := range founders {
		c.start(t, i)
	}
	for i := range founders {
		c.ready(t, i)
	}
	return c
}

// admin runs rondo admin against node i.
func (c *managedCluster) admin(t *testing.T, i int, args ...string) (code int, out, errs string) {
	t.Helper()
	return command(t, nil, append(append([]string{"admin"}, args...), "--addr", c.Nodes[i].Admin)...)
}

// mustAdmin runs an admin command that must succeed.
func (c *managedCluster) mustAdmin(t *testing.T, i int, args ...string) string {
	t.Helper()
	code, out, errs := c.admin(t, i, args...)
	if code != 0 {
		t.Fatalf("%v: %d\n%s%s", args, code, out, errs)
	}
	return out
}

// refused runs an admin command that must be refused, and checks the text of the refusal.
func (c *managedCluster) refused(t *testing.T, i int, want string, args ...string) {
	t.Helper()
	if code, out, errs := c.admin(t, i, args...); code != 1 || !strings.Contains(errs, want) {
		t.Errorf("%v: %d, %q %q; want %q", args, code, out, errs, want)
	}
}

func (c *managedCluster) status(t *testing.T, i int) (p adminapi.Ring) {
	t.Helper()
	if err := json.Unmarshal([]byte(c.mustAdmin(t, i, "ring", "status", "--json")), &p); err != nil {
		t.Fatal(err)
	}
	return p
}

// await asks node i for the ring until the condition holds.
func (c *managedCluster) await(t *testing.T, i int, what string, until func(*adminapi.Ring) bool) (p adminapi.Ring) {
	t.Helper()
	eventually(t, func() error {
		if p = c.status(t, i); until(&p) {
			return nil
		}
		return fmt.Errorf("not %s: %+v\n%s", what, p, c.log(t, i))
	})
	return p
}

// of returns the line of node j.
func (c *managedCluster) of(p *adminapi.Ring, j int) *adminapi.Member {
	k := slices.IndexFunc(p.Members, func(m adminapi.Member) bool { return m.Client == c.Nodes[j].Clients })
	if k < 0 {
		return nil
	}
	return &p.Members[k]
}

// kill kills nodes, and waits until node i has noticed.
func (c *managedCluster) kill(t *testing.T, i int, victims ...int) {
	t.Helper()
	for _, v := range victims {
		if err := c.running[v].Process.Kill(); err != nil {
			t.Fatal(err)
		}
		c.end(t, v)
	}
	c.await(t, i, "aware of the dead", func(p *adminapi.Ring) bool {
		return !slices.ContainsFunc(victims, func(v int) bool { m := c.of(p, v); return m != nil && m.Alive })
	})
}

func TestOrders(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 5, 4, "--transfer.rate", "128kb")
	at := func(i int) string { return c.Nodes[i].Clients }
	const nobody = "10.1.2.3:4"
	c.refused(t, 0, `no member of the ring is named "`+nobody+`"`, "node", "remove", nobody)
	c.refused(t, 0, `no member of the ring is named "`+nobody+`"`, "node", "leave", nobody)
	c.refused(t, 0, `no member of the ring is named "`+nobody+`"`, "ring", "plan", "--weight", nobody+"=2")
	c.refused(t, 1, "is alive: it can leave, with its data", "node", "remove", at(3))
	c.refused(t, 0, `no node "`+nobody+`" waits to be admitted`, "node", "replace", at(3), nobody)
	c.refused(t, 0, "it is no longer a member", "node", "replace", nobody, at(3))
	c.refused(t, 0, "that node is a member already", "node", "replace", at(3), at(3))
	c.refused(t, 0, "was not leaving, and still holds data. If it is dead for good: rondo admin node remove", "node", "forget", at(3))
	c.refused(t, 0, "nothing to do: no node waits to be admitted", "ring", "plan")
	c.refused(t, 0, "nothing is staged", "ring", "commit")
	c.refused(t, 0, "only a plan that is copying can be aborted, it is stable", "ring", "abort")
	c.refused(t, 0, "a part of a transaction, and may have lost LINEAR writes. To go on: --yes", "ring", "recover")
	c.refused(t, 0, "they can still decide", "ring", "recover", "--yes")
	c.refused(t, 0, "invalid argument", "ring", "rebalance", "often")
	if out := c.mustAdmin(t, 3, "ring", "rebalance", "manual"); !strings.Contains(out, "makes no plans by itself") {
		t.Error(out)
	}

	value := strings.Repeat("v", 2000)
	for k := range 500 {
		if got := say(t, c.Nodes[k%4].Forward, fmt.Sprintf("SET key:%d %s", k, value)); got != "+OK" {
			t.Fatal(got)
		}
	}
	c.start(t, 4)
	c.await(t, 0, "aware of who waits", func(p *adminapi.Ring) bool { return len(p.Waiting) == 1 })
	eventually(t, func() error { // the conductor may hear of it a moment later
		if out := c.mustAdmin(t, 0, "ring", "plan"); !strings.Contains(out, "joins") || !strings.Contains(out, "vnodes move") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	c.refused(t, 1, "nothing is staged", "ring", "commit") // a plan is staged at the node that was asked only
	c.mustAdmin(t, 0, "ring", "abort")
	c.refused(t, 0, "nothing is staged", "ring", "commit")
	c.mustAdmin(t, 0, "ring", "plan", "--join", at(4))
	c.mustAdmin(t, 0, "ring", "commit")
	c.showsProgress(t, 1, 4)
	c.refused(t, 2, "a plan is under way", "node", "leave", at(1))
	out := c.mustAdmin(t, 3, "ring", "abort", "--watch")
	if p := c.status(t, 3); !p.Cleared || p.Clearing > 0 || p.Stage != "stable" || c.of(&p, 4) != nil || !strings.Contains(out, "the ring is settled; ") ||
		!strings.HasSuffix(out, "the ring is settled, and nothing is left to be cleared\n") {
		t.Errorf("watching ended too early: %+v\n%s", p, out)
	}
	c.await(t, 0, "without the fifth", func(p *adminapi.Ring) bool { return p.Stage == "stable" && c.of(p, 4) == nil })
	if code, log := c.end(t, 4); code != 0 {
		t.Errorf("the node that was not admitted after all ended with %d:\n%s", code, log)
	}

	c.kill(t, 0, 3)
	c.mustAdmin(t, 1, "node", "remove", at(3), "--watch")
	c.await(t, 0, "without the fourth", func(p *adminapi.Ring) bool { return p.Stage == "stable" && c.of(p, 3) == nil })
	for k := range 500 {
		if got := say(t, c.Nodes[k%3].Forward, fmt.Sprintf("GET key:%d", k)); got != value {
			t.Fatalf("key %d: %s", k, got)
		}
	}
	c.wantCode(t, adminapi.CodeNoMember, "node", "remove", at(3))
	c.wantCode(t, adminapi.CodeNoMember, "node", "leave", at(4))
	c.wantCode(t, adminapi.CodeNoMember, "node", "replace", at(3), at(2))
	c.wantCode(t, adminapi.CodeRefused, "node", "remove", at(3), at(2))
	c.comesBack(t, 3)
}

// A stop script drains its node behind a firewall, and is run again.
func TestLeaveNeedsOneAdminPort(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 4, 4)
	id := c.status(t, 3).Self
	for i := range 3 {
		c.kill(t, 3, i)
		c.Nodes[i].Command = append(withoutFlag(c.Nodes[i].Command, "--admin"), "--admin", "off")
		c.start(t, i)
	}
	c.await(t, 3, "healthy", func(p *adminapi.Ring) bool { return p.Health.Settled() })
	if out := c.mustAdmin(t, 3, "node", "leave", id, "--watch"); !strings.Contains(out, "has left the cluster") {
		t.Error(out)
	}
}

// wantCode runs an admin command with --json that must fail, and checks its code.
func (c *managedCluster) wantCode(t *testing.T, want string, args ...string) {
	t.Helper()
	var got adminapi.Failure
	status, out, errs := c.admin(t, 0, append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), &got); err != nil || status != 1 || got.Code != want {
		t.Errorf("%v: %d, %q %q; want the code %q", args, status, out, errs, want)
	}
}

// showsProgress checks what node i shows in the middle of a join.
func (c *managedCluster) showsProgress(t *testing.T, i, joiner int) {
	t.Helper()
	c.ready(t, joiner)
	p := c.await(t, i, "copying", func(p *adminapi.Ring) bool {
		m := c.of(p, joiner)
		return p.Stage == "copying" && m != nil && m.BytesDone > 0 && m.BytesLeft > 0 && m.PartitionsLeft > 0 && p.Wait != ""
	})
	if p.Moves == 0 || p.Moves != p.Bound || p.Moving == 0 || p.PlanBy == "" || !strings.Contains(p.Wait, c.of(&p, joiner).ID) {
		t.Errorf("%+v", p)
	}
	own := c.await(t, joiner, "estimating", func(p *adminapi.Ring) bool { return p.ETA > 0 && p.Rate > 0 })
	if own.Rate > 1<<20 {
		t.Errorf("%.0f bytes a second", own.Rate)
	}
	out := c.mustAdmin(t, i, "ring", "status")
	for _, want := range []string{"copying", "partitions, ", "B copied, about ", c.of(&p, joiner).ID, "a plan by ", " left"} {
		if !strings.Contains(out, want) {
			t.Errorf("ring status does not say %q:\n%s", want, out)
		}
	}
	info := sayAll(t, c.Nodes[joiner].Forward, "INFO ring")
	for _, name := range []string{"ring_stage_name:copying", "ring_moving_partitions:", "moves_partitions_left:", "moves_bytes_done:", "moves_bytes_per_second:", "moves_eta_seconds:"} {
		if !strings.Contains(info, name) || strings.Contains(info, name+"0\r\n") {
			t.Errorf("INFO has no %s, or 0:\n%s", name, info)
		}
	}
	t.Logf("\n%s", out)
}

// comesBack starts a node that was removed while it was dead. The node serves no clients, stays long enough to tell others what
// it knows, and then stops. The same happens when it is started again.
func (c *managedCluster) comesBack(t *testing.T, i int) {
	t.Helper()
	began := time.Now()
	c.start(t, i)
	if code, log := c.end(t, i); code != 0 || !strings.Contains(log, member.ErrGone.Error()) || time.Since(began) < member.GoesOnFor {
		t.Errorf("it ended with %d after %v:\n%s", code, time.Since(began), log)
	}
	// The Helm chart would delete a directory with the file LEFT.
	if notes, _ := filepath.Glob(filepath.Join(c.Nodes[i].Dir, "[LR]E*")); len(notes) != 1 || filepath.Base(notes[0]) != "REMOVED" {
		t.Errorf("a removed node with data has written %v", notes)
	}
	began = time.Now()
	c.start(t, i)
	eventually(t, func() error {
		for addr, word := range map[string]string{c.Nodes[i].Clients: "-CLUSTERDOWN", c.Nodes[i].Forward: "-CLUSTERDOWN"} {
			if err := expect(say(t, addr, "SET a b"), word+" This node is no member of the ring any more: it has left, or was removed"); err != nil {
				return err
			}
		}
		_, err := adminapi.Client{Addr: c.Nodes[i].Admin}.Get(t.Context(), "/admin/ring")
		return err
	})
	if code, log := c.end(t, i); code != 1 || !strings.Contains(log, "holds a ring that this node, ") || time.Since(began) < member.GoesOnFor {
		t.Errorf("started again it ended with %d after %v:\n%s", code, time.Since(began), log)
	}
}

// Two of five nodes die, and with them a majority of some partitions. Then a node dies while it leaves. Then the last node but
// one dies, which was the voter.
func TestOrdersAmongTheDead(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 5, 5)
	at := func(i int) string { return c.Nodes[i].Clients }
	for k := range 100 {
		eventually(t, func() error {
			return expect(say(t, c.Nodes[k%5].Forward, fmt.Sprintf("AT ALL SET key:%d v", k)), "+OK")
		})
	}
	c.kill(t, 0, 3, 4)
	lost := []string{"ring", "plan", "--remove", at(3), "--remove", at(4)}
	eventually(t, func() error { // the conductor may hear of the deaths later
		if code, _, errs := c.admin(t, 0, lost...); code != 1 || !strings.Contains(errs, "data may be lost: ") || !strings.Contains(errs, "--accept-data-loss") {
			return fmt.Errorf("%d: %s", code, errs)
		}
		return nil
	})
	c.refused(t, 0, "nothing is staged", "ring", "commit")
	c.mustAdmin(t, 0, append(lost, "--accept-data-loss")...)
	c.mustAdmin(t, 0, "ring", "commit", "--watch")
	c.await(t, 0, "three", func(p *adminapi.Ring) bool { return p.Stage == "stable" && len(p.Members) == 3 })

	c.kill(t, 0, 2)
	c.refused(t, 0, "still holds data", "node", "forget", at(2))
	c.mustAdmin(t, 0, "node", "leave", at(2))
	c.await(t, 1, "leaving", func(p *adminapi.Ring) bool { m := c.of(p, 2); return p.Stage == "stable" && m != nil && m.Leaving })
	c.mustAdmin(t, 1, "node", "forget", at(2), "--watch")
	p := c.await(t, 0, "two", func(p *adminapi.Ring) bool { return p.Stage == "stable" && len(p.Members) == 2 })

	voter := slices.IndexFunc(c.Nodes[:2], func(n dev.Node) bool {
		k := slices.IndexFunc(p.Members, func(m adminapi.Member) bool { return m.Client == n.Clients })
		return len(p.Voters) == 1 && p.Members[k].ID == p.Voters[0]
	})
	if voter < 0 {
		t.Fatalf("%+v", p)
	}
	other := 1 - voter
	c.kill(t, other, voter)
	c.refused(t, other, `no member of the ring is named "`+at(4)+`"`, "ring", "recover", "--yes", "--survivors", at(4))
	c.refused(t, other, "this node is to be a survivor", "ring", "recover", "--yes", "--survivors", at(voter))
	c.mustAdmin(t, other, "ring", "recover", "--yes", "--watch")
	q := c.await(t, other, "one", func(p *adminapi.Ring) bool { return p.Stage == "stable" && len(p.Members) == 1 })
	if q.Cluster == p.Cluster || q.Epoch <= p.Epoch {
		t.Errorf("cluster %s, epoch %d after %s, %d", q.Cluster, q.Epoch, p.Cluster, p.Epoch)
	}
	for k := range 100 {
		if got := say(t, c.Nodes[other].Forward, fmt.Sprintf("GET key:%d", k)); got != "v" {
			t.Errorf("key %d: %s", k, got)
		}
	}
	c.refused(t, other, "the last", "node", "leave")
	if err := c.running[other].Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code, log := c.end(t, other); code != 0 {
		t.Errorf("it ended with %d:\n%s", code, log)
	}
}
