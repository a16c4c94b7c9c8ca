package scale

import (
	"slices"
	"testing"
	"time"
)

func TestWorstWaits(t *testing.T) {
	record := func(figures string, stack ...string) string {
		text := figures + " @ 0x1 0x2\n"
		for _, f := range stack {
			text += "#\t0x1\t" + f + "+0x2b\tfile.go:1\n"
		}
		return text + "\n"
	}
	got, err := worstWaits("--- contention:\ncycles/second=1000\n" +
		record("9000 1", "runtime.selectgo", module+"engine.idle") +
		record("3000 2", "sync.(*Mutex).Lock", "github.com/other.f", module+"engine.flush") +
		record("2000 3", "sync.(*Cond).Wait", module+"engine.sync", connection+"a") +
		record("2000 4", "runtime.chanrecv1", module+"engine.sync", connection+"b"))
	if want := []wait{{"engine.sync", 4 * time.Second, 7}, {"engine.flush", 3 * time.Second, 2}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	if _, err := worstWaits("not found"); err == nil {
		t.Error("any text is taken for a profile")
	}
}
