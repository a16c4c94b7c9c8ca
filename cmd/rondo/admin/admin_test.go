package admin

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
)

// command runs one command line in this process.
func command(t *testing.T, env []string, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	p, root := cli.Process{Env: env, Out: &stdout, Err: &stderr}, &cobra.Command{Use: "rondo"}
	root.AddCommand(New(p, &cobra.Command{Use: "id"}))
	help.Install(root)
	code = p.Execute(t.Context(), root, args)
	return code, stdout.String(), stderr.String()
}

func answering(t *testing.T, status int, body string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func fileOf(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestABackupThatMayHaveAPartOfATransactionFails(t *testing.T) {
	for reply, fails := range map[string]bool{
		`{"nodes": [{"stage": "done"}]}`:                            false,
		`{"nodes": [{"stage": "done"}], "unpaused": "no majority"}`: true,
	} {
		o := &adminFlags{addr: answering(t, http.StatusOK, reply), p: cli.Process{Out: io.Discard}}
		if err := o.backUp(t.Context(), adminapi.BackupRequest{}); (err != nil) != fails {
			t.Errorf("%s: %v", reply, err)
		}
	}
}
