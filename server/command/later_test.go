package command_test

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/testseed"
)

// laterStory has the replies of Redis 8.8.
const laterStory = `
	ZADD numbers -0 zero 1e20 big 3.14 pi 1e-7 small 9007199254740993 odd inf inf -inf -inf 0x10 hex -> :8
	ZRANGE numbers 0 -1 WITHSCORES -> *16 $4 -inf $4 -inf $4 zero $1 0 $5 small $4 1e-7 $2 pi $4 3.14 $3 hex $2 16 $3 odd $16 9007199254740992 $3 big $5 1e+20 $3 inf $3 inf
	ZSCAN numbers 0 -> *2 $1 0 *16 $4 -inf $4 -inf $4 zero $1 0 $5 small $4 1e-7 $2 pi $4 3.14 $3 hex $2 16 $3 odd $16 9007199254740992 $3 big $5 1e+20 $3 inf $3 inf
	ZADD edge 4611686018427387904 half 9223372036854775807 whole -> :2
	ZSCAN edge 0 -> *2 $1 0 *4 $4 half $19 4611686018427387904 $5 whole $19 9223372036854776000
	XADD entries 1 f v
	XADD entries 2 f w
	XREAD COUNT 2 STREAMS entries + -> *1 *2 $7 entries *1 *2 $3 2-0 *2 $1 f $1 w
	XGROUP CREATE entries g 0
	XREADGROUP GROUP g c STREAMS entries + -> -ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.
	XADD entries KEEPREF 3 f v -> $3 3-0
	XADD entries ACKED MAXLEN 0 4 f v -> $3 4-0
	XREADGROUP GROUP g c COUNT 3 STREAMS entries >
	XACK entries g 2 3 -> :2
	XTRIM entries MAXLEN 3 ACKED -> :1
	XRANGE entries 2 2 -> *0
	XTRIM entries ACKED MINID 9 -> :1
	XREADGROUP GROUP g c STREAMS entries >
	XTRIM entries KEEPREF MAXLEN 1 -> :1
	XTRIM entries DELREF MAXLEN 0 -> :1
	XACK entries g 4 -> :0
	XACK entries g 1 -> :1
	XGROUP SETID entries g 9
	XADD entries ACKED MAXLEN 0 5 f v -> $3 5-0
	XLEN entries -> :0
	XTRIM entries ACKED DELREF MAXLEN 0 -> -ERR syntax error
	XTRIM numbers ACKED MAXLEN 0 -> -WRONGTYPE Operation against a key holding the wrong kind of value
	XTRIM no DELREF MAXLEN 0 -> :0
	ZADD z 1.5 a 2 b
	ZRANK z b WITHSCORE -> *2 :1 $1 2
	ZREVRANK z a withscore -> *2 :1 $3 1.5
	ZRANK z no WITHSCORE -> *-1
	ZRANK no a WITHSCORE -> *-1
	ZRANK z no -> $-1
	ZRANK z a WITHSCORES -> -ERR syntax error
	ZREVRANK z a WITHSCORE x -> -ERR wrong number of arguments for 'zrevrank' command
	ZADD y 7 b
	ZUNION 2 z y AGGREGATE COUNT WITHSCORES -> *4 $1 a $1 1 $1 b $1 2
	ZINTER 2 z y WEIGHTS 2 3 AGGREGATE COUNT WITHSCORES -> *2 $1 b $1 5
	ZINTER 2 z y AGGREGATE COUNT AGGREGATE SUM WITHSCORES -> *2 $1 b $1 9
	HSET h f 1
	HSCAN h 0 NOVALUES COUNT 5 novalues -> *2 $1 0 *1 $1 f
	ZSCAN z 0 NOVALUES -> -ERR NOVALUES option can only be used in HSCAN
	HSCAN h 0 NOSCORES -> -ERR syntax error
	MSETEX 3 a 1 b 2 a 3 EX 100 -> :1
	MGET a b -> *2 $1 3 $1 2
	TTL b -> :100
	MSETEX 2 a 4 c 4 NX -> :0
	MSETEX 2 a 4 c 4 XX -> :0
	MGET a c -> *2 $1 3 $-1
	MSETEX 2 a 5 h 5 KEEPTTL XX -> :1
	TTL a -> :100
	GET h -> $1 5
	MSETEX 1 a 6 -> :1
	TTL a -> :-1
	MSETEX 2 c 1 d 1 NX nx -> :1
	MSETEX 2 c 1 d 1 PXAT 1 -> :1
	EXISTS c d -> :0
	MSETEX 0 a 1 -> -ERR invalid numkeys value
	MSETEX 99999999999 a 1 -> -ERR invalid numkeys value
	MSETEX 2 a 1 b -> -ERR wrong number of key-value pairs
	MSETEX 1 a 1 NX XX -> -ERR syntax error
	MSETEX 1 a 1 EX 1 KEEPTTL -> -ERR syntax error
	MSETEX 1 a 1 EX 0 -> -ERR invalid expire time in 'msetex' command
	MSETEX 1 a 1 EX 9223372036854775 -> -ERR invalid expire time in 'msetex' command
	SET k hello
	DIGEST k -> $16 9555e8555c62dcfd
	DIGEST no -> $-1
	SET k v IFDNE 9555E8555C62DCFD -> $-1
	SET k v IFDEQ abc -> -ERR must be exactly 16 hexadecimal characters
	SET k hello IFDEQ 0000000000000000 IFDEQ 9555e8555c62dcfd -> +OK
	DELEX k IFDEQ 9555e8555c62dcfd -> :1
	INCREX n UBOUND 0 -> *2 :0 :0
	EXISTS n -> :0
	INCREX n UBOUND 3 EX 100 ENX -> *2 :1 :1
	INCREX n BYINT 5 UBOUND 3 PERSIST -> *2 :1 :0
	INCREX n BYINT 5 UBOUND 3 SATURATE EX 900 ENX -> *2 :3 :2
	TTL n -> :100
	INCREX n BYINT 9223372036854775807 SATURATE PERSIST -> *2 :9223372036854775807 :9223372036854775804
	TTL n -> :-1
	INCREX n UBOUND -10 SATURATE -> -ERR applied increment would overflow
	INCREX n BYINT -1 PXAT 1 -> *2 :9223372036854775806 :-1
	EXISTS n -> :0
	INCREX n BYFLOAT 0.1 -> *2 $3 0.1 $3 0.1
	INCREX n BYFLOAT -7 LBOUND -1 SATURATE -> *2 $2 -1 $4 -1.1
	INCREX n LBOUND 2 UBOUND 1 -> -ERR LBOUND can't be greater than UBOUND
	INCREX n ENX -> -ERR ENX flag requires an expiration`

