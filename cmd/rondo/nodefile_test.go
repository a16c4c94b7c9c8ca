package main

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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
		if c, ofFile := p.localClient(t.Context(), addr); c.Addr != want || ofFile != (want == own) || c.Fallback != nil || (c.Password != "") != (want == own) {
			t.Errorf("with the default %s: %+v, want %s", addr, c, want)
		}
	}
	p.nodeFile = fileOf(t, "rondo.yml", "admin: "+plain+"\nrequirepass: secret\n")
	if c, _ := p.localClient(t.Context(), plain); c.Password != "" || c.Fallback.String() != ":secret" {
		t.Errorf("the file's own node: %+v", c)
	}
}

func TestAStartingNodeAtTheDefaultAddress(t *testing.T) {
	t.Parallel()
	starting, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer starting.Close()
	addr := starting.Addr().String()
	for admin, want := range map[string]bool{addr: true, "127.0.0.1:2": false} {
		p := process{nodeFile: fileOf(t, "rondo.yml", "admin: "+admin)}
		if c, ofFile := p.localClient(t.Context(), addr); c.Addr != addr || ofFile != want {
			t.Errorf("the file has %s: %+v, from the file: %t", admin, c, ofFile)
		}
	}
}

// The script is "rondo server & rondo admin ring wait --healthy", on a machine whose packaged node is healthy.
func TestWaitTurnsToANodeThatStartsAtTheDefaultAddress(t *testing.T) {
	t.Parallel()
	const ring = `{"state": "%s", "health": {"verdict": "HEALTHY"}}`
	var started atomic.Bool
	var asked atomic.Int64
	packaged := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		started.Store(true)
		_, _ = fmt.Fprintf(w, ring, "packaged")
	}))
	defer packaged.Close()
	second := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !started.Load() {
			panic(http.ErrAbortHandler)
		}
		if r.URL.Path == "/admin/ring" {
			asked.Add(1)
		}
		_, _ = fmt.Fprintf(w, ring, "second")
	}))
	defer second.Close()

	var out bytes.Buffer
	o := &adminFlags{asJSON: true, p: process{out: &out, err: &out, nodeFile: fileOf(t, "rondo.yml", "admin: "+packaged.Listener.Addr().String())}}
	cmd := &cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error { return o.waitHealthy(cmd.Context(), time.Minute) }}
	o.bindNode(cmd)
	o.addr = second.Listener.Addr().String()
	cmd.SetArgs([]string{})
	err := cmd.ExecuteContext(t.Context())
	if err != nil || !strings.Contains(out.String(), "second") || asked.Load() < settledPolls {
		t.Errorf("%v, after %d queries of the second node: %s", err, asked.Load(), &out)
	}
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
		{"", "backup restore-keys latest --all --config " + file, "with --to"},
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
