package cluster

import (
	"testing"
	"time"
)

// INFO and the admin port show these figures.
func TestFiguresDoNotWaitForAPartition(t *testing.T) {
	t.Parallel()
	n, _ := amongSilentInRealTime(t, newHeldStore())
	n.partitions[0].mu.Lock()
	defer n.partitions[0].mu.Unlock()
	answered := make(chan string, 3)
	for name, read := range map[string]func(){
		"stats": func() { n.Stats() }, "audit": func() { n.Repairer().Auditor().Status() }, "copies": func() { n.Repairer().Survey() },
	} {
		go func() {
			read()
			answered <- name
		}()
	}
	var got []string
	for len(got) < cap(answered) {
		select {
		case name := <-answered:
			got = append(got, name)
		case <-time.After(time.Minute):
			t.Fatalf("only these figures have come: %v", got)
		}
	}
}