func TestLaterCommands(t *testing.T) {
	compare(t, laterStory, newStore(t).do)
	if path := os.Getenv("REDIS_8"); path != "" {
		t.Run("redis", func(t *testing.T) { startRedisOf(t, path).compare(t, laterStory) })
	}
}

// valkeyStory has the replies of Valkey 9.1.
const valkeyStory = `
	ZADD z 2 a 1 b
	ZSCAN z 0 NOSCORES -> *2 $1 0 *2 $1 b $1 a
	SET k 10
	DELIFEQ k 010 -> :0
	DELIFEQ k 10 -> :1
	DELIFEQ k _ -> :0
	EXISTS k -> :0
	HSETEX h XX FIELDS 1 a 1 -> :0
	HSETEX h NX FIELDS 1 a 1 -> :1
	HSETEX h NX FIELDS 1 b 1 -> :0
	HSETEX h XX FNX FIELDS 1 b 1 -> :1
	HSETEX h NX XX FIELDS 1 b 1 -> -ERR syntax error`

func TestCommandsOfValkey(t *testing.T) {
	tell(t, valkeyStory)
	if path := os.Getenv("VALKEY"); path != "" {
		t.Run("valkey", func(t *testing.T) { startRedisOf(t, path).compare(t, valkeyStory) })
	}
}

func TestLCSAgainstRedis(t *testing.T) {
	r, s := startRedis(t), newStore(t)
	r.do("HELLO", "3")
	both := func(args ...string) {
		t.Helper()
		if want, got := r.do(args...).AppendTo(nil, 3), s.do(args...).AppendTo(nil, 3); string(want) != string(got) {
			t.Fatalf("%q of %s: %q, want %q", args, show(s.do("MGET", "a", "b")), got, want)
		}
	}
	both("RPUSH", "l", "x")
	for _, line := range []string{"LCS a l FOO", "LCS a b FOO", "LCS a b LEN IDX", "LCS a b MINMATCHLEN", "LCS a b MINMATCHLEN x", "LCS a b", "LCS a a IDX"} {
		both(words(line)...)
	}
	rnd := rand.New(rand.NewPCG(testseed.First(), 3))
	for range 100 {
		for _, key := range []string{"a", "b"} {
			text := make([]byte, rnd.IntN(20))
			for i := range text {
				text[i] = '1' + byte(rnd.IntN(3))
			}
			both("SET", key, string(text))
		}
		both("LCS", "a", "b")
		both("LCS", "a", "b", "LEN")
		both("LCS", "a", "b", "IDX")
		both("LCS", "a", "b", "IDX", "WITHMATCHLEN", "MINMATCHLEN", strconv.Itoa(rnd.IntN(5)-1))
	}
}

func TestLCSLimit(t *testing.T) {
	s := newStore(t)
	s.table = corecmd.NewTable(command.Limits{MaxString: 64})
	compare(t, `
		MSET a xyz b wxyz
		LCS a a -> $3 xyz
		LCS a b LEN -> -ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len`, s.do)
}
