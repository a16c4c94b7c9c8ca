//go:build blackbox

package crash

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// TestDamagedLogs changes bytes in the stored tails of a node. Afterwards the node is needed for every majority.
func TestDamagedLogs(t *testing.T) {
	for _, running := range []bool{false, true} {
		t.Run(fmt.Sprint("found while running: ", running), func(t *testing.T) {
			ring := harness.StartRing(t, 3, harness.Options{Env: []string{"RONDO_LOGS=1"}, Flags: []string{
				"--memory.limit", "64mb", "--scrub.interval", "off", "--scrub.rate", "off", "--operation-timeout", "20s",
			}})
			node, other := ring.Nodes[2], ring.Nodes[1]
			other.Kill() // so the tails stay
			fillTails(t, ring.Nodes[0])
			if running {
				damageRegisters(t, node)
				_, _ = node.Run("admin", "scrub") // it may report the damage
				node.AwaitLog("damaged registers were replaced")
			} else {
				node.Kill()
				damageRegisters(t, node)
				node.Start()
				node.AwaitLog("a log is damaged")
			}
			other.Start()
			checkHealed(t, ring, node)
		})
	}
}

// fillTails overwrites a few keys, so that the tables have little else than entries.
func fillTails(t *testing.T, node *harness.Node) {
	c, value := harness.Dial(t, node.Forward), make([]byte, 20_000)
	random := rand.NewChaCha8([32]byte{})
	for i := range 1000 {
		_, _ = random.Read(value) // it cannot fail
		c.Do("SET", fmt.Sprint("filler", i%20), string(value))
	}
}
