package server

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// meteredStore counts the rows that are read from a store and its snapshots.
type meteredStore struct {
	cluster.Store
	rows *atomic.Int64
}

type rowFunc = func(key, row []byte) bool

func metered(rows *atomic.Int64, fn rowFunc) rowFunc {
	return func(key, row []byte) bool {
		rows.Add(1)
		return fn(key, row)
	}
}

func (s meteredStore) Get(dst, key []byte) ([]byte, error) {
	s.rows.Add(1)
	return s.Store.Get(dst, key)
}

func (s meteredStore) Scan(lo, hi []byte, fn rowFunc) error {
	return s.Store.Scan(lo, hi, metered(s.rows, fn))
}

func (s meteredStore) ScanBack(lo, hi []byte, fn rowFunc) error {
	return s.Store.ScanBack(lo, hi, metered(s.rows, fn))
}

func (s meteredStore) SnapshotSlot(slot object.Slot) object.Snapshot {
	return meteredSnapshot{s.Store.SnapshotSlot(slot), s.rows}
}

type meteredSnapshot struct {
	object.Snapshot
	rows *atomic.Int64
}

func (s meteredSnapshot) Scan(lo, hi []byte, fn rowFunc) error {
	return s.Snapshot.Scan(lo, hi, metered(s.rows, fn))
}

// In the lines below H, S, Z, L and X are the collections, T is another key, and MID is half their size, END is 50 less than their size. Element i is named e<i> with six
// digits; its value and its score are i.

// partCommands read as many rows of a large collection as of a small one.
var partCommands = []string{
	"HGET H e000007", "HMGET H e000007 none", "HEXISTS H e000007", "HSTRLEN H e000007", "HLEN H", "HSET H e000007 7", "HMSET H e000007 7",
	"HSETNX H new 1", "HDEL H e000008", "HINCRBY H e000009 1", "HINCRBYFLOAT H e000010 0.5", "HEXPIRE H 9000 FIELDS 1 e000011",
	"HPEXPIRE H 9000000 FIELDS 1 e000011", "HEXPIREAT H 9000000000 FIELDS 1 e000011", "HPEXPIREAT H 9000000000000 FIELDS 1 e000011",
	"HTTL H FIELDS 1 e000011", "HPTTL H FIELDS 1 e000011", "HEXPIRETIME H FIELDS 1 e000011", "HPEXPIRETIME H FIELDS 1 e000011",
	"HPERSIST H FIELDS 1 e000011", "HGETDEL H FIELDS 1 e000012", "HGETEX H EX 9000 FIELDS 1 e000013", "HSETEX H EX 9000 FIELDS 1 e000013 13",

	"SISMEMBER S e000007", "SMISMEMBER S e000007 none", "SCARD S", "SADD S new", "SREM S e000008", "SMOVE S T e000009",

	"ZSCORE Z e000007", "ZMSCORE Z e000007 none", "ZCARD Z", "ZCOUNT Z 5 MID", "ZLEXCOUNT Z [e000100 [e000110", "ZLEXCOUNT Z - +",
	"ZRANK Z e000400", "ZREVRANK Z e000400", "ZRANGE Z 0 9", "ZRANGE Z -10 -1", "ZRANGE Z MID MID", "ZREVRANGE Z 0 9", "ZREVRANGE Z MID MID",
	"ZRANGEBYSCORE Z 300 310", "ZRANGEBYSCORE Z MID +inf LIMIT 2 5", "ZREVRANGEBYSCORE Z MID -inf LIMIT 0 5", "ZRANGEBYLEX Z [e000300 + LIMIT 0 5",
	"ZREVRANGEBYLEX Z + - LIMIT 0 5", "ZADD Z 7 e000007", "ZINCRBY Z 1 e000200", "ZREM Z e000201", "ZREMRANGEBYRANK Z MID MID",
	"ZREMRANGEBYSCORE Z 250 252", "ZREMRANGEBYLEX Z [e000260 [e000262", "ZRANGESTORE T Z 0 9", "ZPOPMIN Z", "ZPOPMAX Z 2", "ZMPOP 1 Z MIN",
	"BZPOPMIN Z 1", "BZPOPMAX Z 1", "BZMPOP 1 1 Z MAX",

	"LLEN L", "LRANGE L 0 9", "LRANGE L -10 -1", "LRANGE L MID MID", "LINDEX L 5", "LINDEX L MID", "LINDEX L -MID", "LPOS L 100", "LPUSH L x", "RPUSH L x",
	"LPUSHX L x", "RPUSHX L x", "LSET L MID x", "LINSERT L BEFORE 100 y", "LREM L 1 y", "LTRIM L 1 -2", "LPOP L", "RPOP L 2", "LMPOP 1 L LEFT",
	"LMOVE L T LEFT RIGHT", "RPOPLPUSH L T", "BLPOP L 1", "BRPOP L 1", "BLMPOP 1 1 L RIGHT", "BLMOVE L T LEFT LEFT 1", "BRPOPLPUSH L T 1",

	// Entry i has the id i+1.
	"XLEN X", "XRANGE X 500 + COUNT 5", "XREVRANGE X MID - COUNT 5", "XREAD COUNT 5 STREAMS X 500", "XINFO STREAM X", "XDEL X 600", "XADD X * f v",
	"XADD X MINID 3 * f v", "XADD X MAXLEN ~ 5 LIMIT 2 * f v", "XTRIM X MAXLEN ~ 5 LIMIT 2", "XTRIM X MINID 40",

	// Indexes from both ends, with a short reply.
	"LRANGE L END -1", "LRANGE L 3 -END", "LRANGE L -5 9999999", "LRANGE L MID -MID", "LRANGE L -MID MID", "LRANGE L END 9999999",
	"LRANGE L -9999999 -END", "LTRIM L -9999999 9999999",
	"ZRANGE Z END -1", "ZRANGE Z 3 -END", "ZRANGE Z -5 9999999", "ZRANGE Z -MID MID",

	"HRANDFIELD H", "HRANDFIELD H -5 WITHVALUES", "HSCAN H 0", "HSCAN H 99999999999 COUNT 100", "SRANDMEMBER S", "SRANDMEMBER S 5", "SPOP S",
	"SPOP S 5", "SSCAN S 0", "ZRANDMEMBER Z", "ZSCAN Z 0",
}

