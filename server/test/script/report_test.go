package script_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

// manyWrites needs more stamps than a first evaluation has, so it runs several times. On a standalone node its keys cause a further run.
const manyWrites = "for i = 1, 100 do redis.call('INCR', ARGV[1]) end return redis.call('get', ARGV[2])"

// nextLine returns the next line of a monitor, without its time and with the client's address replaced.
func nextLine(c *servertest.Client) string {
	c.T.Helper()
	v, err := c.Read()
	if err != nil {
		c.T.Fatal(err)
	}
	_, line, _ := strings.Cut(v.Str, " ")
	return regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllString(line, "client")
}

// The lines are those of redis-server 7.0.
func TestMonitorShowsScripts(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		m, c := r.DialForward(), r.DialForward()
		c.Do("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('f', function(k) return redis.call('strlen', k[1]) end)")
		m.Want("OK", "MONITOR")
		want := func(lines ...string) {
			t.Helper()
			for _, line := range lines {
				if got := nextLine(m); got != line {
					t.Fatalf("got %s, want %s", got, line)
				}
			}
		}
		wantMany := func() {
			t.Helper()
			want(`[0 client] "EVAL" "` + manyWrites + `" "0" "{k}a" "{k}b"`)
			for range 100 {
				want(`[0 lua] "INCR" "{k}a"`)
			}
			want(`[0 lua] "get" "{k}b"`)
		}
		c.Do("EVAL", manyWrites, "0", "{k}a", "{k}b")
		wantMany()

		const noKeys = "redis.pcall('nope') redis.call('select', 2) return redis.call('ping')"
		c.Queue([]string{"EVAL", noKeys, "0"}, []string{"EVAL", manyWrites, "0", "{k}a", "{k}b"}, []string{"GET", "{k}a"}, []string{"FCALL", "f", "1", "{k}a"})
		c.Do("EXEC")
		want(`[0 client] "MULTI"`, `[0 client] "EVAL" "`+noKeys+`" "0"`, `[2 lua] "select" "2"`, `[2 lua] "ping"`)
		wantMany()
		want(`[0 client] "GET" "{k}a"`, `[0 client] "FCALL" "f" "1" "{k}a"`, `[0 lua] "strlen" "{k}a"`, `[0 client] "EXEC"`)

		c.Do("EVALSHA", "ff", "0")
		c.Do("EVAL_RO", noKeys, "0")
		want(`[0 client] "EVALSHA" "ff" "0"`, `[0 client] "EVAL_RO" "`+noKeys+`" "0"`, `[2 lua] "select" "2"`, `[2 lua] "ping"`)

		c.Want(":1", "EVAL", "local s = ('x'):rep(1e6) for i = 1, 9 do redis.call('echo', s) end return 1", "0")
		m.WantEnd() // a monitor misses no line
	})
}

func TestStatisticsCountTheCommandsOfScripts(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		c.Do("CONFIG", "RESETSTAT")
		c.Do("EVAL", manyWrites, "0", "{k}a", "{k}b")
		c.Queue([]string{"EVAL", manyWrites, "0", "{k}a", "{k}a"}, []string{"EVAL", "return redis.call('echo', 1)", "0"})
		c.Do("EXEC")
		c.Do("EVAL", "redis.pcall('lpush', KEYS[1], 1) redis.pcall('get') redis.pcall('nope') redis.call('lpush', KEYS[1], 1)", "1", "{k}a")
		c.WantPrefix("-ERR Write commands are not allowed from read-only scripts", "EVAL_RO", "return redis.call('publish', 'c', 'm')", "0")
		info := regexp.MustCompile(`usec=.*,rej`).ReplaceAllString(c.Do("INFO", "everything").Str, "rej")
		for _, line := range []string{
			"cmdstat_incr:calls=200,rejected_calls=0,failed_calls=0", "cmdstat_get:calls=2,rejected_calls=1,failed_calls=0",
			"cmdstat_lpush:calls=2,rejected_calls=0,failed_calls=2", "cmdstat_echo:calls=1,rejected_calls=0,failed_calls=0",
			"cmdstat_publish:calls=0,rejected_calls=1,failed_calls=0", "cmdstat_eval:calls=4,rejected_calls=0,failed_calls=1",
			"errorstat_WRONGTYPE:count=2", "errorstat_ERR:count=3", "total_error_replies:5", "total_commands_processed:213",
			"keyspace_hits:1", "keyspace_misses:1",
		} {
			if !strings.Contains(info, "\n"+line+"\r") {
				t.Errorf("INFO lacks %s", line)
			}
		}
	})
}

func TestScriptsWithoutWritesRunDuringAPause(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c, writer := r.DialForward(), r.DialForward()
		const read = "#!lua flags=no-writes\nreturn redis.call('exists', KEYS[1])"
		hash := c.Do("SCRIPT", "LOAD", read).Str
		c.Do("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function{function_name='f', flags={'no-writes'}, callback=function() return 1 end}")
		c.Want("OK", "CLIENT", "PAUSE", "600000", "WRITE")
		writer.Send(servertest.Encode("EVAL", "#!lua\nreturn 2", "0"))
		servertest.Eventually(t, "the script waits", func() bool { return strings.Contains(c.Do("CLIENT", "LIST").Str, " flags=b ") })
		c.Want(":0", "EVAL", read, "1", "k")
		c.Want(":0", "EVALSHA", hash, "1", "k")
		c.Want(":1", "FCALL", "f", "0")
		c.Want(":1", "EVAL_RO", "return 1", "0")
		c.Queue([]string{"EVAL", read, "1", "k"})
		c.Want("[:0]", "EXEC")
		c.Want("OK", "CLIENT", "UNPAUSE")
		writer.Next(":2")
	})
}

func TestInfoCountsCachedScripts(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Do("SCRIPT", "LOAD", "return 1")
	c.Do("EVAL", "return 22", "0")
	_, bytes := r.Options.Scripts.Cached()
	want := fmt.Sprintf("used_memory_scripts_eval:%d\r\nnumber_of_cached_scripts:2\r", bytes)
	if info := c.Do("INFO", "memory").Str; bytes == 0 || !strings.Contains(info, want) {
		t.Error(info)
	}
}

// Blocking pops share a flag with scripts. MONITOR shows each of them once, and before it waits.
func TestMonitorShowsBlockingCommands(t *testing.T) {
	r := servertest.NewServer(t)
	m, c := r.DialForward(), r.DialForward()
	m.Want("OK", "MONITOR")
	for _, line := range []string{"RPUSH l a b", "BLPOP l 0", "BLMOVE l m LEFT LEFT 0", "XREAD STREAMS s 0", "BZPOPMIN none 0"} {
		args := strings.Fields(line)
		c.Send(servertest.Encode(args...))
		shown, err := m.Read()
		if err != nil || !strings.HasSuffix(shown.Str, `"`+strings.Join(args, `" "`)+`"`) {
			t.Fatalf("%s: MONITOR shows %q: %v", line, shown.Str, err)
		}
	}
}
