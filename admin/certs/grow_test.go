package certs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/conf"
)

func grow(t *testing.T, settings string) (Options, []Node, error) {
	t.Helper()
	o, from := Options{Dir: t.TempDir(), Days: 1, Now: time.Now()}, filepath.Join(t.TempDir(), "old.yml")
	nodes, err := ParseNodes([]string{"10.0.0.1", "10.0.0.2"})
	if err == nil {
		err = os.WriteFile(from, []byte(settings), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = Grow(o, from, nodes)
	return o, nodes, err
}

func TestGrowKeepsTheSettings(t *testing.T) {
	o, nodes, err := grow(t, `{listen: "0.0.0.0:6379", forward: "10.0.0.1:7000", admin: "127.0.0.1:9000", dir: /data, name: db1, requirepass: old, insecure: yes}`)
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range nodes {
		c, err := conf.Load(nil, filepath.Join(o.NodeDir(n), "rondo.yml"), nil)
		if err != nil || c.RequirePass != "old" || c.Admin != "127.0.0.1:9000" || c.TLSRequired || c.Insecure || c.Join != "10.0.0.1:17379,10.0.0.2:17379" {
			t.Errorf("node %d: %v, %+v", i, err, c.Config)
		}
		for _, kept := range []bool{c.Dir == "/data", c.Name == "db1", c.Listen == "0.0.0.0:6379", c.Forward == "10.0.0.1:7000"} {
			if kept != (i == 0) {
				t.Errorf("node %d: %+v", i, c.Config)
			}
		}
	}
}

func TestGrowRefuses(t *testing.T) {
	for settings, want := range map[string]string{
		"":                      "other machines cannot reach",
		"listen: 10.0.0.2:6379": "Name the standalone node first",
		"listen: 0.0.0.0:7001":  "Name the standalone node first",
		"join: 127.0.0.1:17380": "rondo cert add",
		"tls: {cert: /etc/rondo/node.crt, key: /etc/rondo/k}": "could overwrite",
	} {
		o, _, err := grow(t, settings)
		if left, _ := os.ReadDir(o.Dir); err == nil || !strings.Contains(err.Error(), want) || len(left) > 0 {
			t.Errorf("%q: %v, and the files %v", settings, err, left)
		}
	}
}
