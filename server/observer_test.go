package server_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// hotCounts returns the commands and the writes of each hot key, as multiples of the commands of the key unit. The node's sampling must be exact.
func hotCounts(r *servertest.Server, unit string) map[string]string {
	top := r.Srv.HotKeys().Top(r.Srv.Nanos()+int64(time.Second/2), 100) // later, since a moment of sampling gives no rates
	var one float64                                                     // the rate of the unit
	for _, k := range top {
		if string(k.Name) == unit {
			one = k.PerSecond
		}
	}
	counts := map[string]string{}
	for _, k := range top {
		counts[fmt.Sprintf("%d %s", k.DB, k.Name)] = fmt.Sprintf("%.0f/%.0f", math.Round(k.PerSecond/one), math.Round(k.WritesPerSecond/one))
	}
	return counts
}

func batchOf(lines string) (cmds [][][]byte) {
	for line := range strings.SplitSeq(lines, ";") {
		cmds = append(cmds, server.ArgsOf(strings.Fields(line)))
	}
	return cmds
}

func TestHotKeysCountEveryCommandOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, port := range []server.Mode{server.ClusterMode, server.PlainMode} {
			r := servertest.NewServer(t)
			s := r.Srv.NewSession(port)
			s.ServeNow(batchOf("GET unwatched;GET unwatched"))
			r.Srv.HotKeys().Top(r.Srv.Nanos(), 1)
			const lines = "GET unit;SET plain v;GET plain;AT ONE GET plain;SADD joined a;SADD joined b;SADD joined c;MGET m1 m2 m1;SUNIONSTORE dst joined;" +
				"EVAL return 1 declared argument;RPUSH list a;BLPOP list 1;GET refused extra;SPUBLISH channel m;OBJECT ENCODING plain;" +
				"MULTI;INCR queued;SELECT 2;GET queued;EXEC;GET plain;SELECT 0;MULTI;GET discarded;DISCARD"
			for range 3 {
				s.ServeNow(batchOf(lines))
			}
			want := map[string]string{
				"0 unit": "1/0", "0 plain": "4/1", "0 joined": "4/3", "0 m1": "1/0", "0 m2": "1/0", "0 dst": "1/1", "0 declared": "1/1", "0 list": "2/2",
				"0 queued": "1/1", "2 queued": "1/0", "2 plain": "1/0",
			}
			if got := hotCounts(r, "unit"); !maps.Equal(got, want) {
				t.Errorf("port %d:\n got %v\nwant %v", port, got, want)
			}
		}
	})
}

// Each key has one replica, so two of the nodes redirect or forward.
func TestHotKeysCountAtTheClientsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 1)
		for _, r := range w.Servers {
			r.Srv.HotKeys().Top(r.Srv.Nanos(), 1)
		}
		served := 0
		for i, r := range w.Servers {
			lines := "GET unit;GET unit;GET unit;INCR forwarded;INCR forwarded;INCR forwarded"
			r.Srv.NewSession(server.PlainMode).ServeNow(batchOf(lines))
			r.Srv.NewSession(server.ClusterMode).ServeNow(batchOf("GET direct;GET direct;GET direct"))
			if got, want := servertest.Show(mustLogIn(t, r, "", "").Do(t.Context(), 0, "GET", "forwarded")), fmt.Sprint(3*i+3); !strings.Contains(got, want) {
				t.Errorf("a login at node %d reads %s, want %s", i, got, want)
			}
		}
		for i, r := range w.Servers {
			counts := hotCounts(r, "unit")
			if _, has := counts["0 direct"]; has {
				served++
			}
			if counts["0 forwarded"] != "1/1" {
				t.Errorf("node %d: %v", i, counts)
			}
		}
		if served != 1 {
			t.Errorf("a key of the cluster port is counted at %d nodes, want 1", served)
		}
	})
}

func TestWatchingHotKeysAllocatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		r.Srv.HotKeys().Top(r.Srv.Nanos(), 1)
		sample := r.Srv.SampleKeys(batchOf("MGET a b c")[0])
		synctest.Wait() // the count includes the goroutines of a starting node
		if n := testing.AllocsPerRun(100, sample); n != 0 {
			t.Errorf("%v allocations for a sample", n)
		}
	})
}

func BenchmarkHotKeys(b *testing.B) {
	for _, watched := range []bool{false, true} {
		b.Run(fmt.Sprint("watched=", watched), func(b *testing.B) {
			r := servertest.NewServer(b)
			s, batches := r.Srv.NewSession(server.PlainMode), make([][][][]byte, 256)
			for i := range 16 * len(batches) {
				batches[i/16] = append(batches[i/16], server.ArgsOf([]string{"GET", fmt.Sprint("key:", i)}))
			}
			if watched {
				server.ObserverOf(r.Srv).HotKeys(1)
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += 16 {
				s.ServeNow(batches[i/16%len(batches)])
			}
		})
	}
}

func TestObserverListsClientsWithABacklogFirst(t *testing.T) {
	r := servertest.NewServer(t)
	for range 5 {
		r.DialForward().Want("OK", "SET", "k", strings.Repeat("x", 4*server.BacklogUnit))
	}
	c := r.DialForward()
	c.Want("OK", "CLIENT", "SETNAME", "queuer")
	c.Want("OK", "MULTI")
	c.Want("QUEUED", "SET", "k", strings.Repeat("x", 2*server.BacklogUnit))
	top, total := server.ObserverOf(r.Srv).Clients(2, "")
	if total != 6 || len(top) != 2 {
		t.Fatalf("%d clients: %+v", total, top)
	}
	if top[0].Name != "queuer" || top[0].BufferedBytes < 2*server.BacklogUnit {
		t.Errorf("the first client is %+v", top[0])
	}
}

func TestObserverShowsSlowCommandsAndLoad(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.SlowlogSlowerThan = 0 })
	s := r.Srv.NewSession(server.PlainMode)
	s.ServeNow(batchOf("SELECT 4;SET k v;SELECT 0;ACL SETUSER app >secret;WAIT 0 0;NOSUCH"))
	var lines []string
	for _, e := range server.ObserverOf(r.Srv).Slow(10) {
		lines = append(lines, fmt.Sprint(e.DB, " ", servertest.Show(e.Reply().Elems[3])))
	}
	if !slices.Contains(lines, `4 ["SET" "k" "v"]`) || !slices.Contains(lines, `0 ["ACL" "SETUSER" "(redacted)" "(redacted)"]`) {
		t.Errorf("slow commands: %q", lines)
	}
	l := server.ObserverOf(r.Srv).Load()
	counted := l.Commands == 6 && l.Latency.Total == 4 && l.Errors == 1
	if !counted || l.Keys != 1 || l.MemoryBytes == 0 {
		t.Errorf("load: %+v", l)
	}
}
