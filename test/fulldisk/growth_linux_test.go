//go:build blackbox

package fulldisk

import (
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// From six nodes on, a join would also copy between old nodes.
const limitedSize = 6

func (c *cluster) join() *harness.Node {
	n := c.ring.Join(c.T, "new", c.ring.Options)
	c.nodes = append(slices.Clip(c.nodes), n)
	return n
}

func TestGrowthCuresFullDisks(t *testing.T) {
	if testing.Short() {
		t.Skip("make full-disks runs it")
	}
	c := start(t, limitedSize, 200)
	written := ways()[0].fill(c, 0)
	t.Logf("%d nodes are full; free MiB: %v", c.full(), c.freeMB())
	began := time.Now()
	c.ring.Admitted(c.join())
	joined := time.Since(began).Round(time.Second)
	freed := c.await("no disk is full", func() bool { return c.full() == 0 })
	t.Logf("the join took %v, and the space returned %v later; free MiB: %v", joined, freed, c.freeMB())
	c.await("a write succeeds", func() bool { return c.do("SET probe v") == "+OK" })
	for i := 0; i < written; i += 50 {
		c.want("EXISTS "+key(i), ":1")
	}
}

func TestGrowthOutlastsReceiversThatFill(t *testing.T) {
	c := start(t, limitedSize, 200)
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, valueBytes/2)
	for i := range 1000 {
		_, _ = random.Read(value) // it never fails
		c.want("SET "+key(i)+" "+hex.EncodeToString(value), "+OK")
	}
	c.want("CONFIG SET transfer.rate 64kb", "+OK")
	old := *c
	n := c.join()
	c.ring.AwaitStatus(c.nodes[0], "the copy has begun", func(p *adminapi.Ring) bool { return p.Stage == "copying" })
	old.setReserve("190mb", limitedSize)
	c.want("CONFIG SET transfer.rate off", "+OK")
	c.ring.Admitted(n)
	t.Logf("the join ended in epoch %d; without an abort it ends in epoch 5", c.ring.AwaitStatus(n, "an answer", func(*adminapi.Ring) bool { return true }).Epoch)
	for i := range 1000 {
		c.want("EXISTS "+key(i), ":1")
	}
}
