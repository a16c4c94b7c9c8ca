package admin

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

	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func TestANodeAtTheDefaultAddressWinsOverTheFile(t *testing.T) {
	const own, closed = "127.0.0.1:2", "127.0.0.1:0"
	plain, secure := answering(t, http.StatusServiceUnavailable, ""), answering(t, http.StatusUpgradeRequired, "")
	p := cli.Process{NodeFile: fileOf(t, "rondo.yml", "admin: "+own+"\nrequirepass: secret\n")}
	for addr, want := range map[string]string{plain: plain, secure: own, closed: own} {
		if c, ofFile := localClient(t.Context(), p, addr); c.Addr != want || ofFile != (want == own) || c.Fallback != nil || (c.Password != "") != (want == own) {
			t.Errorf("with the default %s: %+v, want %s", addr, c, want)
		}
	}
	p.NodeFile = fileOf(t, "rondo.yml", "admin: "+plain+"\nrequirepass: secret\n")
	if c, _ := localClient(t.Context(), p, plain); c.Password != "" || c.Fallback.String() != ":secret" {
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
		p := cli.Process{NodeFile: fileOf(t, "rondo.yml", "admin: "+admin)}
		if c, ofFile := localClient(t.Context(), p, addr); c.Addr != addr || ofFile != want {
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
	o := &adminFlags{asJSON: true, p: cli.Process{Out: &out, Err: &out, NodeFile: fileOf(t, "rondo.yml", "admin: "+packaged.Listener.Addr().String())}}
	cmd := &cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error { return o.waitHealthy(cmd.Context(), time.Minute) }}
	o.bindNode(cmd)
	o.addr = second.Listener.Addr().String()
	cmd.SetArgs([]string{})
	err := cmd.ExecuteContext(t.Context())
	if err != nil || !strings.Contains(out.String(), "second") || asked.Load() < settledPolls {
		t.Errorf("%v, after %d queries of the second node: %s", err, asked.Load(), &out)
	}
}

func TestAnUnreadableNodeFileAsksForSudo(t *testing.T) {
	var out bytes.Buffer
	p := cli.Process{Out: &out, Err: &out, NodeFile: filepath.Join(t.TempDir(), "rondo.yml")}
	if err := os.WriteFile(p.NodeFile, nil, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadFile(p.NodeFile); err == nil {
		t.Skip("this user can read every file")
	}
	if localClient(t.Context(), p, answering(t, http.StatusOK, "")); out.Len() > 0 {
		t.Errorf("a node answers, but: %s", &out)
	}
	localClient(t.Context(), p, answering(t, http.StatusUpgradeRequired, ""))
	if strings.Count(out.String(), "with sudo") != 1 {
		t.Error(&out)
	}
}
