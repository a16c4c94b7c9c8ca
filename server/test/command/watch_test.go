package command_test

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

// watchedWrites has writes of the key @, which another client watches after before has run. # is a key in another slot.
type watchedWrites struct {
	before         string
	passes, aborts []string
}

// The outcomes are those of Redis 8, except for the Bloom filter, which needs a module there.
func writesUnderWatch() []watchedWrites {
	var many strings.Builder
	for i := range 1500 {
		many.WriteString("XADD @ " + strconv.Itoa(i+1) + " f v; ")
	}
	return []watchedWrites{
		{"SADD @ a b; SADD # a c; SADD {@}o a",
			[]string{"SADD @ a", "SADD @ b a b", "SMOVE # @ a", "SMOVE {@}o @ a", "SMOVE @ @ a", "SREM @ x", "SPOP @ 0", "AT LINEAR SADD @ a",
				"MULTI; SADD @ a; SADD # x; EXEC", "EVAL return(redis.call('sadd',KEYS[1],'a')) 1 @", "SADD @ a; SADD # x; SADD @ b"},
			[]string{"SADD @ a c", "SMOVE # @ c", "SMOVE @ # a", "SREM @ a; SADD @ a", "MULTI; SREM @ a; SADD @ a; EXEC", "SUNIONSTORE @ @"}},
		{"ZADD @ 1 a 2.5 b",
			[]string{"ZADD @ 1 a", "ZADD @ XX CH 1 a 2.5 b", "ZADD @ GT 0 a", "ZADD @ INCR 0 a", "ZINCRBY @ 0 b", "ZINCRBY @ 1e-30 a", "ZREM @ x"},
			[]string{"ZADD @ 1 a 3 b", "ZADD @ 1 a 1 c", "ZADD @ 2 a 1 a", "ZINCRBY @ 1 a", "ZINCRBY @ 0 c"}},
		{"GEOADD @ 1 2 a", []string{"GEOADD @ 1 2 a"}, []string{"GEOADD @ 1 3 a"}},
		{"BF.ADD @ a", []string{"BF.ADD @ a", "BF.MADD @ a a"}, []string{"BF.MADD @ a b"}},
		{"PFADD @ a", []string{"PFADD @ a"}, []string{"PFADD @ b", "PFMERGE @"}},
		{"HSET @ f 1", []string{"HSETNX @ f 2", "HDEL @ x", "HPERSIST @ FIELDS 1 f"}, []string{"HSET @ f 1", "HINCRBY @ f 0"}},
		{"SET @ 1", []string{"SETNX @ 2", "PERSIST @", "SETBIT @ 0 0", "RENAME @ @"}, []string{"SET @ 1", "INCRBY @ 0"}},
		{"RPUSH @ a", []string{"LREM @ 0 x", "LPOP @ 0"}, []string{"LSET @ 0 a"}},
		{"XADD @ 1 f v; XADD @ 2 f v; XADD @ 3 f v; XDEL @ 3; XGROUP CREATE @ g 0; XREADGROUP GROUP g c COUNT 1 STREAMS @ >",
			[]string{"XREADGROUP GROUP g d STREAMS @ >", "XACK @ g 1", "XCLAIM @ g d 0 1", "XAUTOCLAIM @ g d 0 0", "XGROUP CREATE @ h 0 MKSTREAM",
				"XGROUP SETID @ g 0", "XGROUP DELCONSUMER @ g c", "XGROUP DESTROY @ g", "XSETID @ 9", "XTRIM @ MAXLEN 9", "XDEL @ 9"},
			[]string{"XADD @ 4 f v", "XADD @ MAXLEN 0 4 f v", "XDEL @ 1", "XDELEX @ IDS 1 1", "XACKDEL @ g IDS 1 1", "XTRIM @ MAXLEN 1",
				"XACK @ g 1; XTRIM @ MAXLEN 0 ACKED", "EXPIRE @ 1000", "DEL @", "SET @ 1", "DEL @; XADD @ 1 f v; XADD @ 2 f v; XADD @ 3 f v; XDEL @ 3"}},
		{"XGROUP CREATE @ g 0 MKSTREAM",
			[]string{"XREADGROUP GROUP g c STREAMS @ >"},
			[]string{"XADD @ 1 f v; XDEL @ 1", "DEL @; XGROUP CREATE @ g 0 MKSTREAM"}},
		{many.String() + "PING", nil, []string{"XTRIM @ MAXLEN 1"}},
	}
}

func TestWritesThatAbortWatch(t *testing.T) {
	bodies := []string{"SET {@}y 1", "SET elsewhere 1", "EVAL return(redis.call('get',KEYS[1])) 1 {@}y"}
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		writer, n := dial(1), 0
		watchers := []*servertest.Client{dial(0), dial(0), dial(0)}
		try := func(before, between string, fails bool) {
			n++
			keys := strings.NewReplacer("@", "k"+strconv.Itoa(n), "#", "o"+strconv.Itoa(n))
			writer.Pipelined(keys.Replace(before))
			for i, watch := range []string{"WATCH @", "WATCH @ unchanged", "WATCH @ @"} {
				watchers[i].WantPipelined("OK", keys.Replace(watch))
			}
			if got := writer.Pipelined(keys.Replace(between)); strings.HasPrefix(got, "-") {
				t.Fatalf("%s: %s", between, got)
			}
			for i, body := range bodies {
				got := watchers[i].Pipelined("MULTI; " + keys.Replace(body) + "; EXEC")
				if strings.HasSuffix(got, "nilarray") != fails || strings.Contains(got, "-") {
					t.Errorf("WATCH | %s | %s: %s; want failure %v", between, body, got, fails)
				}
			}
		}
		for _, x := range writesUnderWatch() {
			for _, between := range x.passes {
				try(x.before, between, false)
			}
			for _, between := range x.aborts {
				try(x.before, between, true)
			}
		}
	})
}

// Each writer appends the length that it has read. Their transactions meet in batches, beside a consumer.
func TestWatchedStreamHasNoLostUpdate(t *testing.T) {
	const writers, tries = 4, 25
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		reader := dial(0)
		reader.Want("OK", "XGROUP", "CREATE", "events", "g", "0", "MKSTREAM")
		var running sync.WaitGroup
		for i := range writers {
			c := dial(i % 2)
			running.Go(func() {
				for range tries {
					c.Want("OK", "WATCH", "events")
					length := strconv.FormatInt(c.Do("XLEN", "events").Int, 10)
					c.Pipelined("MULTI; XADD events * after " + length + "; EXEC")
					c.Pipelined("XREADGROUP GROUP g c STREAMS events >")
				}
			})
		}
		running.Wait()
		entries := reader.Do("XRANGE", "events", "-", "+").Elems
		if len(entries) < tries {
			t.Errorf("only %d transactions have succeeded", len(entries))
		}
		for i, e := range entries {
			if after := e.Elems[1].Elems[1].Str; after != strconv.Itoa(i) {
				t.Fatalf("entry %d was written after %s entries", i, after)
			}
		}
	})
}
