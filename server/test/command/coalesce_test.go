package command_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// writesOf returns commands of which many write the same key one after the other, some of them in vain.
func writesOf(rnd *rand.Rand, tag string, n int) [][]string {
	forms := []string{
		"SET %s 5", "SET %s v", "SET %s v", "GETSET %s v", "GETDEL %s", "INCR %s", "APPEND %s x", "GET %s", "EXPIRE %s 100", "PERSIST %s", "GETDEL %s", "SETNX %s n", "GETEX %s",
		"RPUSH %s a b", "LPUSH %s c", "LPOP %s", "RPOP %s 2", "LSET %s 0 z", "LTRIM %s 0 2", "LINSERT %s BEFORE a i", "LRANGE %s 0 -1", "LRANGE %s 1 5",
		"SADD %s 1 2", "SADD %s 3", "SREM %s 1", "SMISMEMBER %s 1 2 3", "HSET %s f 1", "HINCRBY %s f 2", "HDEL %s f", "HSETNX %s g 1", "HGETALL %s",
		"ZADD %s 1 a 2 b", "ZINCRBY %s 3 a", "ZREM %s b", "ZPOPMIN %s", "ZRANGE %s 0 -1 WITHSCORES", "DEL %s", "DEL %s", "TYPE %s",
		"INCRBY %s x", "INCR %s more", "NOSUCH %s", "SET %s v BAD", "EXPIRE %s soon",
	}
	var all [][]string
	for key := tag; len(all) < n; {
		if rnd.IntN(4) == 0 {
			key = fmt.Sprint(tag, rnd.IntN(4))
		}
		words := strings.Fields(fmt.Sprintf(forms[rnd.IntN(len(forms))], key))
		for i, w := range words {
			if w == "v" { // a reply that was overwritten shows
				words[i] = strings.Repeat(fmt.Sprint(rnd.Uint64()), 1+rnd.IntN(3))
			}
		}
		all = append(all, words)
	}
	return all
}

// TestCoalescing: commands that come together have the replies and the effect of the same commands one by one.
func TestCoalescing(t *testing.T) {
	servertest.RunVirtual(t, "alone", func(t *testing.T) {
		one, many := servertest.NewServer(t), servertest.NewServer(t)
		for seed := range testseed.Sample(40) {
			playCoalesced(t, one, many, seed, 400)
		}
		names := []string{"lpush", "hset", "incr"}
		if calls(one, names...) != calls(many, names...) {
			t.Errorf("commands are counted as %s together, as %s alone", calls(many, names...), calls(one, names...))
		}
	})
	servertest.RunVirtual(t, "ring", func(t *testing.T) {
		one, ring := servertest.NewServer(t), servertest.NewCluster(t, 3, 3)
		for seed := range testseed.Sample(20) {
			playCoalesced(t, one, ring.Servers[seed%3], seed, 300)
		}
	})
}

// playCoalesced sends n random commands one by one to the one server, and in pipelines to the other.
func playCoalesced(t *testing.T, one, many *servertest.Server, seed uint64, n int) {
	t.Helper()
	rnd := rand.New(rand.NewPCG(seed, 1))
	a, b := one.DialForward(), many.DialForward()
	a.Want("OK", "FLUSHALL")
	b.Want("OK", "FLUSHALL")
	for all := writesOf(rnd, fmt.Sprintf("{%d}", seed), n); len(all) > 0; {
		n := min(len(all), 1+rnd.IntN(40))
		var batch []byte
		for _, words := range all[:n] {
			batch = append(batch, servertest.Encode(words...)...)
		}
		b.Send(batch)
		for i, words := range all[:n] {
			want := servertest.Show(a.Do(words...))
			v, err := b.Read()
			if err != nil {
				t.Fatal(err)
			}
			if got := servertest.Show(v); got != want {
				t.Fatalf("seed %d: %q of %q: %s together, %s alone", seed, words, all[max(0, i-10):i+1], got, want)
			}
		}
		all = all[n:]
	}
}

// calls returns how often commands ran, by INFO.
func calls(r *servertest.Server, names ...string) string {
	var found []string
	for line := range strings.Lines(r.DialCluster().Do("INFO", "commandstats").Str) {
		name, rest, _ := strings.Cut(strings.TrimPrefix(line, "cmdstat_"), ":")
		if slices.Contains(names, name) {
			n, _, _ := strings.Cut(rest, ",")
			failed := rest[strings.Index(rest, "failed_calls"):]
			found = append(found, name+" "+n+" "+strings.TrimSpace(failed))
		}
	}
	slices.Sort(found)
	return strings.Join(found, "; ")
}

// TestCoalescingFails: when the writes that came together cannot be stored, each of them says so.
func TestCoalescingFails(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Want(":1", "RPUSH", "l", "a")
	r.Store.SetFailure(errors.New("full"))
	batch := append(servertest.Encode("RPUSH", "l", "b"), servertest.Encode("RPUSH", "l", "c")...)
	c.Send(batch)
	for range 2 {
		if v, err := c.Read(); err != nil || !v.IsError() {
			t.Errorf("a push that was not stored: %s, %v", servertest.Show(v), err)
		}
	}
	r.Store.SetFailure(nil)
	c.Want(`["a"]`, "LRANGE", "l", "0", "-1")
}

// TestCoalescingKeepsReplies: a reply is not overwritten by what later commands of its pipeline read.
func TestCoalescingKeepsReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		first, second := strings.Repeat("first", 20), strings.Repeat("other", 20)
		for i := range 20 { // of some of these keys it is the primary
			a, b := fmt.Sprintf("{%d}a", i), fmt.Sprintf("{%d}b", i)
			c.Want("OK", "SET", a, first)
			c.Want("OK", "SET", b, second)
			var batch []byte
			for _, words := range [][]string{
				{"GETEX", a, "PERSIST"}, {"EXPIRE", a, "100"}, // together
				{"GET", a}, // waits for them
				{"GETEX", b, "PERSIST"}, {"EXPIRE", b, "100"},
			} {
				batch = append(batch, servertest.Encode(words...)...)
			}
			c.Send(batch)
			for _, want := range []string{first, "1", first, second, "1"} {
				v, err := c.Read()
				if got := strings.Trim(servertest.Show(v), `":`); err != nil || got != want {
					t.Fatalf("key %s: %.120s, %v, want %.20s", a, got, err, want)
				}
			}
		}
	})
}
