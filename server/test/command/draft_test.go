package command_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// mixedLines read and write parts of collections. Each ? is a number below their size, each # one below 40, each @ the name of an element.
var mixedLines = []string{
	"ZADD Z ? @", "ZADD Z -# n? ? n? 9? n?", "ZINCRBY Z ? @", "ZREM Z @ @", "ZPOPMIN Z #", "ZPOPMAX Z #", "ZPOPMIN Z", "ZRANK Z @", "ZREVRANK Z @",
	"ZCOUNT Z ? ?", "ZCARD Z", "ZRANGE Z 0 #", "ZRANGE Z -# -1", "ZRANGE Z 12# 12# WITHSCORES", "ZREVRANGE Z 12# 12#", "ZRANGE Z -12# -12#",
	"ZRANGE Z 24# -#", "ZRANGE Z 24# 9999", "ZRANGEBYSCORE Z ? +inf LIMIT # #", "ZREVRANGEBYSCORE Z ? -inf LIMIT 0 #", "ZRANGEBYSCORE Z 5# 6#",
	"ZREVRANGEBYSCORE Z 6# 5#", "ZRANGEBYLEX Z [@ + LIMIT 0 #", "ZREVRANGEBYLEX Z [@ - LIMIT 0 #", "ZREMRANGEBYRANK Z 12# 12#", "ZREMRANGEBYSCORE Z 7# 7#",
	"ZRANGEBYSCORE Z # +inf LIMIT 12# #", "ZREVRANGEBYSCORE Z ? # LIMIT 12# #", "ZLEXCOUNT Z [@ [@", "ZRANGEBYLEX Z [@ + LIMIT 11# #",
	"LPUSH L a? b? c?", "RPUSH L a? b?", "LPOP L #", "RPOP L #", "LPOP L", "LMOVE L L LEFT RIGHT", "LINDEX L ?", "LINDEX L -?", "LSET L ? s?", "LLEN L",
	"LRANGE L 12# 12#", "LRANGE L -12# -12#", "LRANGE L 0 #", "LRANGE L -# -1", "LRANGE L 24# 2999", "LTRIM L 1 -3", "LINSERT L AFTER # i?", "LREM L 1 #",
	"LREM L 1 ?", "LREM L -1 9#", "LREM L 0 9#", "LINSERT L BEFORE 9# 9#", "LINSERT L AFTER 9# 9#", "LSET L ? 9#", "RPUSH L 9#", "LPOS L 9#",
	"LPOS L 9# RANK -1 COUNT 2", "LPOS L 9# COUNT 0 MAXLEN 9#", "LPOS L ? RANK -1", "LPOS L 9# RANK -2 MAXLEN 2#0",
	"SORT L BY nosort LIMIT ? #", "SORT Z BY nosort DESC LIMIT ? #", "ZINTERCARD 2 Z S LIMIT #",
	"HSET H @ v?", "HDEL H @", "HGET H @", "HLEN H", "SADD S n#", "SREM S n# @", "SCARD S", "EXISTS Z L", "APPEND T #", "GET T",
}

// rareLines clear a key or read all of it.
var rareLines = []string{"DEL Z", "DEL L", "DEL T", "ZRANGE Z 0 -1", "LRANGE L 0 -1", "ZRANGESTORE Z Z 2 2400", "LPOS L none", "SETRANGE T 3 x"}

func randomLine(rnd *rand.Rand, size int) string {
	lines := mixedLines
	if rnd.IntN(400) == 0 {
		lines = rareLines
	}
	return expandLine(rnd, lines[rnd.IntN(len(lines))], size)
}

