package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// A database of one slot is a Redis of its own on a ring: whatever keys a command, a transaction or a script uses, it runs as one.
func TestDatabaseOfOneSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTownBy(t, LayoutOf([]uint8{1, 12}), 5, 3)
		for i, r := range w.servers {
			c, other := r.dialForward(), w.servers[(i+1)%5].dial(w.servers[(i+1)%5].forward)
			other.want("OK", "SELECT", "1")
			for _, s := range []struct{ reply, words string }{
				{"OK", "SELECT 1"},
				{":1", "MSETNX x 1 y 2 z 3"},
				{":0", "MSETNX w 1 y 2"},
				{"OK", "RENAME z w"},
				{":1", "COPY x z"},
				{`["1" "2" "1" "3"]`, "MGET x y z w"},
				{":2", "SADD s1 a b"},
				{":1", "SADD s2 c"},
				{":3", "SUNIONSTORE s3 s1 s2"},
				{"OK", "WATCH x y"},
				{"OK", "MULTI"},
				{"QUEUED", "INCR x"},
				{"QUEUED", "RENAMENX x v"},
				{"QUEUED", "MSETNX x 7 y 8"},
				{`[:2 :1 :0]`, "EXEC"},
				{"[nil :3 :4]", "EVAL return{redis.call('get','x'),redis.call('incr',KEYS[1]),redis.call('incr','w')} 2 y x"},
				{":2", "LPUSH l2 a b"},
				{`["l2" "b"]`, "BLPOP l1 l2 1"},
				{":8", "DBSIZE"}, // y z w v s1 s2 s3 l2
				{":1", "COPY y y DB 0 REPLACE"},
				{"OK", "SELECT 0"},
				{"OK", "MULTI"},
				{"QUEUED", "SELECT 12"},
				{"QUEUED", "MSETNX a 1 b 2"},
				{"QUEUED", "SELECT 0"},
				{"QUEUED", "SET y 5"},
				{"[OK :1 OK OK]", "EXEC"},
				{":1", "MSETNX a 1 b 2"},
				{":2", "DEL a b"},
				{":0", "MOVE y 1"},
				{":1", "MOVE y 12"},
				{"OK", "SELECT 12"},
				{`"1"`, "GET a"},
				{"OK", "FLUSHDB"},
				{":0", "DBSIZE"},
				{"OK", "SELECT 1"},
			} {
				if strings.HasPrefix(s.words, "EVAL") { // its source is one word
					source, rest, _ := strings.Cut(strings.TrimPrefix(s.words, "EVAL "), " 2 ")
					c.want(s.reply, append([]string{"EVAL", source, "2"}, strings.Fields(rest)...)...)
					continue
				}
				c.want(s.reply, strings.Fields(s.words)...)
			}
			var names []string
			for cursor := "0"; ; {
				page := other.do("SCAN", cursor, "COUNT", "3")
				for _, name := range page.Elems[1].Elems {
					names = append(names, name.Str)
				}
				if cursor = page.Elems[0].Str; cursor == "0" {
					break
				}
			}
			slices.Sort(names)
			if got := strings.Join(names, " "); got != "l2 s1 s2 s3 v w y z" {
				t.Errorf("node %d: SCAN gives %s", i+1, got)
			}
			if name := other.do("RANDOMKEY").Str; !slices.Contains(names, name) {
				t.Errorf("RANDOMKEY gives %q", name)
			}
			other.want("OK", "FLUSHDB")
			c.want(":0", "DBSIZE")
		}
	})
}

// A node that would look for keys elsewhere than others refuses to.
func TestDisputedDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTownBy(t, LayoutOf([]uint8{1}), 3, 3)
		r := w.servers[0]
		c := r.dialForward()
		c.want("OK", "SELECT", "1")
		c.want("OK", "SET", "k", "1")
		disputed := *w.maps[0].now.Load()
		disputed.Version, disputed.Disputed = 2, object.DBSetOf(1)
		w.maps[0].now.Store(&disputed)
		refused := "-" + string(resp.Disputed(1))
		for _, words := range []string{"GET k", "SET k 2", "DEL k j", "BLPOP k 0", "WATCH k", "EVAL_RO return(redis.call('get','k')) 0"} {
			c.want(refused, strings.Fields(words)...)
		}
		c.want("OK", "MULTI")
		c.want("QUEUED", "GET", "k")
		c.want(refused, "EXEC")
		c.want("OK", "SELECT", "0")
		c.want("OK", "SET", "k", "1")
		c.want("OK", "SELECT", "1")
		c.want("OK", "FLUSHDB") // which is what ends some disputes
		c.want(":0", "DBSIZE")
	})
}

// Clients hear of keys of such a database by its one partition.
func TestOneSlotIsTracked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTownBy(t, LayoutOf([]uint8{1}), 3, 3)
		r := w.servers[0]
		c, writer := r.resp3(r.forward), w.servers[1].dialForward()
		c.want("OK", "SELECT", "1")
		writer.want("OK", "SELECT", "1")
		c.want("OK", "CLIENT", "TRACKING", "ON")
		for i := range 3 {
			c.do("MGET", "k", "other")
			writer.want("OK", "SET", "k", fmt.Sprint(i))
			c.next(forgetK)
		}
		w.kill(2, 2)
		c.next(`["invalidate" nil]`)
		c.want(`"2"`, "GET", "k")
		time.Sleep(3 * time.Second)
		c.want("PONG", "PING") // the copy stays while a replica is down
		writer.want("OK", "SET", "k", "3")
		c.next(forgetK)
	})
}
