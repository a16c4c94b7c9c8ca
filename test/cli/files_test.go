//go:build blackbox

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestStatusNamesBadFilesAndKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("the full form runs it")
	}
	t.Parallel()
	file := filepath.Join(t.TempDir(), "rondo.yml")
	write := func(text string) { harness.Must(t, os.WriteFile(file, []byte(text), 0o600)) }
	write("")
	nodes := harness.StartRing(t, 3, harness.Options{FlagsOf: func(number int) []string {
		if number == 3 {
			return []string{"--config", file}
		}
		return nil
	}}).Nodes
	await := func(at *harness.Node, healthy bool, text string) {
		t.Helper()
		harness.Eventually(t, harness.Patience, text, func() error {
			out, err := at.Run("status", "--check")
			if (err == nil) != healthy || !strings.Contains(string(out), text) {
				return fmt.Errorf("the status is %s", out)
			}
			return nil
		})
	}
	write("requirepas: secret")
	await(nodes[0], false, "could not start again")
	write("")
	await(nodes[0], true, "All 3 nodes are up")
	write("cluster.name: other")
	await(nodes[0], false, "could not start again")
	write("gossip-key: " + strings.Repeat("ab", 32))
	await(nodes[0], true, "All 3 nodes are up")
	nodes[2].Stop()
	nodes[2].Launch()
	await(nodes[2], false, "REFUSED(gossip-key)")
}