func expandLine(rnd *rand.Rand, line string, size int) string {
	var b strings.Builder
	for _, c := range line {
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
			w, twin := servertest.NewCluster(t, nodes, nodes), servertest.NewServer(t)
			primary, _ := dialFor(w, "{c}")
			last := w.PreferenceList("{c}")[nodes-1]
			behind, plain := w.Servers[last-1].DialForward(), twin.DialForward()
			loseWrites := func(_, to object.NodeID, m peerwire.Message) bool {
				return servertest.RowsIn(m) > 0 && to == object.NodeID(last)
			}
			for round := range rounds {
				name := strconv.Itoa(round / 20)
				if w.Lose.Store(nil); round%20 == 0 {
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
					w.Lose.Store(&loseWrites)
				}
				wantAsPlain(primary, []servertest.Runner{servertest.InMulti, inScript}[rnd.IntN(2)], plain, commands)
				wantAsPlain(behind, servertest.InMulti, plain, reads)
			}
		}
	})
}

// The searches of a list see the pending writes of their operation, whether the draft has parts of the list or all of it.
func TestSearchesUnderPendingWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := []string{
			"LSET L ? 9#", "LSET L ? 9#", "RPUSH L 9#", "LPUSH L 9#", "LREM L 1 9#", "LREM L -2 9#", "LREM L 1 ?", "LINSERT L AFTER 9# 9#",
			"LPOS L 9#", "LPOS L 9# RANK -2 COUNT 2", "LPOS L 9# COUNT 0 MAXLEN ?", "LPOS L ?", "LPOS L ? RANK -1",
		}
		const size = 1500
		rnd := rand.New(rand.NewPCG(testseed.First(), 0))
		c, plain := servertest.NewServer(t).DialForward(), servertest.NewServer(t).DialForward()
		fillCollections(c, "", size)
		fillCollections(plain, "", size)
		for round := range testseed.Size(200, 40) {
			var commands [][]string
			if round%4 == 0 {
				commands = append(commands, keyed("LRANGE L 0 -1", ""))
			}
			for range 30 {
				commands = append(commands, keyed(expandLine(rnd, lines[rnd.IntN(len(lines))], size), ""))
			}
			wantAsPlain(c, inScript, plain, commands)
		}
	})
}

func wantAsPlain(c *servertest.Client, run servertest.Runner, plain *servertest.Client, commands [][]string) {
	c.T.Helper()
	want := servertest.Plainly(plain, commands...)
	for i, got := range run(c, commands...) {
		// A script turns both kinds of nil into one.
		if servertest.Show(got) != servertest.Show(want[i]) && (!got.IsNil() || !want[i].IsNil()) {
			c.T.Fatalf("%q\nthe last gives %.300s\nwant %.300s", commands[:i+1], servertest.Show(got), servertest.Show(want[i]))
		}
	}
}

// A read of a whole key leaves out its tombstones. A later command of the transaction needs the tombstone of the element that it writes,
// or its node stores a wrong digest.
func TestDeletedCounterAfterWholeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, _ := dialFor(w, "{c}")
		fillCollections(c, "", 100)
		withoutPaxos := func(c *servertest.Client, commands ...[]string) []resp.Value {
			c.Want("OK", "CONSISTENCY", "ONE")
			defer c.Want("OK", "CONSISTENCY", "QUORUM")
			return inScript(c, commands...)
		}
		var differ atomic.Bool
		w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			if reply, ok := m.(*peerwire.ReadReply); ok && (len(reply.Rows) > 0 || reply.Status == peerwire.StatusMany) {
				differ.Store(true)
			}
			return false
		}))
		for _, run := range []servertest.Runner{servertest.InMulti, inScript, inTwoSlots, withoutPaxos} {
			for _, read := range []string{"HGETALL H", "HRANDFIELD H", "HSCAN H 0"} {
				for _, lookups := range []int{0, 300} { // so many names make a script load all tombstones
					servertest.Plainly(c, keyed("HINCRBY H n 5", ""), keyed("HDEL H n", ""))
					commands := [][]string{keyed("HGET H e000001", ""), keyed(read, "")}
					for i := range lookups {
						commands = append(commands, keyed("HGET H "+strconv.Itoa(i), ""))
					}
					replies := run(c, append(commands, keyed("HINCRBY H n 1", ""), keyed("HKEYS H", ""))...)
					if n := len(replies[len(replies)-1].Elems); n != 101 {
						t.Errorf("after %s, the transaction sees %d fields", read, n)
					}
					c.Want(`"1"`, keyed("AT ALL HGET H n", "")...)
					servertest.Eventually(t, "equal digests", func() bool {
						differ.Store(false)
						c.Want(":101", keyed("AT ALL HLEN H", "")...)
						return !differ.Load()
					})
				}
			}
		}
	})
}

