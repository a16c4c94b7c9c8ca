//go:build blackbox

package crash

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const (
	// scrubKeys rows of a KB are more than a node of so little memory keeps out of tables.
	scrubKeys = 7000
	// scrubWithin bounds the search for damage and the copy of a few rows.
	scrubWithin = time.Minute
)

func scrubValue(i int) string { return strings.Repeat(fmt.Sprintf("%04d-", i), 200) }

// TestScrub flips a byte in a table of one of three running nodes. A scrub finds it, though all rows are in memory, and the rows are replaced. Clients
// of that node get right answers all the time, and in the end it has every row by itself.
func TestScrub(t *testing.T) {
	// In a strict pipeline, the writes would leave entries in the registers, and the damage could miss all rows of keys.
	flags := []string{"--memory.limit", "64mb", "--scrub.interval", "off", "--scrub.rate", "off", "--pipeline-order", "normal"}
	ring := harness.StartRing(t, 3, harness.Options{Flags: flags})
	node := ring.Nodes[2]
	err := allRows(node, func(i int) []string { return []string{"SET", fmt.Sprint("row:", i), scrubValue(i)} }, func(int) string { return "+OK" })
	if err != nil {
		t.Fatal(err)
	}

	stop := make(chan struct{})
	var reading sync.WaitGroup
	for _, level := range []string{"ONE", "QUORUM"} {
		reading.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					t.Logf("all rows were read %d times at %s", n, level)
					return
				default:
				}
				if err := readAll(node, level); err != nil {
					t.Errorf("at %s: %v", level, err)
					return
				}
			}
		})
	}
	found := 0.0
	for found == 0 {
		flipTable(t, node.Dir)
		if _, err := node.Run("admin", "scrub", "--watch"); err != nil {
			t.Fatal(err)
		}
		found = metric(t, node, "rondo_scrub_found_total") // 0: a compaction had read the table before
	}
	for end := time.Now().Add(scrubWithin); metric(t, node, "rondo_scrub_damaged")+metric(t, node, "rondo_scrub_partitions_fetched") > 0; <-time.After(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("still damaged:\n%s", node.LogTail())
		}
	}
	close(stop)
	reading.Wait()
	if metric(t, node, "rondo_scrub_replaced_total") == 0 {
		t.Error("nothing was replaced")
	}
	for _, other := range ring.Nodes[:2] {
		other.Kill()
	}
	if err := readAll(node, "ONE"); err != nil {
		t.Errorf("alone: %v", err)
	}
}

// allRows sends a node a command for each row, and looks for a text in its reply.
func allRows(node *harness.Node, command func(i int) []string, want func(i int) string) error {
	c, err := harness.Connect(node.Forward)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // nothing is left to lose
	const together = 500
	for first := 0; first < scrubKeys; first += together {
		var batch []byte
		for i := range together {
			batch = harness.AppendCommand(batch, command(first+i)...)
		}
		if err := c.Send(batch); err != nil {
			return err
		}
		for i := range together {
			if got, err := c.Receive(); err != nil || !strings.Contains(string(got), want(first+i)+"\r\n") {
				return fmt.Errorf("%.100q: %.100q, %w", command(first+i), got, err)
			}
		}
	}
	return nil
}

func readAll(node *harness.Node, level string) error {
	return allRows(node, func(i int) []string { return []string{"AT", level, "GET", fmt.Sprint("row:", i)} }, scrubValue)
}

// flipTable changes a byte in the middle of the largest table of a running node, once there is one.
func flipTable(t *testing.T, dir string) {
	for end := time.Now().Add(scrubWithin); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		var largest string
		var size int64
		tables, err := filepath.Glob(filepath.Join(dir, "rows", "*.sst"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range tables {
			if info, err := os.Stat(name); err == nil && info.Size() > size {
				largest, size = name, info.Size()
			}
		}
		f, err := os.OpenFile(largest, os.O_RDWR, 0)
		if err != nil {
			continue // there is none, or it has just gone
		}
		b := make([]byte, 1)
		_, err = f.ReadAt(b, size/2)
		if b[0] ^= 0x40; err == nil {
			_, err = f.WriteAt(b, size/2)
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		t.Logf("flipped byte %d of %d of %s", size/2, size, filepath.Base(largest))
		return
	}
	t.Fatal("the node has no table")
}

func metric(t *testing.T, node *harness.Node, name string) float64 {
	t.Helper()
	v, err := node.Metric(name, "")
	if err != nil {
		t.Fatal(err)
	}
	return v
}
