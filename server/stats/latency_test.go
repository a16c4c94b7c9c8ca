package stats

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
)

func TestLatencySamples(t *testing.T) {
	var m LatencyMonitor
	at := time.Unix(1000, 0)
	m.Add("command", at, 30*time.Millisecond)
	m.Add("command", at.Add(time.Millisecond), 50*time.Millisecond) // in the same second: the worse one is kept
	m.Add("command", at.Add(2*time.Millisecond), 20*time.Millisecond)
	m.Add("command", at.Add(time.Second), 40*time.Millisecond)
	m.Add("fast-command", at, 7*time.Millisecond)

	want := "*2\r\n*4\r\n$7\r\ncommand\r\n:1001\r\n:40\r\n:50\r\n*4\r\n$12\r\nfast-command\r\n:1000\r\n:7\r\n:7\r\n"
	if got := string(m.Latest().AppendTo(nil, 2)); got != want {
		t.Errorf("latest: %q", got)
	}
	want = "*2\r\n*2\r\n:1000\r\n:50\r\n*2\r\n:1001\r\n:40\r\n"
	if got := string(m.History("command").AppendTo(nil, 2)); got != want {
		t.Errorf("history: %q", got)
	}
	if n := m.Reset([][]byte{[]byte("command"), []byte("nosuch")}); n != 1 || len(m.History("command").Elems) != 0 {
		t.Errorf("reset of one took %d", n)
	}
	if n := m.Reset(nil); n != 1 {
		t.Errorf("reset of the rest took %d", n)
	}
}

func TestLatencyHistoryIsBounded(t *testing.T) {
	var m LatencyMonitor
	for i := range 1000 {
		m.Add("command", time.Unix(int64(i), 0), time.Duration(i)*time.Millisecond)
	}
	h := m.History("command").Elems
	if len(h) != latencySamples || h[0].Elems[0].Int != 1000-latencySamples || h[latencySamples-1].Elems[0].Int != 999 {
		t.Errorf("%d samples from %d on", len(h), h[0].Elems[0].Int)
	}
}

// The labels are those of redis-server 7.0.15.
func TestHistogramLabels(t *testing.T) {
	want := []int64{1, 2, 4, 8, 16, 33, 66, 132, 264, 528, 1056, 2113, 4227}
	for i, w := range want {
		if got := bucketMicros(10 + i); got != w {
			t.Errorf("2^%d ns: %d, want %d", 10+i, got, w)
		}
	}
}

func TestHistogramReply(t *testing.T) {
	var c Command
	c.Add(3, 0, 0, 200)                         // below the first label
	c.Add(1, 0, 0, 900)                         // also below the first label
	c.Add(2, 0, 0, int64(20*time.Microsecond))  // at most 33
	c.Add(1, 0, 0, int64(500*time.Microsecond)) // at most 528
	c.Add(1, 0, 0, int64(10*time.Hour))         // in the last bucket
	h := c.Latency.Snapshot()
	got := h.Reply().Elems[3].Elems
	want := []int64{1, 4, 33, 6, 528, 7, bucketMicros(buckets - 1), 8}
	if len(got) != len(want) {
		t.Fatalf("got %+v", got)
	}
	for i := range want {
		if got[i].Int != want[i] {
			t.Errorf("element %d: %d, want %d", i, got[i].Int, want[i])
		}
	}
	if v := h.Reply().Elems[1]; v.Kind != resp.KindInt || v.Int != 8 {
		t.Errorf("calls %+v", v)
	}
	if p := h.Percentile(50); p != 1.024 {
		t.Errorf("p50 %v", p)
	}
	if p := h.Percentile(75); p != 32.768 {
		t.Errorf("p75 %v", p)
	}
}

func TestLatencyDoctor(t *testing.T) {
	var m LatencyMonitor
	start := time.Unix(1797571267, 0)
	for i, ms := range []int{10, 30, 110, 20, 50} {
		m.Add(EventCommand, start.Add(time.Duration(i)*time.Second), time.Duration(ms)*time.Millisecond)
	}
	report := m.Report(0, start.Add(5*time.Second))
	if want := "- command: 5 samples, one every 1.00 s. They took 44 ms on average, give or take 28 ms. The highest since the last reset took 110 ms."; !strings.Contains(report, want) {
		t.Errorf("%s\nwant a line %s", report, want)
	}
}
