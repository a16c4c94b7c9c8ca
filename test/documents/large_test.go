//go:build blackbox && linux

package documents

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

// sample is a kind of document with many small members.
type sample struct{ name, member string }

func samples() []sample {
	return []sample{{"nested", `"u%[1]d":{"id":%[1]d,"name":"user %[1]d","age":30,"ok":true},`}, {"flat", `"u%[1]d":%[1]d,`}}
}

func (s sample) document(size int) string {
	text := []byte(`{"users":{`)
	for i := 0; len(text) < size; i++ {
		text = fmt.Appendf(text, s.member, i)
	}
	return string(text) + `"last":0}}`
}

func TestLargeDocumentInCluster(t *testing.T) {
	const limit = 400 << 20
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--memory.limit", fmt.Sprint(limit), "--operation-timeout", "20s"}})
	for _, n := range ring.Nodes {
		n.AwaitLog("all members run this release")
	}
	for _, s := range samples() {
		text := s.document(14 << 20)
		edited := strings.Replace(text, `"last":0`, `"last":1`, 1)
		for _, n := range ring.Nodes {
			c := harness.Dial(t, n.Forward)
			if got := c.Do("JSON.SET", "doc", "$", text) + c.Do("JSON.SET", "doc", "$.users.last", "1"); got != "+OK\r\n+OK\r\n" {
				t.Fatalf("%s through %v: %q", s.name, n, got)
			}
			if got := c.Do("JSON.GET", "doc"); got != fmt.Sprintf("$%d\r\n%s\r\n", len(edited), edited) {
				t.Fatalf("%s through %v: %.200q", s.name, n, got)
			}
		}
	}
	for _, n := range ring.Nodes {
		usage, err := proc.UsageOf(n.PID())
		harness.Must(t, err)
		t.Logf("%v has taken up to %d MB", n, usage.PeakRSS>>20)
		if usage.PeakRSS > limit {
			t.Errorf("%v has exceeded its memory limit", n)
		}
	}
}
