//go:build blackbox

package crash

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// counters is how many keys it takes to use most registers.
const counters = 1500

// TestDamagedRegisters changes bytes among the registers in a table. Afterwards the node is needed for every majority.
func TestDamagedRegisters(t *testing.T) {
	t.Run("fetched", func(t *testing.T) {
		ring := ringWithRegisters(t)
		node, other := ring.Nodes[2], ring.Nodes[1]
		node.Kill()
		other.Kill()
		damageRegisters(t, node)
		node.Start()
		node.AwaitLog("damaged registers wait")
		node.Kill()
		node.Start()
		other.Start()
		checkHealed(t, ring, node)
	})
	if testing.Short() {
		testenv.SkipPart(t, "further damage", "runs only without -short")
		return
	}
	t.Run("from memory", func(t *testing.T) {
		ring := ringWithRegisters(t)
		for _, node := range ring.Nodes {
			damageRegisters(t, node)
		}
		_, _ = ring.Nodes[2].Run("admin", "scrub") // it may report the damage
		ring.Nodes[1].AwaitLog("damaged registers were replaced")
		checkHealed(t, ring, ring.Nodes[2])
	})
	t.Run("two owners", func(t *testing.T) {
		ring := ringWithRegisters(t)
		for _, node := range ring.Nodes[1:] {
			node.Kill()
			damageRegisters(t, node)
		}
		for _, node := range ring.Nodes[1:] {
			node.Start()
		}
		ring.Nodes[1].AwaitLog("--accept-data-loss")
		ring.Nodes[1].Kill()
		ring.Nodes[1].StartWith("--accept-data-loss")
		checkHealed(t, ring, ring.Nodes[2])
	})
}

// ringWithRegisters returns a ring whose registers are in tables, and will not be written again.
func ringWithRegisters(t *testing.T) *harness.Ring {
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{
		"--memory.limit", "64mb", "--scrub.interval", "off", "--scrub.rate", "off", "--repair.interval", "off", "--operation-timeout", "20s",
	}})
	onCounters(t, ring.Nodes[0], "GET", "$-1") // that takes ballots, and leaves no entry to drop later
	c := harness.Dial(t, ring.Nodes[0].Forward)
	for i := range 400 {
		c.Do("AT", "ALL", "SET", fmt.Sprint("filler", i), strings.Repeat("x", 20_000))
	}
	return ring
}

func checkHealed(t *testing.T, ring *harness.Ring, node *harness.Node) {
	node.AwaitLog("damaged registers were replaced")
	node.Kill()
	node.Start()
	ring.AwaitWhole(t, node)
	ring.AwaitWhole(t, ring.Nodes[1])
	if out, err := node.Run("admin", "scrub", "--watch"); err != nil || metric(t, node, "rondo_scrub_found_total") > 0 {
		t.Fatalf("still damaged: %v\n%s\n%s", err, out, node.LogTail())
	}
	ring.Nodes[0].Stop()
	onCounters(t, node, "INCR", ":1")
}

func onCounters(t *testing.T, node *harness.Node, command, want string) {
	c := harness.Dial(t, node.Forward)
	var batch []byte
	for i := range counters {
		batch = harness.AppendCommand(batch, "AT", "LINEAR", command, fmt.Sprint("counter", i))
	}
	if err := c.Send(batch); err != nil {
		t.Fatal(err)
	}
	for i := range counters {
		if got, err := c.Receive(); err != nil || string(got) != want+"\r\n" {
			t.Fatalf("%s of counter %d: %q, %v", command, i, got, err)
		}
	}
}

// middleOfRegisters returns the position of an inner block of a table that mostly has registers; 0 for any other table.
func middleOfRegisters(t *testing.T, name string) int64 {
	content, _ := os.ReadFile(name)
	table, err := sstable.NewMemReader(content, pebble.DefaultOptions().MakeReaderOptions())
	if err != nil {
		return 0 // it is being written, or a compaction has removed it
	}
	defer table.Close()
	size, err := table.EstimateDiskUsage([]byte("mt"), []byte("mu"), sstable.NoReadEnv)
	if err != nil {
		t.Fatal(err)
	}
	layout, err := table.Layout()
	if err != nil {
		t.Fatal(err)
	}
	if len(layout.Data) < 8 || int(size) < len(content)/3 {
		return 0
	}
	return int64(layout.Data[len(layout.Data)*2/3].Offset)
}

// damageRegisters changes a block of the latest table that has many registers.
func damageRegisters(t *testing.T, node *harness.Node) {
	tables, _ := filepath.Glob(filepath.Join(node.Dir, "rows", "*.sst"))
	for _, name := range slices.Backward(tables) {
		at := middleOfRegisters(t, name)
		if at == 0 {
			continue
		}
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteAt([]byte("damage"), at); err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatal("no table has registers")
}
