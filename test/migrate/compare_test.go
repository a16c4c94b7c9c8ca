//go:build blackbox

package migrate

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/test/harness"
)

func startPair(t *testing.T) (source, target *site) {
	return newSite(t, harness.StartRedis(t).Addr), newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
}

func TestCompareFindsWhatWasPlanted(t *testing.T) {
	t.Parallel()
	program := os.Getenv("REDIS_8")
	if program == "" {
		program = harness.Tool(t, "redis-server")
	}
	source := newSite(t, harness.StartRedisProgram(t, program).Addr)
	target := newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
	planted := plantAll(source, target, false, true)
	for name, c := range map[string]struct {
		url    string
		strict bool
	}{
		"all commands": {url: source.url()},
		"strict":       {url: source.url(), strict: true},
		"old server":   {url: source.restrictedURL("memory", "pexpiretime", "time")},
		"without DUMP": {url: source.restrictedURL("dump")},
	} {
		t.Run(name, func(t *testing.T) {
			found := map[string]bool{}
			o := compare.Options{Strict: c.strict, Differs: func(_ int, key string) { found[key] = true }}
			report, err := compare.Run(t.Context(), open(t, c.url), open(t, target.url()), o)
			must(t, err)
			var want compare.Report
			for key, p := range planted {
				differs := p.cause != same && (!p.strict || c.strict)
				if differs {
					want.ByCause[p.cause]++
				}
				if found[key] != differs {
					t.Errorf("%q: differs is %t", key, found[key])
				}
			}
			if report.ByCause != want.ByCause || len(report.Differences) != compare.Listed || report.Keys != int64(len(planted)-2) {
				t.Errorf("want the causes %v among %d keys, got %+v", want.ByCause, len(planted)-2, report)
			}
		})
	}
}

func TestCompareDumpsNoLargeKeyAndWritesNothing(t *testing.T) {
	t.Parallel()
	redis, node := startPair(t)
	for _, s := range []*site{redis, node} {
		b := s.batch()
		for _, kind := range []string{"string", "list", "set", "zset", "hash", "stream"} {
			build(b, kind, kind, true)
		}
		b.script(0, "", "CONFIG RESETSTAT")
		b.mustSend()
	}
	for s, url := range map[*site]string{redis: redis.restrictedURL("@write", "smismember"), node: node.url()} {
		server := open(t, url) // on both sides, so that only its own estimates of sizes count
		report, err := compare.Run(t.Context(), server, server, compare.Options{})
		if err != nil || report.Differs() || report.Keys != 6 {
			t.Fatalf("%+v, %v", report, err)
		}
		// Each side sends one DUMP to find out whether the command is allowed.
		if stats := s.client(0, 0).Info(t.Context(), "commandstats").Val(); !strings.Contains(stats, "cmdstat_dump:calls=2,") {
			t.Error(stats)
		}
	}
}

func TestCompareWaitsForATargetThatLags(t *testing.T) {
	t.Parallel()
	source, target := startPair(t)
	source.do(0, "", "SET late 1; SET lost 1; SET busy 1; SET deleted 1; DEL deleted")
	target.do(0, "", "SET busy 0; SET deleted 1")
	report, err := compare.Run(t.Context(), open(t, source.url()), open(t, target.url()), compare.Options{CatchUp: func(context.Context) error {
		target.do(0, "", "SET late 1; DEL deleted; INCR busy")
		source.do(0, "", "INCR busy")
		return nil
	}})
	must(t, err)
	if report.Differing != 1 || report.Differences[0].Key != "lost" || report.Changing != 1 || report.ChangingKeys[0].Key != "busy" {
		t.Errorf("%+v", report)
	}
}

func TestCompareIgnoresWhatIsAboutToExpire(t *testing.T) {
	t.Parallel()
	redis, node := startPair(t)
	for _, url := range []string{redis.url(), redis.restrictedURL("dump")} {
		servers := [2]string{url, node.url()}
		for first := range servers {
			source, target := open(t, servers[first]), open(t, servers[1-first])
			redis.do(0, "", "SET key 1 PX 900; HSET hash stays 1")
			node.do(0, "", "HSET hash stays 1; HSETEX hash PX 900 FIELDS 1 lapses 1; HSETEX whole PX 900 FIELDS 1 lapses 1")
			if report, err := compare.Run(t.Context(), source, target, compare.Options{}); err != nil || report.Differs() {
				t.Errorf("%+v, %v", report, err)
			}
		}
	}
}

func TestCompareSurvivesTheDeathOfANode(t *testing.T) {
	t.Parallel()
	const keys = 5000
	ring := harness.StartRing(t, 3, harness.Options{})
	source, target := newSite(t, harness.StartRedis(t).Addr), newSite(t, ring.Nodes[0].Forward)
	for _, s := range []*site{source, target} {
		b := s.batch()
		for i := range keys {
			b.on(0, "SET", fmt.Sprint(i), i)
		}
		b.mustSend()
	}
	target.do(0, "", "SET extra 1")
	report, err := compare.Run(t.Context(), open(t, source.url()), open(t, target.url()), compare.Options{Progress: func(_, _ int64) {
		if ring.Nodes[0].Running() {
			ring.Nodes[0].Kill()
		}
	}})
	if err != nil || report.Keys != keys || report.Differing != 1 || report.ByCause[compare.Extra] != 1 {
		t.Errorf("%+v, %v", report, err)
	}
}

func TestCompareCommand(t *testing.T) {
	t.Parallel()
	source, target := startCluster(t), newSite(t, harness.StartRondo(t, harness.Options{}).Clients)
	check := func(status int, want string) {
		t.Helper()
		cmd := rondo("compare", source.url(), target.url())
		if out, _ := cmd.Output(); cmd.ProcessState.ExitCode() != status || string(out) != want {
			t.Errorf("%s\n%s\nwant status %d and\n%s", cmd.ProcessState, out, status, want)
		}
	}
	for _, s := range []*site{source, target} {
		for _, key := range []string{"a", "b", "c"} { // one on each master
			s.do(0, key, "SET K 1")
		}
		loadLibrary(s, "both", "1")
	}
	check(0, "Compared 3 keys and 1 function library. No key differs.\n")
	target.do(0, "a", "SET K \x1b[2J")
	target.do(3, "\"\n\xff", "SET K 1")
	loadLibrary(target, "both", "2")
	loadLibrary(target, "new", "1")
	loadLibrary(source, "old", "1")
	check(1, `Compared 3 keys and 2 function libraries. 2 keys differ (extra 1, value 1):
  db 0 "a": the value is "1" at the source and "\x1b[2J" at the target
  db 3 "\"\x0a\xff": the key exists only at the target
3 function libraries differ:
  "both" has other code at the target
  "new" exists only at the target
  "old" is missing at the target
`)
}

// loadLibrary loads a library with a function of the same name, which adds a number to a key.
func loadLibrary(s *site, name, number string) {
	code := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function(keys) return redis.call('INCRBY', keys[1], %s) end)", name, number)
	for master := range s.addrs {
		must(s.t, s.client(master, 0).FunctionLoadReplace(s.t.Context(), code).Err())
	}
}
