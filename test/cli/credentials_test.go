//go:build blackbox

package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testcert"
)

// All nodes get new certificates from another authority. Only the node that has to make new links is started again.
func TestPeerCertificatesAreRenewed(t *testing.T) {
	t.Parallel()
	c, dirs := newCluster(t, 2, "--gossip-key", strings.Repeat("0a", 32)), make([]string, 2)
	ids := make([]string, 2)
	old, next := newAuthority(t), newAuthority(t)
	for i := range c.Nodes {
		code, id, errs := command(t, nil, append([]string{"admin", "node", "id"}, c.Nodes[i].Command[2:]...)...)
		if code != 0 {
			t.Fatal(errs)
		}
		ids[i] = strings.TrimSpace(id)
		dirs[i] = old.issue(t, ids[i])
		c.start(t, i, "--peer-tls", dirs[i])
	}
	for i := range c.Nodes {
		c.ready(t, i)
	}
	for i := range c.Nodes {
		renewed := next.issue(t, ids[i])
		for _, file := range []string{"node.crt", "node.key", "ca.crt"} {
			testcert.Replace(t, filepath.Join(renewed, file), filepath.Join(dirs[i], file))
		}
	}
	c.stop(t, 1)
	c.start(t, 1, "--peer-tls", dirs[1])
	c.ready(t, 1)
	eventually(t, func() error {
		if err := expect(say(t, c.Nodes[0].Forward, "AT ALL SET a b"), "+OK"); err != nil {
			return fmt.Errorf("%w\n%s", err, c.log(t, 0))
		}
		return nil
	})
}
