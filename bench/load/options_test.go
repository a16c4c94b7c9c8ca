package load

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

func TestOptionsValidate(t *testing.T) {
	if err := (Options{}).Validate(); err != nil {
		t.Errorf("zero options: %v", err)
	}
	if err := DefaultOptions().Validate(); err != nil {
		t.Errorf("defaults: %v", err)
	}
	for want, change := range map[string]func(*Options){
		"topology":      func(o *Options) { o.Topology = "star" },
		"distribution":  func(o *Options) { o.Distribution = "normal" },
		"protocol":      func(o *Options) { o.Protocol = 4 },
		"clients":       func(o *Options) { o.Clients = -1 },
		"pipeline":      func(o *Options) { o.Pipeline = MaxPipeline + 1 },
		"requests":      func(o *Options) { o.Requests = -1 },
		"duration":      func(o *Options) { o.Duration = -1 },
		"rate":          func(o *Options) { o.Rate = math.NaN() },
		"read ratio":    func(o *Options) { o.ReadRatio = 1.1 },
		"keys":          func(o *Options) { o.Keys = MaxKeys + 1 },
		"zipf exponent": func(o *Options) { o.ZipfExponent = -1 },
		"value max":     func(o *Options) { o.ValueMin = 200 },
		"compressible":  func(o *Options) { o.Compressible = 2 },
		"db":            func(o *Options) { o.Topology, o.DB = Cluster, 3 },
	} {
		o := DefaultOptions()
		change(&o)
		err := o.Validate()
		if !errors.Is(err, ErrOption) || !strings.Contains(err.Error(), want+" is") {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// TestScheduleRequests counts what workers are handed, with a last pipeline
// that is short.
func TestScheduleRequests(t *testing.T) {
	for _, rate := range []float64{0, 1e6} {
		s := newSchedule(Options{Pipeline: 4, Requests: 10, Rate: rate})
		if s.due != nil {
			go s.dispatch(t.Context(), time.Now())
		}
		var got []int
		for {
			n, _, ok := s.next(t.Context())
			if !ok {
				break
			}
			got = append(got, n)
		}
		if len(got) != 3 || got[0] != 4 || got[1] != 4 || got[2] != 2 {
			t.Errorf("rate %v: handed out %v, want [4 4 2]", rate, got)
		}
	}
}

// TestScheduleKeepsIntendedStarts lets nobody take starts until all are due:
// each still has its own.
func TestScheduleKeepsIntendedStarts(t *testing.T) {
	begin := time.Now().Add(-time.Second)
	s := newSchedule(Options{Pipeline: 1, Requests: 5, Rate: 1000})
	s.dispatch(t.Context(), begin)
	for i := range 5 {
		_, from, ok := s.next(t.Context())
		if want := begin.Add(time.Duration(i) * time.Millisecond); !ok || !from.Equal(want) {
			t.Errorf("start %d: %v, want %v", i, from.Sub(begin), want.Sub(begin))
		}
	}
	if _, _, ok := s.next(t.Context()); ok {
		t.Error("a sixth start")
	}
}

func TestScheduleUnsent(t *testing.T) {
	s := newSchedule(Options{Pipeline: 1, Rate: 1000})
	s.taken.Store(400)
	if got := s.unsent(time.Second); got != 601 {
		t.Errorf("unsent %d, want 601", got)
	}
	s.taken.Store(1000)
	if got := s.unsent(time.Second); got != 0 {
		t.Errorf("unsent %d, want 0", got)
	}
}
