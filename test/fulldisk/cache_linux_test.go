//go:build blackbox

package fulldisk

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// TestCacheEvictsForTheDisk writes twice the size of the disks to a cache whose maxmemory is far larger.
func TestCacheEvictsForTheDisk(t *testing.T) {
	const diskMB, batch = 200, 64
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			if nodes > 1 && testing.Short() {
				t.Skip("make full-disks runs it")
			}
			c := start(t, nodes, diskMB)
			if got := c.do("CONFIG SET maxmemory 1tb maxmemory-policy allkeys-lru"); got != "+OK" {
				t.Fatal(got)
			}
			random, value := rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
			written := 0
			for written*valueBytes>>20 < 2*diskMB {
				var commands [][]string
				for range batch {
					_, _ = random.Read(value) // it never fails
					commands, written = append(commands, []string{"SET", key(written), string(value)}), written+1
				}
				for _, reply := range c.pipeline(commands...) {
					if reply != "+OK" {
						t.Fatalf("%s after %d MiB; free MiB: %v", reply, written*valueBytes>>20, c.freeMB())
					}
				}
			}
			keys, err := strconv.Atoi(strings.TrimPrefix(c.do("DBSIZE"), ":"))
			t.Logf("%d MiB are kept; free MiB: %v", keys*valueBytes>>20, c.freeMB())
			if err != nil || keys*valueBytes>>20 < diskMB/5 {
				t.Errorf("only %d keys are left: %v", keys, err)
			}
			if got := c.do("EXISTS " + key(written-1) + " " + key(written-batch)); got != ":2" {
				t.Errorf("of two new keys, %s are left", got)
			}
		})
	}
}
