package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// bulkCase is a large collection. K stands for its key.
type bulkCase struct {
	add, element string // element is a format for a number
	before       string // changes the source in the transaction that copies it
	after        string // runs on the copy in that transaction
	whole        string
}

func bulkCases() []bulkCase {
	return []bulkCase{
		{"SADD K", "m%05d", "SREM K m09000; SADD K m09500x z", "SISMEMBER K m09000; SADD K m20000 m20000x; SREM K m25000; SCARD K", "SMEMBERS K"},
		{
			"HSET K", "f%05[1]d %[1]d", "HINCRBY K f09000 5; HPEXPIREAT K 9999999999999 FIELDS 2 f12000 f15000",
			"HINCRBY K f09000 1; HPEXPIRETIME K FIELDS 1 f12000; HLEN K", "HGETALL K; HPEXPIRETIME K FIELDS 2 f12000 f15000",
		},
		{"ZADD K", "-%[1]d.5 m%05[1]d", "ZINCRBY K 7 m09000", "ZADD K 1 m20000; ZSCORE K m09000", "ZRANGE K 0 -1 WITHSCORES; ZRANK K m15000"},
		{"RPUSH K", "%d", "LSET K 9000 x", "LPOP K 1500; RPOP K 700; RPOP K 900; RPUSH K y; LRANGE K 0 2000", "LRANGE K 0 -1; LINDEX K 15000"},
		{"ZADD K", "%[1]d m%05[1]d", "ZINCRBY K 7 m09000", "ZRANK K m20000; ZPOPMIN K 600", "ZRANGEBYSCORE K 8990 9010; ZCARD K"},
		{
			"XADD K", "1-%d f v", "XGROUP CREATE K g 1-9000; XDEL K 1-9001",
			"XADD K 2-1 f v; XREADGROUP GROUP g c COUNT 600 STREAMS K >; XREVRANGE K 1-20000 - COUNT 600; XLEN K", "XRANGE K - +; XPENDING K g",
		},
	}
}

func (b bulkCase) load(c *client, key string) {
	add, between := strings.ReplaceAll(b.add, "K", key)+" ", " "
	if b.add == "XADD K" {
		between = ";" + add
	}
	elements := make([]string, 512)
	for from := 0; from <= object.BulkElements; from += len(elements) {
		for i := range elements {
			elements[i] = fmt.Sprintf(b.element, from+i)
		}
		c.exec(strings.Split(add+strings.Join(elements, between), ";")...)
	}
}

// repliesOn runs commands on a key in a transaction, after the commands of first. It returns their replies, without the key's name.
func repliesOn(t *testing.T, c *client, key, commands string, first ...string) (replies string) {
	t.Helper()
	all := append(first, linesOn(key, commands)...)
	got := c.exec(all...)
	if len(got.Elems) != len(all) {
		t.Fatalf("%q: %s", all, show(got))
	}
	for i, reply := range got.Elems {
		if reply.IsError() {
			t.Fatalf("%s: %s", all[i], reply.Str)
		} else if i >= len(first) {
			replies += strings.ReplaceAll(show(reply), key, "K")
		}
	}
	return replies
}

func linesOn(key, commands string) []string {
	return strings.Split(strings.ReplaceAll(commands, " K", " "+key), "; ")
}

// The copy of a large collection behaves like its source, both while it is a pending fill and once it is stored.
func TestFillBehavesLikeItsSource(t *testing.T) {
	for i, b := range bulkCases() {
		for _, place := range []struct {
			nodes int
			to    string
		}{{3, "{s}to"}, {3, "elsewhere"}, {1, "elsewhere"}} {
			if testing.Short() && (place.nodes > 1 || i != 1) {
				continue
			}
			runVirtual(t, fmt.Sprint(b.add, place), func(t *testing.T) {
				const from = "{s}from"
				c := newTown(t, place.nodes, place.nodes).servers[0].dialForward()
				b.load(c, from)
				c.want(":2", "ZADD", place.to, "1", "old", "2", "m15000")
				copies := append(linesOn(from, b.before), "COPY {s}from {s}between", "RENAME {s}between "+place.to)
				for _, commands := range []string{b.after, b.whole} {
					if got, want := repliesOn(t, c, place.to, commands, copies...), repliesOn(t, c, from, commands); got != want {
						t.Errorf("%s: the copy has %d bytes: %.200s\nthe source has %d bytes: %.200s", commands, len(got), got, len(want), want)
					}
					copies = nil
				}
				c.want(":0", "EXISTS", "{s}between")
			})
		}
	}
}

// Held as single elements, each of these writes would take more than a node without free memory allows.
func TestBulkWritesNeedLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, testseed.Size(3, 2), testseed.Size(2, 1))
		c := w.servers[0].dialForward()
		bulkCases()[0].load(c, "a")
		count, members, payload := show(c.do("SCARD", "a")), show(c.do("SMEMBERS", "a")), c.do("DUMP", "a").Str
		w.short.Store(true)
		c.want("OK", "RESTORE", "b", "0", payload)
		c.want(count, "SUNIONSTORE", "{b}c", "b")
		c.want("OK", "EVAL", "return redis.call('RENAME', KEYS[1], 'a')", "1", "{b}c")
		if got := show(c.do("SMEMBERS", "a")); got != members {
			t.Errorf("the members have changed: %.200s", got)
		}
	})
}
