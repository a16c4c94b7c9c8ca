package command_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

// setStories are told to Rondo and to a real redis-server.
var setStories = map[string]string{
	"members": `
		SADD s b a b -> :2
		SADD s a c -> :1
		SADD s _ -> :1
		SCARD s -> :4
		SMEMBERS s -> *4 $0  $1 a $1 b $1 c
		SISMEMBER s a -> :1
		SISMEMBER s z -> :0
		SISMEMBER s _ -> :1
		SMISMEMBER s c z c _ -> *4 :1 :0 :1 :1
		SREM s a a z -> :1
		SREM s a -> :0
		SCARD s -> :3
		SREM s b c _ -> :3
		EXISTS s -> :0
		SCARD s -> :0
		SMEMBERS s -> *0
		SMISMEMBER s a b -> *2 :0 :0
		SISMEMBER no a -> :0
		SREM no a -> :0
		SADD s a
		EXPIRE s 100 -> :1
		SADD s b
		TTL s -> :100
		SREM s a b
		SADD s c -> :1
		TTL s -> :-1
		SADD s -> -ERR wrong number of arguments for 'sadd' command`,
	"moving": `
		SADD a x y -> :2
		SADD b y -> :1
		SET text v
		SMOVE a b x -> :1
		SMEMBERS b -> *2 $1 x $1 y
		SMOVE a b x -> :0
		SMOVE a b y -> :1
		EXISTS a -> :0
		SCARD b -> :2
		SMOVE b new y -> :1
		SMEMBERS new -> *1 $1 y
		SMOVE a text x -> :0
		SMOVE b text z -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SMOVE text b x -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SMOVE b b z -> :0
		SMOVE b b x -> :1
		SMOVE new text y -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"drawing": `
		SPOP no -> $-1
		SPOP no 0 -> *0
		SPOP no 3 -> *0
		SPOP no -1 -> -ERR value is out of range, must be positive
		SPOP no x -> -ERR value is out of range, must be positive
		SPOP no 1 2 -> -ERR syntax error
		SRANDMEMBER no -> $-1
		SRANDMEMBER no 3 -> *0
		SRANDMEMBER no -9223372036854775807 -> *0
		SRANDMEMBER no -9223372036854775808 -> -ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807
		SRANDMEMBER no x -> -ERR value is not an integer or out of range
		SRANDMEMBER no x 2 -> -ERR syntax error
		SADD s a
		SRANDMEMBER s -> $1 a
		SRANDMEMBER s -3 -> *3 $1 a $1 a $1 a
		SPOP s 0 -> *0
		SPOP s 9 -> *1 $1 a
		EXISTS s -> :0
		SADD s a
		SPOP s -> $1 a
		EXISTS s -> :0
		SET text v
		SPOP text 0 -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SRANDMEMBER text 0 -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"scanning": `
		SSCAN no 0 -> *2 $1 0 *0
		SSCAN no 5 COUNT x -> *2 $1 0 *0
		SSCAN no x -> -ERR invalid cursor
		SADD s a
		SSCAN s 0 -> *2 $1 0 *1 $1 a
		SSCAN s 0 MATCH b* COUNT 5 -> *2 $1 0 *0
		SSCAN s 0 match [ab] -> *2 $1 0 *1 $1 a
		SSCAN s 0 COUNT x -> -ERR value is not an integer or out of range
		SSCAN s 0 COUNT 0 -> -ERR syntax error
		SSCAN s 0 COUNT -> -ERR syntax error
		SSCAN s 0 TYPE set -> -ERR syntax error
		SSCAN s 9007199254740991 FOO -> -ERR syntax error
		SREM s a
		SADD s _
		SSCAN s 0 MATCH * -> *2 $1 0 *1 $0 _
		SSCAN s 0 COUNT 9223372036854775807 -> *2 $1 0 *1 $0 _`,
	"algebra": `
		SADD a 1 2 3 4
		SADD b 2 4 6
		SADD c 4 5
		SINTER a -> *4 $1 1 $1 2 $1 3 $1 4
		SINTER a b -> *2 $1 2 $1 4
		SINTER a b c a -> *1 $1 4
		SINTER a no b -> *0
		SUNION a no b c -> *6 $1 1 $1 2 $1 3 $1 4 $1 5 $1 6
		SUNION no -> *0
		SDIFF a -> *4 $1 1 $1 2 $1 3 $1 4
		SDIFF a b no c -> *2 $1 1 $1 3
		SDIFF a b a -> *0
		SDIFF a b b -> *2 $1 1 $1 3
		SDIFF no a -> *0
		SINTERCARD 2 a b -> :2
		SINTERCARD 2 a b LIMIT 1 -> :1
		SINTERCARD 2 a b limit 1 LIMIT 0 -> :2
		SINTERCARD 1 a LIMIT 9 -> :4
		SINTERCARD 2 a no -> :0
		SINTERCARD 0 a -> -ERR numkeys should be greater than 0
		SINTERCARD x a -> -ERR numkeys should be greater than 0
		SINTERCARD 3 a b -> -ERR Number of keys can't be greater than number of args
		SINTERCARD 9223372036854775807 a -> -ERR Number of keys can't be greater than number of args
		SINTERCARD 1 a b -> -ERR syntax error
		SINTERCARD 1 a LIMIT -> -ERR syntax error
		SINTERCARD 1 a LIMIT 1 LIMIT -> -ERR syntax error
		SINTERCARD 1 a LIMIT -1 -> -ERR LIMIT can't be negative
		SINTERCARD 1 a LIMIT x -> -ERR LIMIT can't be negative
		SET text v
		SINTER no text -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SUNION a text -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SDIFF no text -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SINTERCARD 2 no text -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SINTERSTORE x no text -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"stored algebra": `
		SADD a 1 2 3
		SADD b 2 3 4
		SET to text EX 100
		SINTERSTORE to a b -> :2
		SMEMBERS to -> *2 $1 2 $1 3
		TTL to -> :-1
		EXPIRE to 100
		SUNIONSTORE to a b -> :4
		TTL to -> :-1
		SDIFFSTORE to a b -> :1
		SMEMBERS to -> *1 $1 1
		SUNIONSTORE a a b -> :4
		SDIFFSTORE a a b -> :1
		SMEMBERS a -> *1 $1 1
		SDIFFSTORE a b a -> :3
		SINTERSTORE a a a -> :3
		SMEMBERS a -> *3 $1 2 $1 3 $1 4
		SINTERSTORE a a no -> :0
		EXISTS a -> :0
		SET text v
		SDIFFSTORE text b b -> :0
		EXISTS text -> :0
		SUNIONSTORE text no -> :0`,
}

func TestSets(t *testing.T) { tellStories(t, setStories) }

// A few integers are in the order of their values too, as Redis keeps them.
func TestSetRepliesInRESP3(t *testing.T) {
	compareRESP3(t, "SMEMBERS s", "SADD s 10 9 -3 200", "SMEMBERS s", "SINTER s", "SUNION s no", "SDIFF s", "SMISMEMBER s 1", "SSCAN s 0 COUNT 100",
		"SADD one a", "SRANDMEMBER one", "SRANDMEMBER one 1", "SRANDMEMBER one -2", "SRANDMEMBER no 1", "SPOP one 0", "SPOP one 1", "SPOP one", "SPOP no 1",
		"OBJECT ENCODING s", "SADD s x", "OBJECT ENCODING s")
}

// An SADD of what is there is a write all the same: a removal that came before it, on a replica that did not know of it, loses against
// it.
func TestAddOutlivesAnEarlierRemovalElsewhere(t *testing.T) {
	here, there := newStore(t), newStore(t)
	for _, s := range []*store{here, there} {
		s.do("SADD", "s", "a")
	}
	there.do("SREM", "s", "a")
	here.forwardTime(1)
	if got := show(here.do("SADD", "s", "a")); got != ":0" {
		t.Error(got)
	}
	reads := object.ReadSet{Keys: []object.KeyRef{ref("s")}, Elements: []object.ElementRef{{Key: 0}}}
	merged := here.load(&reads, 0, here.now)
	other := there.load(&reads, 0, here.now)
	if _, err := merged.Merge(&other); err != nil {
		t.Fatal(err)
	}
	if _, ok := merged.Element(object.Member([]byte("a"))); !ok {
		t.Error("the member is gone")
	}
}

// Many names of one large set among many keys must not cost their product, which would take minutes.
func TestAlgebraOfManyKeys(t *testing.T) {
	size := testseed.Size(20_000, 500)
	s := newStore(t)
	large := []string{"SADD", "large"}
	for i := range size {
		large = append(large, fmt.Sprint("member ", i))
	}
	s.do(large...)
	in := &object.Input{Stamp: object.Stamp{HLC: s.now + 1, Node: testNode, Inc: 1}}
	for name, want := range map[string]int{"SDIFF": 0, "SUNION": size, "SINTER": 0} {
		line := []string{name, "large"}
		for i := range size {
			line = append(line, fmt.Sprint("k", i), "large")
		}
		op, _ := s.parse(byteArgs(line))
		reads := op.Reads()
		v := &object.View{Keys: make([]object.KeyState, len(reads.Keys))}
		v.Keys[0] = s.load(&reads, 0, in.Stamp.HLC)
		var members int
		cpu := testenv.CPUTime(t, func() { members = len(op.Eval(in, v, new(object.Mutation)).Elems) })
		if members != want {
			t.Errorf("%s gives %d members, want %d", name, members, want)
		}
		testenv.FullOnly(t, "CPU time of "+name, func() {
			if cpu > 20*time.Second {
				t.Errorf("%s uses %v of CPU time", name, cpu)
			}
		})
	}
}
