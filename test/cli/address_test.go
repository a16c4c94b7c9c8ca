//go:build blackbox

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// No port of these nodes is at its default offset.
func TestClientAddressesAndNames(t *testing.T) {
	t.Parallel()
	c := &managedCluster{newCluster(t, 4, "--rebalance", "manual", "--requirepass", "p@ss"), 3}
	founders := c.Nodes[0].Clients + "," + c.Nodes[1].Forward + "," + c.Nodes[2].Gossip
	for i := range c.Nodes {
		c.Nodes[i].Command = withoutFlag(c.Nodes[i].Command, "--founders")
	}
	c.start(t, 0, "--founders", founders)
	eventually(t, func() error {
		_, out, errs := command(t, nil, "admin", "ring", "status", "--addr", c.Nodes[0].Clients)
		return expect(out+errs, "NO QUORUM\n  The ring is forming")
	})
	c.start(t, 1, "--founders", founders)
	c.start(t, 2, "--founders", founders, "--name", "node2")
	for i := range c.founders {
		c.ready(t, i)
	}
	c.start(t, 3, "--join", c.Nodes[1].Clients)
	c.await(t, 0, "aware of node4", func(p *adminapi.Ring) bool { return len(p.Waiting) == 1 && p.Waiting[0].Name == "node4" })

	for _, node := range []string{
		c.Nodes[0].Clients + " --password p@ss", c.Nodes[0].Forward + " --password p@ss", "redis://:p%40ss@" + c.Nodes[0].Clients + "/0",
	} {
		code, out, errs := command(t, nil, strings.Fields("admin ring plan --join node4 --weight node1=2 --addr "+node)...)
		if code != 0 || !strings.Contains(out, "joins") || strings.Contains(out, "p%40ss") {
			t.Errorf("--addr %s: %d\n%s%s", node, code, out, errs)
		}
	}
	c.refused(t, 0, `"node2" names 2 nodes: `, "ring", "plan", "--leave", "node2", "--password", "p@ss")
	c.refused(t, 0, `no member of the ring is named "node9"`, "node", "leave", "node9", "--password", "p@ss")
	if code, _, errs := command(t, nil, "admin", "node", "list", "--addr", c.Nodes[0].Gossip); code != 1 || !strings.Contains(errs, "is a gossip port") {
		t.Errorf("the gossip port: %d, %s", code, errs)
	}
	for _, n := range listNodes(t, c.Nodes[0].Clients).Nodes {
		if n.Version != version(t) || n.Name == "node1" && n.Admin != c.Nodes[0].Admin {
			t.Errorf("%+v", n)
		}
	}
	if out := c.mustAdmin(t, 0, "node", "list", "--wide"); !strings.Contains(out, c.Nodes[3].Admin) {
		t.Errorf("--wide:\n%s", out)
	}
	for i := range c.Nodes {
		if log := c.log(t, i); strings.Contains(log, "level=ERROR") || strings.Contains(log, "attack") {
			t.Errorf("node %d:\n%s", i+1, log)
		}
	}

	// One of the two nodes with one name is down now, which does not make the name any clearer.
	c.kill(t, 0, 2)
	c.refused(t, 0, `"node2" names 2 nodes: `, "node", "leave", "node2", "--password", "p@ss")
}

// A node that cannot be joined says so, and the node that tries stops.
func TestJoinOfUnusableAddress(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for i := range c.Nodes {
		c.Nodes[i].Command = withoutFlag(c.Nodes[i].Command, "--founders")
	}
	c.start(t, 0, "--gossip", "0.0.0.0:0") // off loopback, without a key
	c.ready(t, 0)
	for _, args := range [][]string{{"--join", c.Nodes[0].Clients}, {"--founders", c.Nodes[0].Forward + "," + c.Nodes[1].Clients}} {
		c.start(t, 1, args...)
		want := "setting " + args[0][2:] + ": the node at "
		if code, log := c.end(t, 1); code != 1 || !strings.Contains(log, want) || !strings.Contains(log, "cannot be joined") {
			t.Errorf("%s: %d\n%s", args[0], code, log)
		}
	}
	if code, out, errs := command(t, nil, "admin", "ring", "status", "--check", "--addr", c.Nodes[0].Clients); code != 0 || !strings.Contains(out, "node1") {
		t.Errorf("a standalone node: %d\n%s%s", code, out, errs)
	}
}

func TestUserInURL(t *testing.T) {
	t.Setenv("RONDO_USERS", "[{name: app, password: p@ss}]")
	c := startManaged(t, 1, 1, "--requirepass", "other")
	for _, run := range []struct{ login, args, want string }{
		{"app:p%40ss", "top --once --json", `"activity":`},
		{"app:wrong", "top --once --json", "the password is wrong"},
		{"app:p%40ss", "top --once --json --password wrong", "the password is wrong"},
		{"app:wrong", "top --once --json --password other", `"activity":`},
		{"app:wrong", "ring commit", "the password is wrong"},
		{"app:p%40ss", "ring commit", "nothing is staged"},
		{"ann:p%40ss", "scrub --user app", "--user needs"},
	} {
		_, out, errs := command(t, nil, strings.Fields("admin "+run.args+" --addr redis://"+run.login+"@"+c.Nodes[0].Clients)...)
		if !strings.Contains(out+errs, run.want) {
			t.Errorf("%+v:\n%s%s", run, out, errs)
		}
	}
}

// The file has another data directory than the node, as a copy on a workstation has. So the node's token is out of reach.
func TestOutdatedPasswordInFile(t *testing.T) {
	t.Parallel()
	node := startManaged(t, 1, 1, "--requirepass", "new").Nodes[0]
	file := filepath.Join(t.TempDir(), "rondo.yml")
	harness.Must(t, os.WriteFile(file, []byte("requirepass: old\ndir: "+t.TempDir()+"\nadmin: "+node.Admin), 0o600))
	outdated := "the requirepass in " + file + " is outdated"
	for _, run := range []struct{ args, want string }{
		{"ring commit --password new", "nothing is staged"},
		{"ring commit", outdated},
		{"top --once --json", outdated},
		{"ring commit --password wrong", "the password is wrong"},
		{"ring commit --user app", "the password is wrong"},
	} {
		_, out, errs := command(t, nil, strings.Fields("admin "+run.args+" --config "+file)...)
		if said := out + errs; !strings.Contains(said, run.want) || run.want == outdated && strings.Contains(said, "--config") {
			t.Errorf("%+v:\n%s", run, said)
		}
	}
}

// version returns the version that rondo prints.
func version(t *testing.T) string {
	t.Helper()
	_, out, errs := command(t, nil, "version")
	words := strings.Fields(out)
	if len(words) < 2 {
		t.Fatalf("rondo version: %s%s", out, errs)
	}
	return words[1]
}
