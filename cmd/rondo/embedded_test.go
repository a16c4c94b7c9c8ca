package main

import (
	"testing"

	"github.com/rondokv/rondo/embedded"
)

// startEmbedded starts a node for a test that needs no process of its own.
func startEmbedded(t *testing.T, settings map[string]string) *embedded.Node {
	t.Helper()
	n, err := embedded.Start(t.Context(), embedded.Config{Dir: t.TempDir(), Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}
