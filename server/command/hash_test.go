package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// hashStories are told to Rondo and to a real redis-server.
var hashStories = map[string]string{
	"fields": `
		HSET h a 1 b 2 -> :2
		HSET h a 3 c 4 c 5 -> :1
		HGET h a -> $1 3
		HGET h c -> $1 5
		HGET h no -> $-1
		HGET no a -> $-1
		HMGET h c no a c -> *4 $1 5 $-1 $1 3 $1 5
		HMGET no a b -> *2 $-1 $-1
		HGETALL h -> *6 $1 a $1 3 $1 b $1 2 $1 c $1 5
		HKEYS h -> *3 $1 a $1 b $1 c
		HVALS h -> *3 $1 3 $1 2 $1 5
		HLEN h -> :3
		HGETALL no -> *0
		HKEYS no -> *0
		HVALS no -> *0
		HLEN no -> :0
		HEXISTS h a -> :1
		HEXISTS h no -> :0
		HEXISTS no a -> :0
		HSETNX h a 9 -> :0
		HSETNX h d _ -> :1
		HSTRLEN h d -> :0
		HSET h d four -> :0
		HSTRLEN h d -> :4
		HSTRLEN h no -> :0
		HSTRLEN no a -> :0
		HMSET h a 1 e 2 -> +OK
		HSET h _ empty -> :1
		HGET h _ -> $5 empty
		HDEL h _ no a a -> :2
		HLEN h -> :4
		HDEL no a -> :0
		HDEL h b c d -> :3
		TYPE h -> +hash
		HDEL h e -> :1
		EXISTS h -> :0
		TYPE h -> +none
		HLEN h -> :0
		HDEL h e -> :0`,
	"arguments": `
		HSET h a -> -ERR wrong number of arguments for 'hset' command
		HSET h a 1 b -> -ERR wrong number of arguments for 'hset' command
		HMSET h a -> -ERR wrong number of arguments for 'hmset' command
		HMSET h a 1 b -> -ERR wrong number of arguments for 'hmset' command
		HSETNX h a -> -ERR wrong number of arguments for 'hsetnx' command
		HGET h -> -ERR wrong number of arguments for 'hget' command
		HMGET h -> -ERR wrong number of arguments for 'hmget' command
		HDEL h -> -ERR wrong number of arguments for 'hdel' command
		HLEN h x -> -ERR wrong number of arguments for 'hlen' command
		HINCRBY h a -> -ERR wrong number of arguments for 'hincrby' command
		HSCAN h -> -ERR wrong number of arguments for 'hscan' command
		HRANDFIELD -> -ERR wrong number of arguments for 'hrandfield' command
		EXISTS h -> :0`,
	"integers": `
		HINCRBY h n 5 -> :5
		HINCRBY h n -7 -> :-2
		HGET h n -> $2 -2
		HINCRBY h n x -> -ERR value is not an integer or out of range
		HINCRBY h n 1.0 -> -ERR value is not an integer or out of range
		HSET h t text u 01 v 1.5 w _
		HINCRBY h t 1 -> -ERR hash value is not an integer
		HINCRBY h u 1 -> -ERR hash value is not an integer
		HINCRBY h v 1 -> -ERR hash value is not an integer
		HINCRBY h w 1 -> -ERR hash value is not an integer
		HINCRBY h t x -> -ERR value is not an integer or out of range
		HSET h n 9223372036854775807
		HINCRBY h n 1 -> -ERR increment or decrement would overflow
		HINCRBY h n -1 -> :9223372036854775806
		HSET h n -9223372036854775808
		HINCRBY h n -1 -> -ERR increment or decrement would overflow
		HGET h n -> $20 -9223372036854775808
		HINCRBY h n 9223372036854775807 -> :-1`,
	"floats": `
		HINCRBYFLOAT h f 10.50 -> $4 10.5
		HINCRBYFLOAT h f 0.1 -> $4 10.6
		HINCRBYFLOAT h f -5 -> $3 5.6
		HINCRBYFLOAT h f 2.0e2 -> $21 205.60000000000000001
		HGET h f -> $21 205.60000000000000001
		HINCRBYFLOAT h f x -> -ERR value is not a valid float
		HINCRBYFLOAT h f _ -> -ERR value is not a valid float
		HINCRBYFLOAT h f nan -> -ERR value is not a valid float
		HINCRBYFLOAT h f inf -> -ERR value is NaN or Infinity
		HINCRBYFLOAT h f -inf -> -ERR value is NaN or Infinity
		HSET h t text u _ v inf w 0x10
		HINCRBYFLOAT h t 1 -> -ERR hash value is not a float
		HINCRBYFLOAT h u 1 -> -ERR hash value is not a float
		HINCRBYFLOAT h v 1 -> -ERR increment would produce NaN or Infinity
		HINCRBYFLOAT h w 1 -> $2 17
		HINCRBYFLOAT h t x -> -ERR value is not a valid float
		HINCRBYFLOAT h n 3 -> $1 3
		HINCRBY h n 4 -> :7`,
	"drawing": `
		HRANDFIELD no -> $-1
		HRANDFIELD no 5 -> *0
		HRANDFIELD no -5 WITHVALUES -> *0
		HRANDFIELD no 5 FOO -> -ERR syntax error
		HSET h a 1
		HRANDFIELD h -> $1 a
		HRANDFIELD h 0 -> *0
		HRANDFIELD h 5 -> *1 $1 a
		HRANDFIELD h -3 -> *3 $1 a $1 a $1 a
		HRANDFIELD h 1 withvalues -> *2 $1 a $1 1
		HRANDFIELD h -2 WITHVALUES -> *4 $1 a $1 1 $1 a $1 1
		HRANDFIELD h x -> -ERR value is not an integer or out of range
		HRANDFIELD h x FOO -> -ERR value is not an integer or out of range
		HRANDFIELD h 1 FOO -> -ERR syntax error
		HRANDFIELD h 1 WITHVALUES x -> -ERR syntax error
		HRANDFIELD h -9223372036854775808 -> -ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807
		HRANDFIELD h 9223372036854775807 -> *1 $1 a
		HRANDFIELD h 9223372036854775807 WITHVALUES -> -ERR value is out of range
		HRANDFIELD h -9223372036854775807 WITHVALUES -> -ERR value is out of range
		HRANDFIELD h 4611686018427387903 WITHVALUES -> *2 $1 a $1 1`,
	"scanning": `
		HSCAN no 0 -> *2 $1 0 *0
		HSCAN no 0 FOO -> *2 $1 0 *0
		HSCAN no x -> -ERR invalid cursor
		HSET h a 1 ab 2 b 3 _ 4
		HSCAN h 0 COUNT 1 -> *2 $1 0 *8 $1 a $1 1 $2 ab $1 2 $1 b $1 3 $0  $1 4
		HSCAN h 0 MATCH a* -> *2 $1 0 *4 $1 a $1 1 $2 ab $1 2
		HSCAN h 0 MATCH * -> *2 $1 0 *8 $1 a $1 1 $2 ab $1 2 $1 b $1 3 $0  $1 4
		HSCAN h 0 MATCH * match b -> *2 $1 0 *2 $1 b $1 3
		HSCAN h 0 COUNT -> -ERR syntax error
		HSCAN h 0 COUNT 0 -> -ERR syntax error
		HSCAN h 0 COUNT x -> -ERR value is not an integer or out of range
		HSCAN h 0 TYPE hash -> -ERR syntax error
		HSCAN h 0 NOSCORES -> -ERR syntax error
		HSCAN h x -> -ERR invalid cursor`,
	"arguments before types": `
		SET s v
		HSET s a -> -ERR wrong number of arguments for 'hset' command
		HINCRBY s a x -> -ERR value is not an integer or out of range
		HINCRBYFLOAT s a x -> -ERR value is not a valid float
		HINCRBYFLOAT s a inf -> -ERR value is NaN or Infinity
		HRANDFIELD s 1 -> -WRONGTYPE Operation against a key holding the wrong kind of value
		HRANDFIELD s 0 -> -WRONGTYPE Operation against a key holding the wrong kind of value
		HRANDFIELD s x -> -ERR value is not an integer or out of range
		HSCAN s 0 FOO -> -WRONGTYPE Operation against a key holding the wrong kind of value
		HSCAN s x -> -ERR invalid cursor
		HSET h a 1
		INCRBYFLOAT h x -> -WRONGTYPE Operation against a key holding the wrong kind of value
		GETEX h EX 0 -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SET h v GET -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SETRANGE h 0 _ -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"expiry": `
		HSET h a 1
		EXPIRE h 100 -> :1
		HSET h b 2
		HDEL h a
		TTL h -> :100
		HDEL h b -> :1
		HSET h b 1
		TTL h -> :-1`,
}

func TestHashes(t *testing.T) { tellStories(t, hashStories) }

// HGETALL is a map in RESP3, empty or not, and HRANDFIELD gives pairs.
func TestHashRepliesInRESP3(t *testing.T) {
	compareRESP3(t, "HGETALL h", "HKEYS h", "HSET h a 1", "HGETALL h", "HKEYS h", "HVALS h", "HMGET h a b", "HGET h b", "HSCAN h 0",
		"HRANDFIELD h", "HRANDFIELD h 1", "HRANDFIELD h -2", "HRANDFIELD no", "HINCRBYFLOAT h a 1.5",
		"HRANDFIELD h 1 WITHVALUES", "HRANDFIELD h -2 WITHVALUES", "HRANDFIELD h 0 WITHVALUES", "HRANDFIELD no 1 WITHVALUES")
}

func TestHashEncoding(t *testing.T) {
	r, s := startRedis(t), newStore(t)
	full := []string{"HSET", "full"}
	for i := range 512 {
		full = append(full, fmt.Sprint(i), "v")
	}
	long := strings.Repeat("x", 64)
	for _, args := range [][]string{
		{"HSET", "h", long, long}, {"OBJECT", "ENCODING", "h"}, {"HSET", "h", "a", long + "x"}, {"OBJECT", "ENCODING", "h"},
		{"HSET", "g", long + "x", "1"}, {"OBJECT", "ENCODING", "g"},
		full, {"OBJECT", "ENCODING", "full"}, {"HSET", "full", "more", "v"}, {"OBJECT", "ENCODING", "full"},
	} {
		if want, got := show(r.do(args...)), show(s.do(args...)); want != got {
			t.Errorf("%.40q: %s, want %s", args, got, want)
		}
	}
}

func TestHashMemoryUsage(t *testing.T) {
	s := tell(t, `
		HSET h a 1 bb 22
		HDEL h bb
	`)
	got := s.do("MEMORY", "USAGE", "h").Int
	rows := len(s.rows[storeKey(ref("h"))]) + len(s.rows[elementKey(ref("h"), object.Field([]byte("a")))])
	keys := 2*(1+2+1+5+1+1) + 2 // space, slot, database, key hash, length and name; type byte and name of the field
	if want := int64(keys + rows); got != want {
		t.Errorf("MEMORY USAGE %d, want %d", got, want)
	}
}

// A copy whose expiry has passed when the write is stamped at last is gone, its elements too.
func TestLateCopyOfHash(t *testing.T) {
	s := newStore(t)
	s.do("HSET", "h", "a", "1")
	s.do("PEXPIRE", "h", "50")
	op, _ := s.parse(byteArgs(words("COPY h copy")))
	in := &object.Input{Stamp: object.Stamp{HLC: s.now + 1, Node: testNode, Inc: 1}}
	reads := op.Reads()
	v := &object.View{Keys: []object.KeyState{s.load(&reads, 0, s.now), s.load(&reads, 1, s.now)}}
	var m object.Mutation
	if got := show(op.Eval(in, v, &m)); got != ":1" {
		t.Fatal(got)
	}
	to, late := &v.Keys[1], object.Stamp{HLC: object.HLCOf(s.now.Millis() + 100), Node: testNode, Inc: 1}
	for i := range m.Changes {
		to.Look(late.HLC)
		to.Apply(&m.Changes[i], late)
	}
	if to.Exists() {
		t.Errorf("the copy lives on: %v, expires %d", to.Type(), to.ExpireAt())
	}
}
