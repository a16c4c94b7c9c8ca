package harness

import (
	"testing"

	"github.com/rondokv/rondo/internal/test/testenv"
)

// Tool returns the path of a program that a test needs: see [testenv.Tool].
func Tool(t testing.TB, name string) string {
	t.Helper()
	return testenv.Tool(t, name)
}

// Missing ends a test that needs something that is not installed: see [testenv.Missing].
func Missing(t testing.TB, what string) {
	t.Helper()
	testenv.Missing(t, what)
}
