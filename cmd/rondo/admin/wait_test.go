package admin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/ring"
)

// scriptedAdmin returns the address of an admin port that gives these answers in turn, and repeats the last. nil is a failure.
func scriptedAdmin(t *testing.T, answers ...any) string {
	var asked atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer := answers[min(int(asked.Add(1)), len(answers))-1]
		if answer == nil {
			w.WriteHeader(http.StatusBadGateway)
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestWatchSucceedsOnlyWhenConfirmed(t *testing.T) {
	t.Parallel()
	// page is the answer of the first of the members.
	page := func(epoch uint64, stage string, members ...string) adminapi.Ring {
		p := adminapi.Ring{State: adminapi.StateFormed, Self: members[0], Epoch: epoch, Stage: stage, Cleared: stage == "stable", Moves: b2i(stage != "stable")}
		for _, id := range members {
			p.Members = append(p.Members, adminapi.Member{ID: id, Alive: true})
		}
		return p
	}
	// withB is the ring before the change. Its member b gives these answers.
	withB := func(answers ...any) adminapi.Ring {
		p := page(1, "stable", "a", "b")
		p.Members[1].Admin = scriptedAdmin(t, answers...)
		return p
	}
	accepted := func(node string) any { return adminapi.ChangeReply{OK: true, Epoch: 2, Node: node} }
	repair := func(c maintain.Copies) []any {
		return []any{adminapi.RepairReply{Partitions: 4}, adminapi.Ring{Copies: &c}}
	}
	before, copying, aborted := page(1, "stable", "a", "b"), page(2, "copying", "a", "b", "c"), page(3, "stable", "a", "b")
	removed, interim := adminapi.Ring{State: adminapi.StateRemoved, Self: "a"}, aborted
	interim.Stages = map[ring.Epoch]ring.Stage{2: ring.Copying, 3: ring.Stable}
	// after is a changed ring whose epochs had these stages, from the commit on.
	after := func(stages ...ring.Stage) []any {
		p := page(uint64(1+len(stages)), "stable", "a", "b")
		p.Members[0].DC, p.Stages = "renamed", map[ring.Epoch]ring.Stage{}
		for i, stage := range stages {
			p.Stages[ring.Epoch(2+i)] = stage
		}
		return []any{before, accepted(""), p}
	}
	var cases sync.WaitGroup
	for name, c := range map[string]struct {
		command string
		answers []any
		failure string
	}{
		"the node has left":       {"node leave", []any{withB(page(6, "stable", "b")), accepted("a"), nil}, ""},
		"the node has crashed":    {"node leave", []any{withB(page(2, "copying", "b", "a"), nil), accepted("a"), nil}, "no member has confirmed"},
		"another cluster answers": {"node leave", []any{withB(nil), accepted("a"), page(9, "stable", "x")}, "no member has confirmed"},
		"an aborted leave":        {"node leave", []any{before, accepted("a"), aborted}, "aborted"},
		"an aborted removal":      {"node remove b", []any{before, accepted("b"), aborted}, "aborted"},
		"an aborted plan":         {"ring commit", []any{before, accepted(""), copying, aborted}, "aborted"},
		"a finished plan":         {"ring commit", []any{before, accepted(""), copying, page(5, "stable", "a", "b", "c")}, ""},
		"a finished repair":       {"repair", repair(maintain.Copies{Level: 4}), ""},
		"a repairing node dies":   {"repair", repair(maintain.Copies{Level: 4, Silent: 1}), "incomplete"},
		"a repair is given up":    {"repair", repair(maintain.Copies{Level: 3, Unchecked: 1}), "incomplete"},
		"a scrubbing node dies":   {"scrub", []any{adminapi.ScrubStatus{Silent: 1}}, "incomplete"},
		"damage remains":          {"scrub", []any{adminapi.ScrubStatus{Nodes: []adminapi.NodeScrub{{Scrub: maintain.Scrub{Damaged: 1}}}}}, "damaged"},

		"the node confirms its leave": {"node leave", []any{withB(nil), accepted("a"), copying, removed, nil}, ""},
		"another node has left":       {"node leave b", []any{withB(nil), accepted("b"), copying, removed, nil}, "no member has confirmed"},
		"the node leaves by a plan":   {"ring commit", []any{withB(nil), accepted(""), copying, removed, nil}, ""},
		"a removal is planned again":  {"node remove b", []any{before, accepted("b"), interim, page(7, "stable", "a")}, ""},

		"an aborted renaming":     {"ring commit", after(ring.Copying, ring.Copying, ring.Stable), "aborted"},
		"a plan after the abort":  {"ring commit", after(ring.Copying, ring.Stable, ring.Copying, ring.Reading, ring.Stable), "aborted"},
		"a later plan is aborted": {"ring commit", after(ring.Copying, ring.Reading, ring.Stable, ring.Copying, ring.Stable), ""},
		"a plan without stages":   {"ring commit", after(ring.Stable), ""},
		"a partition is given up": {"repair --partition 3", repair(maintain.Copies{Unchecked: 1}), "incomplete"},
	} {
		cases.Go(func() {
			code, out, errs := command(t, nil, strings.Fields("admin "+c.command+" --watch --addr http://"+scriptedAdmin(t, c.answers...))...)
			if (code == 0) != (c.failure == "") || !strings.Contains(errs, c.failure) {
				t.Errorf("%s: status %d: %s%s", name, code, out, errs)
			}
		})
	}
	cases.Wait()
}

func TestChangeSaysWhatHappened(t *testing.T) {
	t.Parallel()
	page := func(epoch uint64, stage string) adminapi.Ring {
		return adminapi.Ring{
			State: adminapi.StateFormed, Self: "a", Epoch: epoch, Stage: stage, Members: []adminapi.Member{{ID: "a", Alive: true}},
			Stages: map[ring.Epoch]ring.Stage{2: ring.Copying},
		}
	}
	stable := page(1, "stable")
	accepted := func(epoch uint64) any { return adminapi.ChangeReply{OK: true, Epoch: epoch, Node: "b"} }
	for _, c := range []struct {
		command string
		answers []any
		status  int
		want    string
	}{
		{"ring abort", []any{adminapi.ChangeReply{OK: true, Text: "the staged plan is discarded"}}, 0, "staged plan is discarded"},
		{"ring abort", []any{accepted(3)}, 0, "handed back"},
		{"node leave b --watch", []any{stable, accepted(2), page(6, "stable")}, 0, "has left the cluster"},
		{"ring status", []any{page(3, "copying")}, 0, "second pass"},
		{"ring status", []any{stable}, 0, "holds the only copy"},
	} {
		status, out, errs := command(t, nil, strings.Fields("admin "+c.command+" --addr http://"+scriptedAdmin(t, c.answers...))...)
		if status != c.status || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: status %d, want %d and %q: %s%s", c.command, status, c.status, c.want, out, errs)
		}
	}
}

func TestFailuresPrintJSON(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command      string
		status       int
		header, want string
	}{
		{"node leave x", http.StatusBadRequest, adminapi.CodeNoMember, adminapi.CodeNoMember},
		{"node remove x y", http.StatusBadRequest, "", adminapi.CodeRefused},
		{"node replace x y --watch", http.StatusServiceUnavailable, "", adminapi.CodeFailed},
		{"ring plan", http.StatusBadRequest, "", adminapi.CodeRefused},
		{"repair", http.StatusConflict, "", adminapi.CodeRefused},
		{"scrub", http.StatusConflict, "", adminapi.CodeRefused},
		{"backup monday", http.StatusConflict, "", adminapi.CodeRefused},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(adminapi.CodeHeader, c.header)
			http.Error(w, "the reason", c.status)
		}))
		status, out, errs := command(t, nil, strings.Fields("admin "+c.command+" --json --addr "+s.URL)...)
		s.Close()
		var got adminapi.Failure
		err := json.Unmarshal([]byte(out), &got)
		if err != nil || status != 1 || got.Code != c.want || !strings.Contains(got.Text, "the reason") || !strings.Contains(errs, "the reason") {
			t.Errorf("%s: status %d, %v: %s%s", c.command, status, err, out, errs)
		}
	}
}

func TestWaitSaysWhenToGoOn(t *testing.T) {
	t.Parallel()
	page := func(changing bool, reasons ...string) adminapi.Ring {
		return adminapi.Ring{State: adminapi.StateFormed, Health: adminapi.Health{Verdict: adminapi.Healthy, Reasons: reasons, Changing: changing}}
	}
	addr := scriptedAdmin(t, page(true, "All 3 nodes are up."), page(false, "New writes cannot be restored yet.", "All 3 nodes are up."))
	status, out, errs := command(t, nil, "admin", "ring", "wait", "--healthy", "--addr", "http://"+addr)
	if status != 0 || !strings.HasPrefix(out, "waiting: the ring is still changing: ") || !strings.Contains(out, "up.\nThe wait is over") {
		t.Errorf("status %d: %s%s", status, out, errs)
	}
}
