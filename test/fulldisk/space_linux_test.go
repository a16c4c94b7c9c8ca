//go:build blackbox

package fulldisk

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const (
	valueBytes  = 16 << 10
	collections = 24
)

// way is a kind of data, and a way to delete a share of it.
type way struct {
	name    string
	write   func(i int) []string // the value is appended
	deletes func(written int) [][]string
	share   float64
	down    bool // one node is down during the deletes
}

func key(i int) string { return fmt.Sprint("k", i) }

// every returns a command for every step-th of n keys.
func every(step, n int, name string, args ...string) (commands [][]string) {
	for i := 0; i < n; i += step {
		commands = append(commands, append([]string{name, key(i)}, args...))
	}
	return commands
}

func ways() []way {
	set := func(i int) []string { return []string{"SET", key(i)} }
	hset := func(i int) []string { return []string{"HSET", key(i % collections), key(i)} }
	push := func(i int) []string { return []string{"RPUSH", key(i % collections)} }
	add := func(i int) []string { return []string{"XADD", key(i % collections), "*", "f"} }
	return []way{
		{"flush", set, func(int) [][]string { return [][]string{{"FLUSHALL"}} }, 1, true},
		{"strings", set, func(n int) [][]string { return every(3, n, "DEL") }, 1.0 / 3, false},
		{"expiry", set, func(n int) [][]string { return every(2, n, "PEXPIRE", "1") }, 0.5, false},
		{"hashes", hset, func(int) [][]string { return every(2, collections, "UNLINK") }, 0.5, true},
		{"lists", push, func(int) [][]string { return every(1, collections, "LTRIM", "0", "0") }, 1, false},
		{"streams", add, func(int) [][]string { return every(1, collections, "XTRIM", "MAXLEN", "1") }, 1, false},
	}
}

// TestSpaceReturns fills the disks with data, deletes some data, and writes again.
func TestSpaceReturns(t *testing.T) {
	if testing.Short() {
		t.Skip("make full-disks runs it")
	}
	diskMB := harness.Number(t, "DISK_MB", 300, 0)
	for _, w := range ways() {
		t.Run(w.name, func(t *testing.T) { w.run(start(t, 3, diskMB)) })
	}
	// On this disk, one compaction is larger than the smallest reserve.
	t.Run("standalone", func(t *testing.T) { ways()[1].run(start(t, 1, 5*diskMB)) })
}

func (w way) run(c *cluster) {
	written := w.fill(c, 0)
	before, deleted := slices.Min(c.freeMB()), int(w.share*float64(written*valueBytes>>20))
	if w.down {
		c.kill()
	}
	began := time.Now()
	for some := range slices.Chunk(w.deletes(written), 32) {
		for _, reply := range c.pipeline(some...) {
			if reply[0] == '-' {
				c.Fatalf("%s: %s; free MiB: %v", some[0][0], reply, c.freeMB())
			}
		}
	}
	c.Logf("the deletes took %v", time.Since(began).Round(time.Millisecond))
	resumed := c.await("a write succeeds", func() bool { return c.do("SET probe v") == "+OK" })
	freed := func() bool { return c.full() == 0 && slices.Min(c.freeMB()) >= before+deleted/2 }
	c.await("half of the space is back", freed)
	if w.down {
		c.nodes[2].Start()
		c.await("the node that was down has its space back", freed)
	}
	again := (w.fill(c, written) - written) * valueBytes >> 20
	c.Logf("full at %d MiB of data; deleted %d MiB; writes resumed after %v; wrote %d MiB more", written*valueBytes>>20, deleted, resumed, again)
	if again < deleted*2/3 {
		c.Errorf("only %d of the %d MiB could be written again", again, deleted)
	}
}

// fill writes values that cannot be compressed, until writes are refused for good. It returns the number of the next value.
// The first refusals pass, because the store then removes its logs.
func (w way) fill(c *cluster, next int) int {
	random, value := rand.NewChaCha8([32]byte{byte(next)}), make([]byte, valueBytes)
	for refusals := 0; refusals < 50; {
		_, _ = random.Read(value) // it never fails
		switch reply := c.pipeline(append(w.write(next), string(value)))[0]; {
		case reply[0] != '-':
			next, refusals = next+1, 0
		case strings.HasPrefix(reply, "-MISCONF"), strings.HasPrefix(reply, "-TIMEOUT"): // the primary may not have the news yet
			refusals++
			<-time.After(100 * time.Millisecond)
		default:
			c.Fatal(reply)
		}
	}
	return next
}
