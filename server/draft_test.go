package server

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
)

// mixedLines read and write parts of collections. Each ? is a number below their size, each # one below 40, each @ the name of an element.
var mixedLines = []string{
	"ZADD Z ? @", "ZADD Z -# n? ? n? 9? n?", "ZINCRBY Z ? @", "ZREM Z @ @", "ZPOPMIN Z #", "ZPOPMAX Z #", "ZPOPMIN Z", "ZRANK Z @", "ZREVRANK Z @",
	"ZCOUNT Z ? ?", "ZCARD Z", "ZRANGE Z 0 #", "ZRANGE Z -# -1", "ZRANGE Z 12# 12# WITHSCORES", "ZREVRANGE Z 12# 12#", "ZRANGE Z -12# -12#",
	"ZRANGE Z 24# -#", "ZRANGE Z 24# 9999", "ZRANGEBYSCORE Z ? +inf LIMIT # #", "ZREVRANGEBYSCORE Z ? -inf LIMIT 0 #", "ZRANGEBYSCORE Z 5# 6#",
	"ZREVRANGEBYSCORE Z 6# 5#", "ZRANGEBYLEX Z [@ + LIMIT 0 #", "ZREVRANGEBYLEX Z [@ - LIMIT 0 #", "ZREMRANGEBYRANK Z 12# 12#", "ZREMRANGEBYSCORE Z 7# 7#",
	"LPUSH L a? b? c?", "RPUSH L a? b?", "LPOP L #", "RPOP L #", "LPOP L", "LMOVE L L LEFT RIGHT", "LINDEX L ?", "LINDEX L -?", "LSET L ? s?", "LLEN L",
	"LRANGE L 12# 12#", "LRANGE L -12# -12#", "LRANGE L 0 #", "LRANGE L -# -1", "LRANGE L 24# 2999", "LTRIM L 1 -3", "LINSERT L AFTER # i?", "LREM L 1 #",
	"HSET H @ v?", "HDEL H @", "HGET H @", "HLEN H", "SADD S n#", "SREM S n# @", "SCARD S", "EXISTS Z L", "APPEND T #", "GET T",
}

// rareLines clear a key or read all of it.
var rareLines = []string{"DEL Z", "DEL L", "DEL T", "ZRANGE Z 0 -1", "LRANGE L 0 -1", "ZRANGESTORE Z Z 2 2400", "LPOS L none", "SETRANGE T 3 x"}

func randomLine(rnd *rand.Rand, size int) string {
	lines := mixedLines
	if rnd.IntN(400) == 0 {
		lines = rareLines
	}
	var b strings.Builder
	for _, c := range lines[rnd.IntN(len(lines))] {
		switch c {
		case '?':
			b.WriteString(strconv.Itoa(rnd.IntN(size)))
		case '#':
			fmt.Fprint(&b, 10+rnd.IntN(30))
		case '@':
			fmt.Fprintf(&b, "e%06d", rnd.IntN(size))
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}

// Commands on large collections answer in a transaction or a script as they do one by one. On a ring they also do so at a replica that has
// missed the latest writes.
func TestDraftsAnswerAsPlainCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3000
		rounds := testseed.Size(40, 10)
		for _, nodes := range []int{3, 1}[:testseed.Size(2, 1)] {
			rnd := rand.New(rand.NewPCG(testseed.First(), uint64(nodes)))
			w, twin := newTown(t, nodes, nodes), newRig(t)
			primary, _ := w.dialFor("{c}")
			last := w.replicas("{c}")[nodes-1]
			behind, plain := w.servers[last-1].dialForward(), twin.dialForward()
			loseWrites := func(_, to object.NodeID, m peerwire.Message) bool {
				return rowsIn(m) > 0 && to == object.NodeID(last)
			}
			for round := range rounds {
				name := strconv.Itoa(round / 20)
				if w.lose.Store(nil); round%20 == 0 {
					fillCollections(primary, name, size)
					fillCollections(plain, name, size)
				}
				var commands, reads [][]string
				for range 1 + rnd.IntN(1<<rnd.IntN(8)) {
					args := keyed(randomLine(rnd, size), name)
					if commands = append(commands, args); resp.Lookup(strings.ToLower(args[0])).Is(resp.ReadOnly) {
						reads = append(reads, args)
					}
				}
				if round%2 == 1 {
					w.lose.Store(&loseWrites)
				}
				wantAsPlain(primary, []way{inMulti, inScript}[rnd.IntN(2)], plain, commands)
				wantAsPlain(behind, inMulti, plain, reads)
			}
		}
	})
}

func wantAsPlain(c *client, run way, plain *client, commands [][]string) {
	c.t.Helper()
	want := plainly(plain, commands...)
	for i, got := range run(c, commands...) {
		// A script turns both kinds of nil into one.
		if show(got) != show(want[i]) && (!got.IsNil() || !want[i].IsNil()) {
			c.t.Fatalf("%q\nthe last gives %.300s\nwant %.300s", commands[:i+1], show(got), show(want[i]))
		}
	}
}

// A read of a whole key leaves out its tombstones. A later command of the transaction needs the tombstone of the element that it writes,
// or its node stores a wrong digest.
func TestDeletedCounterAfterWholeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c, _ := w.dialFor("{c}")
		fillCollections(c, "", 100)
		withoutPaxos := func(c *client, commands ...[]string) []resp.Value {
			c.want("OK", "CONSISTENCY", "ONE")
			defer c.want("OK", "CONSISTENCY", "QUORUM")
			return inScript(c, commands...)
		}
		var differ atomic.Bool
		w.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			if reply, ok := m.(*peerwire.ReadReply); ok && (len(reply.Rows) > 0 || reply.Status == peerwire.StatusMany) {
				differ.Store(true)
			}
			return false
		}))
		for _, run := range []way{inMulti, inScript, inTwoSlots, withoutPaxos} {
			for _, read := range []string{"HGETALL H", "HRANDFIELD H", "HSCAN H 0"} {
				for _, lookups := range []int{0, 300} { // so many names make a script load all tombstones
					plainly(c, keyed("HINCRBY H n 5", ""), keyed("HDEL H n", ""))
					commands := [][]string{keyed("HGET H e000001", ""), keyed(read, "")}
					for i := range lookups {
						commands = append(commands, keyed("HGET H "+strconv.Itoa(i), ""))
					}
					replies := run(c, append(commands, keyed("HINCRBY H n 1", ""), keyed("HKEYS H", ""))...)
					if n := len(replies[len(replies)-1].Elems); n != 101 {
						t.Errorf("after %s, the transaction sees %d fields", read, n)
					}
					c.want(`"1"`, keyed("AT ALL HGET H n", "")...)
					eventually(t, "equal digests", func() bool {
						differ.Store(false)
						c.want(":101", keyed("AT ALL HLEN H", "")...)
						return !differ.Load()
					})
				}
			}
		}
	})
}
