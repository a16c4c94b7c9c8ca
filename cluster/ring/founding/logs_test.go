package founding

import (
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

func foundersWithLogs(logs [3]bool) (all [3]*founder, seen func() []Sighting) {
	for i := range all {
		all[i] = newFounder(charterOf(func(c *Charter) { c.Logs = logs[i] }), i+1, object.NodeID(i+1))
	}
	return all, func() []Sighting { return []Sighting{all[0].sees(), all[1].sees(), all[2].sees()} }
}

func TestFoundersAgreeOnLogs(t *testing.T) {
	hashes := map[ring.Hash]bool{}
	for _, logs := range []bool{false, true} {
		all, seen := foundersWithLogs([3]bool{logs, logs, logs})
		for step := range 6 {
			all[step%3].step(seen()...)
		}
		if !all[0].formed {
			t.Fatalf("logs %t: no ring: %v", logs, all[0].refuse)
		}
		stored, err := all[0].stored.EncodeStored()
		if err != nil {
			t.Fatal(err)
		}
		d, r, err := DecodeDocument(stored)
		if err != nil {
			t.Fatal(err)
		}
		if r.Logs() != logs || strings.Contains(string(stored), "logs") != logs {
			t.Errorf("logs %t: the stored ring has logs %t: %s", logs, r.Logs(), stored)
		}
		hashes[d.Hash()] = true
		_, planned := d.Propose([]ring.Change{{Kind: ring.Leave, ID: 1}}, ring.PlanOptions{})
		_, recovered := ring.Recover(d.Document, []ring.NodeID{1}, "aa")
		if errors.Is(planned, ring.ErrLogsChange) != logs || errors.Is(recovered, ring.ErrLogsChange) != logs {
			t.Errorf("logs %t: a plan: %v; a recovery: %v", logs, planned, recovered)
		}
	}
	if len(hashes) != 2 {
		t.Error("the hash does not cover the logs")
	}
}

func TestFounderThatDiffersInLogs(t *testing.T) {
	for logs, want := range map[bool]string{true: "has RONDO_LOGS=1, here not;", false: "has no RONDO_LOGS, here RONDO_LOGS=1;"} {
		all, seen := foundersWithLogs([3]bool{logs, logs, !logs})
		if v := all[0].step(seen()...); v.Agree != nil || v.Refused != nil {
			t.Errorf("the majority does not wait: %+v", v)
		}
		if v := all[2].step(seen()...); v.Refused == nil || !strings.Contains(v.Refused.Error(), want) {
			t.Errorf("the outnumbered founder: %+v, want %q", v, want)
		}
	}
}

func TestStandaloneNodeHasNoLogs(t *testing.T) {
	c := charterOf(func(c *Charter) { c.Logs = true })
	d, err := Alone(c, ClusterID{1}, newFounder(c, 1, 1).member)
	if err != nil || d.Logs || d.ConfigHash().Logs() {
		t.Errorf("%+v, %v", d, err)
	}
}
