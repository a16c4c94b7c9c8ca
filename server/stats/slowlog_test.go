package stats

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/resp"
)

// The circular buffer behaves like a list to which new entries are added at the front.
func TestSlowlogIsAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var log Slowlog
		limit := rapid.IntRange(0, 6).Draw(t, "limit")
		log.Configure(0, limit)
		var twin []int64 // ids, newest first
		next := int64(0)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				limit = rapid.IntRange(0, 6).Draw(t, "limit")
				log.Configure(0, limit)
			case 1:
				log.Reset()
				twin = nil
			default:
				log.Add(SlowEntry{}, nil)
				twin = append([]int64{next}, twin...)
				next++
			}
			twin = twin[:min(len(twin), limit)]
			n := rapid.IntRange(-1, 8).Draw(t, "n")
			want := twin
			if n >= 0 {
				want = twin[:min(n, len(twin))]
			}
			var got []int64
			for _, e := range log.Newest(n) {
				got = append(got, e.id)
			}
			if fmt.Sprint(got) != fmt.Sprint(append([]int64(nil), want...)) || log.Len() != len(twin) {
				t.Fatalf("newest(%d) = %v of %d, want %v of %d", n, got, log.Len(), want, len(twin))
			}
		}
	})
}

func TestSlowlogThreshold(t *testing.T) {
	for _, c := range []struct {
		threshold, took time.Duration
		want            bool
	}{
		{-1, time.Hour, false},
		{0, 0, true},
		{time.Millisecond, time.Millisecond - 1, false},
		{time.Millisecond, time.Millisecond, true},
	} {
		var log Slowlog
		log.Configure(c.threshold, 1)
		if got := log.Slow(c.took); got != c.want {
			t.Errorf("threshold %v, took %v: %v", c.threshold, c.took, got)
		}
	}
}

// The texts are those of redis-server 7.0.15.
func TestSlowlogTrimsArguments(t *testing.T) {
	shown := func(args [][]byte) []resp.Value {
		var log Slowlog
		log.Configure(0, 1)
		log.Add(SlowEntry{}, args)
		return log.Newest(1)[0].Reply().Elems[3].Elems
	}
	args := [][]byte{[]byte("set"), []byte("foo"), []byte(strings.Repeat("x", 160))}
	got := shown(args)
	if want := strings.Repeat("x", 128) + "... (32 more bytes)"; got[2].Str != want {
		t.Errorf("got %q", got[2].Str)
	}
	args = make([][]byte, 33)
	got = shown(args)
	if len(got) != 32 || got[31].Str != "... (2 more arguments)" {
		t.Errorf("%d arguments, the last %q", len(got), got[len(got)-1].Str)
	}
	if got := shown(args[:32]); len(got) != 32 || got[31].Str != "" {
		t.Errorf("32 arguments became %d, the last %q", len(got), got[len(got)-1].Str)
	}
}
