package testenv

import (
	"os"
	"testing"
)

// Python returns the Python in REDIS_PYTHON, which has the libraries of .ci/requirements.txt. If the variable is empty, it calls Missing.
func Python(t testing.TB) string {
	t.Helper()
	path := os.Getenv("REDIS_PYTHON")
	if path == "" {
		Missing(t, "a Python with redis-py in REDIS_PYTHON (.ci/tools redis-py)")
	}
	return path
}
