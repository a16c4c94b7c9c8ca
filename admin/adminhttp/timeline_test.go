package adminhttp

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestRecorderKeepsAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(2 * time.Hour)
		time.Sleep(7 * time.Second)
		var r recorder
		var samples int64
		r.start(func() adminapi.NodeStats {
			samples++
			commands := samples % 200 * 60 // CONFIG RESETSTAT before the 200th sample
			return adminapi.NodeStats{ID: "a", UptimeSeconds: float64(30 * samples), Commands: commands, DiskBytes: samples, Latency: adminapi.Latency{Counts: []int64{commands}}}
		})
		time.Sleep(2 * time.Hour)
		r.close()
		points := r.all()
		if samples != 240 || len(points) != 120 || points[119].TimeMs != end.UnixMilli() {
			t.Fatalf("%d samples, %d points: %+v", samples, len(points), points)
		}
		for _, p := range points {
			if reset := p.DiskBytes == 200; reset != (p.Requests == nil) || !reset && (*p.Requests != 2 || p.Latency[0] != 60) {
				t.Errorf("%s", must(json.Marshal(p)))
			}
		}
	})
}

func TestMembersSendTheirPoints(t *testing.T) {
	api := newRig(t, "").api
	api.watched.recorder.add(Point{})
	for body, hasPoints := range map[string]bool{timelineBody: true, "": false} { // an older node answers as if there were no body
		var got NodeTimeline
		if err := json.Unmarshal(must(api.AnswerStats(0, []byte(body))), &got); err != nil || got.ID == "" || (got.Points != nil) != hasPoints {
			t.Errorf("body %q: %+v, %v", body, got, err)
		}
	}
}

// BenchmarkSample measures the work of an idle node for one point.
func BenchmarkSample(b *testing.B) {
	api := newRig(b, "").api
	for b.Loop() {
		api.sample()
	}
}

func TestRecorderDropsPointsFromTheFuture(t *testing.T) {
	var r recorder
	for _, ms := range []int64{1, 900, 901, 4} {
		r.add(Point{TimeMs: ms})
	}
	if got := r.all(); len(got) != 2 || got[1].TimeMs != 4 {
		t.Errorf("%+v", got)
	}
}
