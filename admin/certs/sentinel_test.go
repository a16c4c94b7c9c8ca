package certs

import (
	"strings"
	"testing"
)

func TestSentinelIsOnWhereItsPortsFit(t *testing.T) {
	for hosts, want := range map[string]bool{"a b c": true, "a:7001 a:7002": true, "a a:26379": false, "a:50000": false} {
		nodes, err := ParseNodes(strings.Fields(hosts))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(sharedText(nodes, nil, nil), "\nsentinel: on\n"); got != want {
			t.Errorf("%s: Sentinel is on: %v", hosts, got)
		}
	}
}
