package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func TestUpgradeCheck(t *testing.T) {
	cluster := func(version, other string) string {
		return fmt.Sprintf(`"self":"a","members":[{"id":"a","version":%q},{"id":"b","version":"0.9.0"%s}]`, version, other)
	}
	old, current := cluster("0.9.0+git20270101.1a2b", ""), cluster("0.10.0", "")
	const (
		held     = `,"unfinished_upgrade":{"manual":true}`
		manual   = "--upgrade.finish manual"
		accept   = " --upgrade.accept 0.10"
		together = "restart all nodes together"
		refusal  = "set upgrade.accept: 0.10"
	)
	for _, c := range []struct {
		ring, flags string
		code        int
		want        string
	}{
		{old, "", 0, together},
		{old, manual, 1, refusal},
		{old, manual + accept, 0, together},
		{old + held, "", 1, refusal},
		{old + held, accept, 0, together},
		{old + `,"unfinished_upgrade":{"manual":false}`, "", 0, together},
		{old, "--maxclients many", 1, "setting maxclients"},
		{old, "--log.file /missing/directory/log", 1, "log.file"},
		{old, "--tls.cert missing.crt --tls.key missing.key", 1, "missing.crt"},
		{old, "--listen 0.0.0.0:6379", 1, "gossip-key"},
		{cluster("", ""), "", 0, together},
		{cluster("0.10.0", `,"mismatch":"release"`), "", 0, together},
		{current + held, manual, 0, "one node at a time"},
		{cluster("1.2.0", ""), manual, 0, "one node at a time"},
		{`"self":"a","local":{"version":"0.9.0"}`, "", 0, "Restart the node."},
		{`"self":"a","local":{"version":"0.9.0"}`, manual, 1, refusal},
		{`"self":"a","local":{"version":"0.10.0"}`, manual, 0, "\nRestart the node."},
		{old, "--plain-transactions=no", 0, "is gone"},
		{"", "--stopped", 0, "the start needs upgrade.accept too"},
		{"", "", 1, "give --stopped"},
		{"", "--stopped", 0, "Start all nodes"},
		{"", "--stopped " + manual, 1, refusal},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.ring == "" {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			fmt.Fprint(w, "{"+c.ring+"}")
		}))
		dir := filepath.Join(t.TempDir(), "data")
		code, out, errs := command(t, nil, strings.Fields("upgrade check --dir "+dir+" --addr "+node.URL+" "+c.flags)...)
		node.Close()
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s with %s: exit status %d, want %d and %q:\n%s%s", c.ring, c.flags, code, c.code, c.want, out, errs)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: the check has created the data directory", c.flags)
		}
	}
}

// Without the package's file, the check would pass for the default settings.
func TestUpgradeCheckReadsThePackagesFile(t *testing.T) {
	var out strings.Builder
	p := cli.Process{Out: &out, Err: &out, NodeFile: filepath.Join(t.TempDir(), "rondo.yml")}
	if err := os.WriteFile(p.NodeFile, []byte("upgrade.finish: manual\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code := run(t.Context(), []string{"upgrade", "check", "--stopped"}, p); code != 1 || !strings.Contains(out.String(), "upgrade.accept") {
		t.Errorf("exit status %d: %s", code, &out)
	}
}
