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
)

func answering(t *testing.T, status int, body string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestANodeAtTheDefaultAddressWinsOverTheFile(t *testing.T) {
	const own, closed = "127.0.0.1:2", "127.0.0.1:0"
	plain, secure := answering(t, http.StatusServiceUnavailable, ""), answering(t, http.StatusUpgradeRequired, "")
	p := process{nodeFile: fileOf(t, "rondo.yml", "admin: "+own+"\nrequirepass: secret\n")}
	for addr, want := range map[string]string{plain: plain, secure: own, closed: own} {
		if c := p.localClient(t.Context(), addr); c.Addr != want || c.Fallback != nil || (c.Password != "") != (want == own) {
			t.Errorf("with the default %s: %+v, want %s", addr, c, want)
		}
	}
	p.nodeFile = fileOf(t, "rondo.yml", "admin: "+plain+"\nrequirepass: secret\n")
	if c := p.localClient(t.Context(), plain); c.Password != "" || c.Fallback.String() != ":secret" {
		t.Errorf("the file's own node: %+v", c)
	}
}

func TestFlagsAndVariablesWinOverTheNodeFile(t *testing.T) {
	named, repository, other := answering(t, http.StatusOK, `{"self": "named"}`), t.TempDir()+"/own", t.TempDir()+"/other"
	file := fileOf(t, "rondo.yml", "admin: "+answering(t, http.StatusOK, `{"self": "own"}`)+"\nbackup.to: "+repository+"\n")
	for _, c := range []struct{ env, args, want string }{
		{"", "admin node list --addr " + named, "seen by named"},
		{"RONDO_ADDR=" + named, "admin node list", "seen by named"},
		{"", "backup list", repository},
		{"", "backup list " + other, other},
		{"RONDO_BACKUP_TO=" + other, "backup list", other},
		{"", "backup list --config " + fileOf(t, "rondo.yml", "name: a"), "name the repository"},
		{"", "backup restore-keys latest --all --config " + file, "with --to"},
		{"", "backup restore-keys latest --all --to=", "with --to"},
		{"", "backup restore-keys latest --all --from " + other, "with --to"},
		{"", "backup list --config=", "name the repository"},
		{"RONDO_BACKUP_TO=", "backup list", "name the repository"},
	} {
		var out bytes.Buffer
		run(t.Context(), strings.Fields(c.args), process{env: strings.Fields(c.env), out: &out, err: &out, nodeFile: file})
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("%s %s: %s; want %q", c.env, c.args, &out, c.want)
		}
	}
}

func TestAnEmptyValueNamesAnotherNode(t *testing.T) {
	cmd := &cobra.Command{}
	cmd.Flags().String("addr", "", "")
	for env, want := range map[string]bool{"RONDO_ADDR=": true, "RONDO_CONFIG=staging.yml": true, "RONDO_ADDRESS=a": false} {
		if got := (process{env: []string{env}}).givesAny(cmd, "addr", "config"); got != want {
			t.Errorf("%s counts: %t", env, got)
		}
	}
}

func TestAnUnreadableNodeFileAsksForSudo(t *testing.T) {
	var out bytes.Buffer
	p := process{out: &out, err: &out, nodeFile: filepath.Join(t.TempDir(), "rondo.yml")}
	if err := os.WriteFile(p.nodeFile, nil, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadFile(p.nodeFile); err == nil {
		t.Skip("this user can read every file")
	}
	if p.localClient(t.Context(), answering(t, http.StatusOK, "")); out.Len() > 0 {
		t.Errorf("a node answers, but: %s", &out)
	}
	p.localClient(t.Context(), answering(t, http.StatusUpgradeRequired, ""))
	run(t.Context(), []string{"backup", "list"}, p)
	if strings.Count(out.String(), "with sudo") != 2 {
		t.Error(&out)
	}
}
