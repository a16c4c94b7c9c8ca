//go:build blackbox

package monitoring

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// secureRing is a cluster with TLS between its nodes, whose admin ports serve metrics only over TLS.
type secureRing struct {
	*harness.Ring
	ca string // the file of the authority's certificate
}

// startSecureRing starts a cluster, and sends a write and a read to each node, since the metrics of a command appear at its first use.
func startSecureRing(t *testing.T, size int) *secureRing {
	t.Helper()
	out := filepath.Join(t.TempDir(), "cluster")
	if text, err := exec.Command(os.Getenv("RONDO_BIN"), "cert", "create", "--out", out, "127.0.0.1").CombinedOutput(); err != nil {
		t.Fatalf("rondo cert create: %v\n%s", err, text)
	}
	files := filepath.Join(out, "nodes", "127.0.0.1") // all nodes have this host, so they can share its certificate
	r := &secureRing{ca: filepath.Join(out, "ca.crt"), Ring: harness.StartRing(t, size, harness.Options{Flags: []string{
		"--peer-tls", files, "--tls.cert", filepath.Join(files, "node.crt"), "--tls.key", filepath.Join(files, "node.key"),
		"--tier.location", t.TempDir(), "--tier.local-bytes", "1gb", // only a node with a tier has its metrics
		"--tls.admin-required=yes", "--operation-timeout", "10s", // a busy machine must not cause an alert
	}})}
	for _, n := range r.Nodes {
		c := harness.Dial(t, n.Forward)
		await(t, "a node serves", func() error {
			if reply := c.Do("SET", n.Forward, "v") + c.Do("GET", n.Forward); reply != "+OK\r\n$1\r\nv\r\n" {
				return errors.New(reply)
			}
			return nil
		})
	}
	return r
}

func (r *secureRing) backUp(t *testing.T) {
	t.Helper()
	if out, err := r.Nodes[0].Run("admin", "backup", "--cacert", r.ca); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// metrics returns /metrics of the first node.
func (r *secureRing) metrics(t *testing.T) string {
	t.Helper()
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(read(t, r.ca)))
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}}
	reply, err := client.Get("https://" + r.Nodes[0].Admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	page, err := io.ReadAll(reply.Body)
	if err := errors.Join(err, reply.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// startLoad has one client at each node write and read new keys. No command may fail.
func startLoad(t *testing.T, nodes []*harness.Node) (stop func()) {
	l := stress.New(t, &harness.Ring{Nodes: nodes})
	l.Strict = true
	for i := range nodes {
		l.Go(stress.Spec{Home: i, Pace: 10 * time.Millisecond}, func(w *stress.Worker) {
			key := fmt.Sprint(w.Rand.Uint64())
			w.Do("SET", key, "value")
			w.Do("GET", key)
		})
	}
	return l.Stop
}
