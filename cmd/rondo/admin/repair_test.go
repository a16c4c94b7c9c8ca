package admin

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

// Watching a ring without an order does not end while a node waits for automatic admission.
func TestWatchWaits(t *testing.T) {
	p := adminapi.Ring{State: "formed", Epoch: 7, Stage: "stable", Cleared: true, Auto: true, Members: []adminapi.Member{{ID: "n1"}}, Waiting: []adminapi.Member{{ID: "n2", Client: "host:1"}}}
	line := totalMoves(p).line(p, movesTotal{}, time.Second)
	if watchDone(p, 0, "", false) || !watchDone(p, 7, "", false) || !strings.Contains(line, "n2 (host:1) waits to be admitted: the ring admits") {
		t.Errorf("over %v, after an order %v: %s", watchDone(p, 0, "", false), watchDone(p, 7, "", false), line)
	}
	p.Auto = false
	if line = totalMoves(p).line(p, movesTotal{}, time.Second); !watchDone(p, 0, "", false) || !strings.Contains(line, "rondo admin ring plan") {
		t.Errorf("it waits for an operator: over %v, %s", watchDone(p, 0, "", false), line)
	}
	p.Auto, p.Minority = true, 8
	if line = waitingText(p); !strings.Contains(line, "most of their replicas down") {
		t.Errorf("without a majority: %s", line)
	}
}

// A standalone node has nothing to repair: the watch ends, and the status reports no outage.
func TestRepairOfStandaloneNode(t *testing.T) {
	t.Parallel()
	admin := startEmbedded(t, nil).AdminAddr()
	code, out, errs := command(t, nil, "admin", "repair", "--watch", "--addr", admin)
	if code != 0 || !strings.Contains(out, "nothing to repair") {
		t.Errorf("repair: %d: %s%s", code, out, errs)
	}
	code, out, errs = command(t, nil, "admin", "ring", "status", "--addr", admin)
	if code != 0 || strings.Contains(out, "not compared") {
		t.Errorf("status: %d: %s%s", code, out, errs)
	}
}