// Ten times as many commands in one operation allocate about ten times as much. Copying or sorting the key for each command would show as a
// hundred times as much.
func TestLongOperationsAllocateLinearly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 1, 1)
		c, _ := dialFor(w, "{c}")
		allocated := func(run servertest.Runner, line string, n int) uint64 {
			c.Do(keyed("DEL H S Z L T", "")...)
			fillCollections(c, "", 2*n)
			commands := make([][]string, n)
			for i := range commands {
				commands[i] = keyed(strings.NewReplacer("@", fmt.Sprintf("e%06d", i), "#", fmt.Sprint(i)).Replace(line), "")
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			run(c, commands...)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		n := testseed.Size(150, 50)
		for _, line := range []string{"ZPOPMIN Z", "ZRANK Z @", "ZRANGEBYSCORE Z # #", "LPOP L", "SPOP S", "HRANDFIELD H 3", "HSET H n# 1", "APPEND T " + strings.Repeat("x", 500)} {
			for name, run := range map[string]servertest.Runner{"MULTI": servertest.InMulti, "script": inScript} {
				// A run allocates a tenth more if the garbage collector has just emptied the pools.
				few, many := allocated(run, line, n), min(allocated(run, line, 10*n), allocated(run, line, 10*n))
				if many > 30*few {
					t.Errorf("%s, %.20s: %d bytes for %d commands, %d for %d", name, line, few, n, many, 10*n)
				}
			}
		}
	})
}

// A command by rank reads few elements, however many the script has removed or added elsewhere.
func TestRanksUnderManyPendingWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, calls = 30_000, 20
		w := servertest.NewCluster(t, 1, 1)
		c := w.Dial(0)
		fillCollections(c, "", size)
		c.Want(":15000", keyed("ZRANK Z e015000", "")...) // the first rank walks the key
		commands := [][]string{keyed("ZREMRANGEBYSCORE Z 0 1999", "")}
		for i := range calls {
			rank := fmt.Sprint(2000 + 1200*i)
			commands = append(commands, keyed("ZREMRANGEBYRANK Z "+rank+" "+rank, ""))
		}
		w.Meter.RowsRead.Store(0)
		inScript(c, commands...)
		if n := w.Meter.RowsRead.Load(); n > size/2 {
			t.Errorf("%d rows are read", n)
		}
		c.Want(fmt.Sprint(":", size-2000-calls), keyed("ZCARD Z", "")...)
	})
}

// SPOP in a transaction or a script takes each member once, also members that were added there, and in no fixed order.
func TestPopsOfOneOperationTakeEachMemberOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := dialFor(servertest.NewCluster(t, 1, 1), "{c}")
		for _, run := range []servertest.Runner{servertest.InMulti, inScript} {
			fillCollections(c, "", 600)
			commands := append([][]string{keyed("SADD S added", ""), keyed("SREM S e000001", "")}, slices.Repeat([][]string{keyed("SPOP S 3", "")}, 200)...)
			var popped []string
			for _, reply := range run(c, commands...)[2:] {
				for _, member := range reply.Elems {
					popped = append(popped, member.Str)
				}
			}
			if first := popped[:90]; slices.Max(first) < "e000400" || slices.Min(first) > "e000200" {
				t.Errorf("the first members are %v", first)
			}
			slices.Sort(popped)
			if popped = slices.Compact(popped); len(popped) != 600 || popped[0] != "added" || slices.Contains(popped, "e000001") {
				t.Errorf("%d members: %.100v", len(popped), popped)
			}
			c.Want(":0", keyed("EXISTS S", "")...)
		}
	})
}
