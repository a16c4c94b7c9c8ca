package client_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

func TestInfoCountsChangesAndSocketCalls(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	for _, line := range []string{
		"SET k v", "GET k", "INCR k", "MULTI", "DEL k", "EXEC", "CONFIG RESETSTAT", "EVAL redis.call('set','k',1) 0", "PING", "PING",
	} {
		c.Do(strings.Fields(line)...)
	}
	_, fields := servertest.InfoFields(t, c.Do("INFO").Str)
	for name, want := range map[string]int{"rdb_changes_since_last_save": 3, "total_reads_processed": 4, "total_writes_processed": 4} {
		if fields[name] != strconv.Itoa(want) {
			t.Errorf("%s:%s, want %d", name, fields[name], want)
		}
	}
}

func TestVersionInScripts(t *testing.T) {
	r := servertest.NewServer(t)
	r.DialForward().Want(`["7.4.7" "00070407"]`, "EVAL", "return {redis.REDIS_VERSION, bit.tohex(redis.REDIS_VERSION_NUM)}", "0")
}

// The hits and misses are those of redis-server 7.0.15 for the same command, alone and in MULTI. The key k holds v, e is empty, h is a
// hash with the field a, s is a set with two members, and no does not exist.
func TestKeyspaceHits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		for _, x := range []struct {
			command      string
			hits, misses int64
		}{
			{"GET k", 1, 0}, {"GET no", 0, 1}, {"MGET k no k", 2, 1}, {"GETDEL k", 1, 0}, {"GETEX no", 0, 1}, {"GETSET no v", 0, 1},
			{"SET k v", 0, 0}, {"SET k v GET", 1, 0}, {"SET no v EX 9 GET", 0, 1}, {"SETNX k v", 0, 0}, {"APPEND k v", 0, 0}, {"INCR no", 0, 0},
			{"EXISTS k no k", 2, 1}, {"TOUCH k no", 1, 1}, {"DEL k no", 0, 0}, {"TTL k", 1, 0}, {"PEXPIRETIME no", 0, 1}, {"EXPIRE k 9", 0, 0},
			{"TYPE k", 1, 0}, {"TYPE no", 0, 1}, {"STRLEN k", 1, 0}, {"STRLEN e", 1, 0}, {"STRLEN no", 0, 1},
			{"GETRANGE k 5 9", 1, 0}, {"GETRANGE no 0 1", 0, 1}, {"COPY {k}no {k}2", 0, 1}, {"COPY k {k}3", 1, 0},
			{"OBJECT ENCODING k", 1, 0}, {"OBJECT REFCOUNT no", 0, 1}, {"MEMORY USAGE k", 0, 0}, {"PING", 0, 0},

			{"HGET h a", 1, 0}, {"HGET h z", 1, 0}, {"HGET no a", 0, 1}, {"HMGET h z a", 1, 0}, {"HMGET no z a", 0, 1}, {"HEXISTS h z", 1, 0},
			{"HSTRLEN h z", 1, 0}, {"HLEN h", 1, 0}, {"HLEN no", 0, 1}, {"HGETALL no", 0, 1}, {"HVALS h", 1, 0}, {"HRANDFIELD h", 1, 0},
			{"HSCAN h 0", 1, 0}, {"HSCAN h 0 FOO", 1, 0}, {"HSET h a 1", 0, 0}, {"HDEL h z", 0, 0}, {"HINCRBY h a 1", 0, 0},
			{"SISMEMBER s z", 1, 0}, {"SMISMEMBER no z", 0, 1}, {"SCARD s", 1, 0}, {"SMEMBERS s", 1, 0}, {"SRANDMEMBER no 2", 0, 1}, {"SSCAN s 0", 1, 0},
			{"SADD s a", 0, 0}, {"SREM s a", 0, 0}, {"SPOP s", 0, 0}, {"SPOP no", 0, 0}, {"SMOVE s t m", 0, 0},
			{"SINTER s no s", 2, 1}, {"SUNION s no s", 2, 1}, {"SINTERCARD 2 s no", 1, 1}, {"SDIFFSTORE s s no", 1, 1}, {"SINTER s no k s", 2, 1},

			{"PFADD no a", 0, 0}, {"PFCOUNT no t no", 0, 3}, {"PFMERGE t no", 0, 2}, {"PFCOUNT k", 1, 0},
			{"GEOADD no 1 1 a", 0, 0}, {"GEOPOS no a", 0, 1}, {"GEODIST k a b", 1, 0}, {"GEORADIUS no 1 1 1 km STORE k", 0, 1},

			{"GET h", 1, 0}, {"MGET h k no", 2, 1}, {"STRLEN h", 1, 0}, {"SET h v GET", 1, 0}, {"GETDEL h", 1, 0}, {"HGET k a", 1, 0}, {"SMEMBERS k", 1, 0},
			{"HSET k a 1", 0, 0}, {"INCR h", 0, 0}, {"OBJECT ENCODING h", 1, 0},
		} {
			for _, multi := range []bool{false, true} {
				c.Do("DEL", "k", "no", "{k}2", "h", "s", "t")
				c.Do("MSET", "k", "v", "e", "")
				c.Do("SET", "{k}3", "there")
				c.Do("HSET", "h", "a", "1")
				c.Do("SADD", "s", "m", "n")
				c.Want("OK", "CONFIG", "RESETSTAT")
				if multi {
					c.Want("OK", "MULTI")
				}
				c.Do(strings.Fields(x.command)...)
				if multi {
					c.Do("EXEC")
				}
				got := c.Info("keyspace_hits") + " " + c.Info("keyspace_misses")
				if want := strconv.FormatInt(x.hits, 10) + " " + strconv.FormatInt(x.misses, 10); got != want {
					t.Errorf("%s, in MULTI %v: hits and misses %s, want %s", x.command, multi, got, want)
				}
			}
		}
	})
}

