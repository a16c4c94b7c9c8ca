//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

// setKeys writes n keys. A ttl of 0 is none.
func setKeys(t *testing.T, c *redis.Client, prefix string, n int, ttl time.Duration) {
	t.Helper()
	p := c.Pipeline()
	for i := range n {
		p.Set(t.Context(), fmt.Sprint(prefix, i), "v", ttl)
		if p.Len() == 500 || i == n-1 {
			_, err := p.Exec(t.Context())
			harness.Must(t, err)
		}
	}
}

// scanReports returns the percentages that all scans of a node have logged.
func scanReports(t *testing.T, n *harness.Node) (percents []int) {
	log, err := os.ReadFile(n.Log)
	harness.Must(t, err)
	for _, m := range regexp.MustCompile(`building the counts.*percent\W+(\d+)`).FindAllSubmatch(log, -1) {
		percent, _ := strconv.Atoi(string(m[1]))
		percents = append(percents, percent)
	}
	return percents
}

// awaitKeys waits for the counts of a node's own keys.
func awaitKeys(t *testing.T, n *harness.Node, keys, expiring int) {
	t.Helper()
	c, want := connect(t, n, 0), fmt.Sprintf("db0:keys=%d,expires=%d,", keys, expiring)
	harness.Eventually(t, harness.Patience, want, func() error {
		if info := c.Info(t.Context(), "keyspace"); !strings.Contains(info.Val(), want) {
			return fmt.Errorf("got %s", info)
		}
		return nil
	})
}

// A node counts its keys by the same scan after a restore as after an upgrade from a store format before 10.
func TestMigrationSurvivesKills(t *testing.T) {
	skipIfShort(t)
	const lasting = 400_000
	node := harness.StartRondo(t, harness.Options{})
	c := connect(t, node, 0)
	setKeys(t, c, "lasting", lasting, 24*time.Hour)
	harness.Must(t, c.HSet(t.Context(), "hash", "field", "v").Err())
	setKeys(t, c, "brief", 1000, 3*time.Second)
	harness.Must(t, c.HExpire(t.Context(), "hash", 3*time.Second, "field").Err())
	_, err := node.Run("admin", "backup", "monday")
	harness.Must(t, err)
	node.Kill()
	backup := filepath.Join(node.Dir, "backups", "monday")
	node.Dir = filepath.Join(t.TempDir(), "restored")
	out, err := exec.CommandContext(t.Context(), node.Binary(), "restore", backup, "--dir", node.Dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	added := 0
	for range 4 {
		node.Start()
		setKeys(t, connect(t, node, 0), fmt.Sprint("added", added, ":"), 5000, 0)
		added += 5000
		node.Kill()
	}
	node.Start()
	awaitKeys(t, node, lasting+added, lasting)
	harness.Eventually(t, harness.Patience, "the scan ends", func() error { return connect(t, node, 0).DBSize(t.Context()).Err() })
	percents := scanReports(t, node)
	t.Logf("the scans began at %v percent", percents)
	if len(percents) < 2 || percents[len(percents)-1] == 0 {
		t.Error("no scan has resumed")
	}
	setKeys(t, connect(t, node, 0), "last", 1, 0)
	node.Kill()
	node.Start()
	size, err := connect(t, node, 0).DBSize(t.Context()).Result()
	if later := scanReports(t, node); err != nil || int(size) != lasting+added+1 || len(later) > len(percents) {
		t.Errorf("right after another kill: %d keys, %v, scans %v", size, err, later)
	}
}
