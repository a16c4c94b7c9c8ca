package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
)

// adminCommand runs one command line in this process.
func adminCommand(t *testing.T, env []string, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	p, root := process{env: env, out: &stdout, err: &stderr}, &cobra.Command{Use: "rondo"}
	root.AddCommand(newAdmin(p, &cobra.Command{Use: "id"}))
	install(root)
	code = p.execute(t.Context(), root, args)
	return code, stdout.String(), stderr.String()
}

func adminAnswering(t *testing.T, status int, body string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func adminFileOf(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