// wholeCommands work on the whole key by definition.
var wholeCommands = []string{
	"HGETALL H", "HKEYS H", "HVALS H", "SMEMBERS S", "SINTER S S", "SUNION S", "SDIFF S T", "SINTERSTORE T S", "SUNIONSTORE T S", "SDIFFSTORE T S",
	"SINTERCARD 1 S", "ZUNION 1 Z", "ZINTER 1 Z", "ZDIFF 1 Z", "ZINTERCARD 1 Z", "ZUNIONSTORE T 1 Z", "ZINTERSTORE T 1 Z", "ZDIFFSTORE T 1 Z",
	"SORT L ALPHA LIMIT 0 1", "SORT_RO L ALPHA LIMIT 0 1",
}

func TestCostTableHasEveryCommand(t *testing.T) {
	lines := slices.Concat(partCommands, wholeCommands)
	for name, c := range command.New(command.DefaultLimits()) {
		listed := slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, strings.ToUpper(name)+" ") })
		if c.Facts.Categories&(resp.CatHash|resp.CatSet|resp.CatSortedSet|resp.CatList) != 0 && !listed {
			t.Errorf("%s is not in the table", name)
		}
	}
}

// A command reads rows for its reply, not for the size of its key, wherever it runs. With RONDO_COST_FULL=1 two replicas get
// 100,000 elements too.
func TestRowsReadFollowTheReply(t *testing.T) {
	const small = 1000
	// A rank is found by a walk through one block of the counted index, wherever in the block it lies. Each replica may walk, and a
	// transaction on a ring loads its rows three times.
	const slack = 2000
	single, replicated := costSizes()
	for _, setup := range []struct{ replicas, large int }{{1, single}, {2, replicated}} {
		w, name, large := newPatientTown(t, setup.replicas+1, setup.replicas), fmt.Sprint(setup.replicas, " replicas"), setup.large
		primary, other := w.dialFor("{c}")
		for _, n := range []int{small, large} {
			fillCollections(primary, strconv.Itoa(n), n)
			fillStream(primary, "{c}X"+strconv.Itoa(n), min(n, replicated)) // each entry is a command of its own
		}
		// rows returns the least of some runs: the first may count a key's blocks or gather its names, and the node has work of its own.
		rows := func(c *client, run way, line string, n, runs int) int64 {
			least, args := int64(math.MaxInt64), keyed(strings.NewReplacer("MID", strconv.Itoa(n/2), "END", strconv.Itoa(n-50)).Replace(line), strconv.Itoa(n))
			for range runs {
				c.do(keyed("DEL T", strconv.Itoa(n))...)
				before := w.rowsRead.Load()
				if v := run(c, args)[0]; v.IsError() {
					t.Errorf("%s: %s: %s", name, line, v.Str)
				}
				least = min(least, w.rowsRead.Load()-before)
			}
			return least
		}
		for _, place := range []struct {
			name string
			c    *client
			run  way
		}{{"plain", primary, plainly}, {"MULTI", primary, inMulti}, {"script", primary, inScript}, {"no replica", other, plainly}} {
			for _, line := range partCommands {
				if place.name == "script" && resp.Lookup(strings.ToLower(strings.Fields(line)[0])).Is(resp.NoScript) {
					continue
				}
				if few, many := rows(place.c, place.run, line, small, 2), rows(place.c, place.run, line, large, 2); many > few+slack {
					t.Errorf("%s, %s: %s reads %d rows of %d elements and %d of %d", name, place.name, line, few, small, many, large)
				}
			}
			for _, line := range wholeCommands {
				if got := rows(place.c, place.run, line, small, 1); got > 20*small {
					t.Errorf("%s, %s: %s reads %d rows of %d elements", name, place.name, line, got, small)
				}
			}
		}
	}
}

// costSizes returns the elements of a large collection with one replica, and with two replicas, which take much longer to fill.
func costSizes() (single, replicated int) {
	switch {
	case os.Getenv("RONDO_COST_FULL") != "":
		return 100_000, 100_000
	case testing.Short():
		return 10_000, 10_000
	}
	return 100_000, 10_000
}
