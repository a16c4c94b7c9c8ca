package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func answering(t *testing.T, status int, body string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestFlagsAndVariablesWinOverTheNodeFile(t *testing.T) {
	named, repository, other := answering(t, http.StatusOK, `{"self": "named"}`), t.TempDir()+"/own", t.TempDir()+"/other"
	file := fileOf(t, "rondo.yml", "admin: "+answering(t, http.StatusOK, `{"self": "own"}`)+"\nbackup.to: "+repository+"\ntier.local-bytes: 1gb\ntier.location: "+t.TempDir()+"\n")
	for _, c := range []struct{ env, args, want string }{
		{"", "admin node list --addr " + named, "seen by named"},
		{"RONDO_ADDR=" + named, "admin node list", "seen by named"},
		{"", "backup list", repository},
		{"", "backup list " + other, other},
		{"RONDO_BACKUP_TO=" + other, "backup list", other},
		{"", "backup list --config " + fileOf(t, "rondo.yml", "name: a"), "name the repository"},
		{"", "backup restore-keys latest --all --config " + fileOf(t, "rondo.yml", "listen: "+named), "connect to the target: redis://" + named},
		{"", "backup restore-keys latest --all --config=", "with --to"},
		{"RONDO_ADDR=staging", "backup restore-keys latest --all --config " + file, "with --to"},
		{"", "backup restore-keys latest --all --replace", "Select the keys with --prefix or --db"},
		{"", "backup restore-keys latest --all --to=", "with --to"},
		{"", "backup restore-keys latest --all --from " + other, "with --to"},
		{"", "backup restore-keys ./monday --all", "with --to"},
		{"RONDO_ADDR=staging", "backup restore-keys latest --all", "with --to"},
		{"RONDO_ADDR=staging", "backup prune --keep 1", "name the repository"},
		{"", "backup list --backup.endpoint http://" + named, "name the repository"},
		{"AWS_ENDPOINT_URL=http://" + named, "backup list", "name the repository"},
		{"", "backup list --config=", "name the repository"},
		{"", "tier erase --store a", "the location has no store"},
		{"", "tier erase --store a --config=", "name the location"},
		{"RONDO_TIER_LOCATION=", "tier erase --store a", "name the location"},
		{"RONDO_BACKUP_TO=", "backup list", "name the repository"},
	} {
		var out bytes.Buffer
		run(t.Context(), strings.Fields(c.args), cli.Process{Env: strings.Fields(c.env), Out: &out, Err: &out, NodeFile: file})
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("%s %s: %s; want %q", c.env, c.args, &out, c.want)
		}
	}
}

func TestAnEmptyValueNamesAnotherNode(t *testing.T) {
	cmd := &cobra.Command{}
	cmd.Flags().String("addr", "", "")
	for env, want := range map[string]bool{"RONDO_ADDR=": true, "RONDO_CONFIG=staging.yml": true, "RONDO_ADDRESS=a": false} {
		if got := (cli.Process{Env: []string{env}}).GivesAny(cmd, "addr", "config"); got != want {
			t.Errorf("%s counts: %t", env, got)
		}
	}
}

func TestBackupListAsksForSudo(t *testing.T) {
	var out bytes.Buffer
	p := cli.Process{Out: &out, Err: &out, NodeFile: fileOf(t, "rondo.yml", "")}
	if err := os.Chmod(p.NodeFile, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadFile(p.NodeFile); err == nil {
		t.Skip("this user can read every file")
	}
	if code := run(t.Context(), []string{"backup", "list"}, p); code != 1 || strings.Count(out.String(), "with sudo") != 1 {
		t.Error(code, &out)
	}
}

func fileOf(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
