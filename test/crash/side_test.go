//go:build blackbox

package crash

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/harness"
)

// A standalone node has no other copy, and rebuilds damaged counts and expiry entries from its data.
func TestDamagedSideTables(t *testing.T) {
	if testing.Short() {
		t.Skip("long: run make crash")
	}
	for name, space := range map[string]byte{"counts": object.SpaceCounts, "expiry": object.SpaceExpiry} {
		t.Run(name, func(t *testing.T) {
			node := harness.StartRondo(t, harness.Options{})
			set := func(i int) []string {
				return []string{"SET", fmt.Sprint("row:", i), "v", "EX", fmt.Sprint(10 + i%2*3600)}
			}
			if err := allRows(node, set, func(int) string { return "+OK" }); err != nil {
				t.Fatal(err)
			}
			node.Stop()
			node.Start() // which writes the tables
			node.Stop()
			flipSpace(t, filepath.Join(node.Dir, "rows"), space)
			node.Start()
			c, want := harness.Dial(t, node.Forward), fmt.Sprint(":", scrubKeys/2)
			healed := func() bool {
				log, _ := os.ReadFile(node.Log)
				return bytes.Contains(log, []byte("rebuilt from the data")) && strings.TrimSpace(c.Do("DBSIZE")) == want
			}
			for end := time.Now().Add(scrubWithin); !healed(); <-time.After(50 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("DBSIZE is %q, want %s:\n%s", c.Do("DBSIZE"), want, node.LogTail())
				}
			}
			c.Do("SET", "row:1", "makes the removals durable")
			node.Kill()
			node.Start()
			size := strings.TrimSpace(harness.Dial(t, node.Forward).Do("DBSIZE"))
			_, err := node.Run("admin", "scrub", "--watch")
			if err != nil || size != want || metric(t, node, "rondo_scrub_found_total") > 0 {
				t.Errorf("after a restart DBSIZE is %s, and a scrub gives %v:\n%s", size, err, node.LogTail())
			}
		})
	}
}

// flipSpace changes a byte in each table of a key space. The node is stopped.
func flipSpace(t *testing.T, dir string, space byte) {
	db, err := pebble.Open(dir, &pebble.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	levels, err := db.SSTables(pebble.WithKeyRangeFilter([]byte{space}, []byte{space + 1}))
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range slices.Concat(levels...) {
		name := filepath.Join(dir, fmt.Sprint(table.BackingSSTNum, ".sst"))
		b, err := os.ReadFile(name)
		if err == nil {
			b[len(b)/3] ^= 0x40
			err = os.WriteFile(name, b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
