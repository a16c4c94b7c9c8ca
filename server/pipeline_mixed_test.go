package server

import (
	"fmt"
	"strings"
	"testing"
)

func TestReadsOfALongPipelineLockNoKeys(t *testing.T) {
	t.Parallel()
	w := newPatientTown(t, 3, 3)
	c := w.servers[0].dialPatient()
	c.want(":1", "RPUSH", "list", "x")
	var commands, want []string
	for i := range 20 {
		commands = append(commands, fmt.Sprintf("SET k%d v; GET k%d; GET k%d; GET list", i, i+1, max(i-1, 0)))
		want = append(want, "OK", "nil", `"v"`, "WRONGTYPE")
	}
	replies := strings.Split(c.pipelined(strings.Join(commands, "; ")), "; ")
	for i, reply := range want {
		if got := replies[i]; !strings.Contains(got, reply) {
			t.Errorf("reply %d is %s, want %s", i, got, reply)
		}
	}
	if n := w.nodes[0].Stats().Spans; n != 0 {
		t.Errorf("%d transactions, want none", n)
	}
	if stats := show(c.do("INFO", "stats")); !strings.Contains(stats, "keyspace_misses:20") {
		t.Errorf("the misses are not counted: %s", stats)
	}
}
