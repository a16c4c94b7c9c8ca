package migrate

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
)

func TestLossByEviction(t *testing.T) {
	before := evictionCounts{"a": 5, "b": 0}
	for nodes, want := range map[string]string{ // each node has its run, its evicted keys, and its data in percent of the limit
		"a 5 99, b 0 99":  "",
		"a 7 50, b 1 50":  "3 keys",
		"a 2 50, b 0 50":  "2 keys",
		"a 5 99, b 0 101": "over maxmemory",
		"a 5 50, c 0 50":  "",
		"a 5 50, c 0 99":  "has restarted",
		"a 5 99":          "is unreachable",
	} {
		var infos []endpoint.Info
		for node := range strings.SplitSeq(nodes, ",") {
			f := strings.Fields(node)
			infos = append(infos, endpoint.Info{"run_id": f[0], "evicted_keys": f[1], "maxmemory_data": f[2], "maxmemory": "100", "maxmemory_policy": "allkeys-lru"})
		}
		if got := before.loss(infos, 2); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, want %q", nodes, got, want)
		}
	}
}
