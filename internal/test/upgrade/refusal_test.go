//go:build blackbox

package upgrade

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

const advice = "upgrade every node to commit 010f5807 first"

// An operator who skips a release is stopped at the first node, and loses nothing by following the message.
func TestSkippedRelease(t *testing.T) {
	c := startOldCluster(t)
	first := c.Nodes[0]
	first.Stop()
	first.SetBinary("")
	err := first.TryStart()
	if err == nil {
		t.Fatal("the node serves beside members that are too old")
	}
	awaitLog(t, first, advice)
	awaitLog(t, first, "start commit 010f5807 on it now")
	c.verifyAndWrite(c.Nodes[1])
	for _, binary := range []string{lastRelease().binary(t), ""} {
		for _, n := range c.Nodes {
			if n.Running() {
				n.Stop()
			}
			n.SetBinary(binary)
			n.Start()
			c.awaitWhole()
			c.verifyAndWrite(n)
		}
	}
}

// A cluster that is stopped as a whole can skip a release. A node that was forgotten does not keep the others from restarting.
func TestStoppedClusterSkipsRelease(t *testing.T) {
	c := startOldCluster(t)
	for _, n := range c.Nodes {
		n.Stop()
	}
	first, forgotten := c.Nodes[0], c.Nodes[2]
	first.Upgrade()
	c.Nodes[1].Upgrade()
	forgotten.Start()
	awaitLog(t, first, advice)
	first.Stop()
	first.Start()
	c.verifyAndWrite(first)
	forgotten.Stop()
	forgotten.Upgrade()
	c.awaitWhole()
	for _, n := range c.Nodes {
		c.verifyAndWrite(n)
	}
}

func TestJoinOfTooOldCluster(t *testing.T) {
	c := startOldCluster(t)
	n := c.Join(t, "new", harness.Options{})
	awaitLog(t, n, "cannot join")
	awaitLog(t, n, advice)
	<-n.Exited()
	c.verifyAndWrite(c.Nodes[0])
}

// oldCluster is a cluster of refusedRelease with keys of all its types, and a function library.
type oldCluster struct {
	*harness.Ring
	t       *testing.T
	ledgers []*ledger
}

func startOldCluster(t *testing.T) *oldCluster {
	skipIfShort(t)
	o := harness.Options{Binary: refusedRelease().binary(t), Flags: []string{"--operation-timeout", "10s"}}
	c := &oldCluster{Ring: harness.StartRing(t, 3, o), t: t}
	client := connect(t, c.Nodes[0], 0)
	must(t, client.FunctionLoad(t.Context(), "#!lua name=old\nredis.register_function('answer', function() return 42 end)").Err())
	for _, k := range kinds() {
		if k.format <= refusedRelease().format {
			l := newLedger(k, "small")
			must(t, l.fill(t.Context(), client, 10))
			c.ledgers = append(c.ledgers, l)
		}
	}
	return c
}

func (c *oldCluster) awaitWhole() {
	for _, n := range c.Nodes {
		c.AwaitWhole(c.t, n)
	}
}

// verifyAndWrite checks the keys and the library through node n, and adds items.
func (c *oldCluster) verifyAndWrite(n *harness.Node) {
	c.t.Helper()
	ctx, client := c.t.Context(), connect(c.t, n, 0)
	for _, l := range c.ledgers {
		must(c.t, errors.Join(l.verifyAll(ctx, client), l.fill(ctx, client, 10)))
	}
	got, err := client.FCall(ctx, "answer", nil).Int()
	if err != nil || got != 42 {
		c.t.Errorf("FCALL of the old library: %d, %v", got, err)
	}
}

func awaitLog(t *testing.T, n *harness.Node, text string) {
	t.Helper()
	eventually(t, text, func() error {
		log, err := os.ReadFile(n.Log)
		if err == nil && !strings.Contains(string(log), text) {
			return errors.New("the log lacks this text")
		}
		return err
	})
}