// SLOWLOG has the commands that EXEC ran, but not EXEC. MONITOR has both, each once, and no commands of a transaction that did
// not run.
func TestWhatIsSeenOfExec(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Config = nil }, func(o *server.Options) { o.Settings.SlowlogSlowerThan = 0 })
	c, other, m := r.DialForward(), r.DialForward(), r.DialForward()
	m.Want("OK", "MONITOR")
	c.Do("SLOWLOG", "RESET")
	c.Want("OK", "WATCH", "k")
	other.Want("OK", "SET", "k", "0")
	for range 2 { // the first EXEC finds that k has changed
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SET", "k", "1")
		c.Want("QUEUED", "CONFIG", "GET", "port")
		c.Want("QUEUED", "GET", "k")
		c.Do("EXEC")
	}
	var log []string
	for _, e := range c.Do("SLOWLOG", "GET", "-1").Elems {
		log = append(log, e.Elems[3].Elems[0].Str)
	}
	if got, want := strings.Join(log, " "), "GET CONFIG SET MULTI MULTI SET WATCH SLOWLOG"; got != want {
		t.Errorf("slow log, the newest first: %s, want %s", got, want)
	}
	c.Want(`"end"`, "ECHO", "end")
	var seen []string
	for len(seen) == 0 || seen[len(seen)-1] != "ECHO" {
		v, err := m.Read()
		if err != nil {
			t.Fatal(err)
		}
		seen = append(seen, strings.Split(v.Str, `"`)[1])
	}
	if got, want := strings.Join(seen, " "), "WATCH SET MULTI EXEC MULTI SET GET EXEC ECHO"; got != want {
		t.Errorf("MONITOR: %s, want %s", got, want)
	}
}

// CONFIG RESETSTAT resets the same counts as in Redis.
func TestResetStatBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Config = nil })
		c := r.DialForward()
		c.Want("OK", "SET", "k", strings.Repeat("v", 5000), "PX", "1")
		servertest.Eventually(t, "the key has expired", func() bool { return c.Info("expired_keys") == "1" })
		c.Do("NOSUCH")
		c.Want("OK", "CONFIG", "RESETSTAT")
		_, got := servertest.InfoFields(t, c.Do("INFO", "stats").Str)
		for _, name := range []string{"expired_keys", "total_error_replies", "keyspace_hits", "total_connections_received"} {
			if got[name] != "0" {
				t.Errorf("%s is %s", name, got[name])
			}
		}
		for _, name := range []string{"total_net_input_bytes", "total_net_output_bytes"} {
			if n, err := strconv.Atoi(got[name]); err != nil || n > 100 {
				t.Errorf("%s is %s", name, got[name])
			}
		}
	})
}

// No text that a client chooses adds a line or a field to INFO or CLIENT LIST.
func TestClientTextStaysInItsField(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	for _, text := range []string{"X\r\nrole:slave\r\nY z", "A:b#c d", "\xff\x01 e", "nospace", " f", strings.Repeat("g", 32) + " h"} {
		c.Do("EVAL", "return {err=ARGV[1]}", "0", text)
	}
	want := "# Errorstats\r\nerrorstat_A_b_c:count=1\r\nerrorstat_ERR:count=3\r\nerrorstat_X:count=1\r\nerrorstat___:count=1\r\n"
	if got := c.Do("INFO", "errorstats").Str; got != want {
		t.Errorf("INFO errorstats is %q, want %q", got, want)
	}

	const forged = "a\nid=9 b"
	for _, words := range [][]string{
		{"CLIENT", "SETNAME", forged}, {"HELLO", "2", "SETNAME", forged}, {"CLIENT", "SETINFO", "lib-name", forged},
		{"CLIENT", "SETINFO", "lib-ver", forged}, {"ACL", "SETUSER", forged}, {forged}, {"CLIENT", forged},
	} {
		if got := c.Do(words...); !got.IsError() {
			t.Errorf("%q: %s", words, servertest.Show(got))
		}
	}
	for _, words := range [][]string{{"CLIENT", "LIST"}, {"INFO", "everything"}} {
		if got := c.Do(words...).Str; strings.Contains(got, "\nid=9") || strings.Contains(got, "role:slave") {
			t.Errorf("%q has a forged line: %q", words, got)
		}
	}
}
