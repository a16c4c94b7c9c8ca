package bench

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/test/testenv"
)

// redisPath skips the test where no redis-server is installed.
func redisPath(t *testing.T) string {
	t.Helper()
	return testenv.Tool(t, "redis-server")
}

func startRedis(t *testing.T) *process {
	t.Helper()
	dir := t.TempDir()
	p := &process{server: RedisServer("redis", redisPath(t)), dir: dir, logPath: dir + "/server.log", core: -1}
	err := p.start(t.Context())
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func TestRunAgainstRedis(t *testing.T) {
	t.Parallel()
	p := startRedis(t)
	for _, o := range []load.Options{
		{Protocol: 3, LoadFirst: true, ReadRatio: 1},
		{Protocol: 2, Pipeline: 16, ReadRatio: 0.5, Distribution: load.Zipfian, ValueMin: 1, ValueMax: 2000, Compressible: 0.5},
		{Topology: load.Forward, Addrs: []string{p.addr(), p.addr()}, ReadRatio: 0.5, Rate: 5000},
	} {
		if len(o.Addrs) == 0 {
			o.Addrs = []string{p.addr()}
		}
		o.Clients, o.Keys, o.Requests = 5, 1000, 2000
		o.Timeout = time.Minute
		var out, progress bytes.Buffer
		o.Progress = &progress
		r, err := load.Run(t.Context(), o, &out)
		if err != nil {
			t.Fatalf("%+v: %v", o, err)
		}
		if r.All.Count != 2000 || r.Misses != 0 || len(r.Errors) != 0 {
			t.Errorf("%+v", r)
		}
		if r.All.P50 <= 0 || r.All.P50 > r.All.P99 || r.All.P99 > r.All.P999 || r.All.P999 > r.All.Max {
			t.Errorf("latencies out of order: %+v", r.All)
		}
	}
	if reply, err := ask(p.addr(), "DBSIZE"); err != nil || strings.TrimSpace(reply) != ":1000" {
		t.Errorf("DBSIZE %q, %v: want the 1000 keys loaded", reply, err)
	}
}
