package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/internal/admission"
)

func TestReadsShareTheTransactionOfALongPipeline(t *testing.T) {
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
	if n := w.nodes[0].Stats().Spans; n != 1 {
		t.Errorf("%d transactions, want 1", n)
	}
	if stats := show(c.do("INFO", "stats")); !strings.Contains(stats, "keyspace_misses:20") {
		t.Errorf("the misses are not counted: %s", stats)
	}

	var other admission.Ticket
	gate := w.servers[0].srv.gate
	before := w.nodes[0].Stats().Spans
	gate.Hold(&other, admission.Cost{Places: 1})
	defer gate.Leave(&other, false)
	c.pipelined(strings.Join(commands[:8], "; "))
	if n := w.nodes[0].Stats().Spans - before; n != 0 {
		t.Errorf("beside another client, the reads have locked their keys in %d transactions", n)
	}
}
