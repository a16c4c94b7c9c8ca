package harness

import (
	"testing"

	"github.com/rondokv/rondo/internal/test/testenv"
)

// StartKvrocks starts the Apache Kvrocks that the variable KVROCKS names.
func StartKvrocks(t testing.TB) *Redis {
	t.Helper()
	return startServer(t, testenv.Server(t, "KVROCKS"), func(int) []string { return []string{"--log-dir", "stdout"} }, answersPing)
}
