package bench

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestCacheOptionsRefuse(t *testing.T) {
	for want, o := range map[string]CacheOptions{
		"large, small or policies":     {Run: "huge"},
		"less than keys":               {Run: CachePolicies, Keys: 1000},
		"one of redis, rondo, cluster": {Run: CachePolicies, Systems: []string{"memcached"}},
		"allkeys-lfu":                  {Run: CacheLarge, Policies: []string{"noeviction"}},
		"720h":                         {Run: CacheSmall, TTL: time.Millisecond},
		"no-such-memcached":            {Run: CacheLarge, Memcached: "no-such-memcached"},
	} {
		o.Rondo, o.Redis = os.Args[0], os.Args[0]
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestCacheReportCheck(t *testing.T) {
	redis := []CacheResult{{System: redisName, Policy: "lru", Hits: 70, Keys: 1000}, {System: redisName, Policy: "lfu", Hits: 75, Keys: 1000}}
	for _, c := range []struct {
		run    CacheRun
		result CacheResult
		want   string // empty: no error
	}{
		{CachePolicies, CacheResult{System: rondoName, Policy: "lru", Hits: 69.1, Keys: 1010}, ""},
		{CachePolicies, CacheResult{System: clusterName, Policy: "lfu", Hits: 73.9, Keys: 1000}, "three nodes, lfu: 73.9 % hits"},
		{CachePolicies, CacheResult{System: rondoName, Policy: "lru", Hits: 72, Keys: 1030}, "holds 1030 keys"},
		{CacheLarge, CacheResult{System: rondoName, Policy: "lru", Hits: 60, Keys: 5000}, ""},
		{CacheLarge, CacheResult{System: extstoreName, FileUse: 0.75}, "75 % of the file"},
		{CacheSmall, CacheResult{System: rondoName, Failures: 2, Failure: "OOM"}, "2 requests failed: OOM"},
	} {
		err := CacheReport{Run: c.run, Results: append([]CacheResult{c.result}, redis...)}.Check()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %q", c.result, err, c.want)
		}
	}
}
