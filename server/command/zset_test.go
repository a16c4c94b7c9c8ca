package command_test

import "testing"

// sortedSetStories are told to Rondo and to a real redis-server.
var sortedSetStories = map[string]string{
	"members": `
		ZADD z 1 a 2 b -> :2
		ZADD z 1.5 a 3 c 4 c -> :1
		ZSCORE z a -> $3 1.5
		ZSCORE z c -> $1 4
		ZSCORE z no -> $-1
		ZSCORE no a -> $-1
		ZMSCORE z c no a c -> *4 $1 4 $-1 $3 1.5 $1 4
		ZMSCORE no a b -> *2 $-1 $-1
		ZCARD z -> :3
		ZCARD no -> :0
		ZRANGE z 0 -1 WITHSCORES -> *6 $1 a $3 1.5 $1 b $1 2 $1 c $1 4
		TYPE z -> +zset
		ZADD z CH 1 a 5 d 2 b -> :2
		ZADD z CH 1 x 2 x -> :2
		ZSCORE z x -> $1 2
		ZREM z x no x -> :1
		ZADD z NX 9 a 9 e -> :1
		ZADD z XX 7 e 7 f -> :0
		ZADD z GT CH 6 e 8 a -> :1
		ZADD z LT CH 6 e 9 a -> :1
		ZADD z GT 1 new -> :1
		ZMSCORE z a e f new -> *4 $1 8 $1 6 $-1 $1 1
		ZADD z INCR 2 a -> $2 10
		ZADD z NX INCR 2 a -> $-1
		ZADD z XX INCR 2 no -> $-1
		ZADD z GT INCR -2 a -> $-1
		ZADD z XX CH INCR 0.25 a -> $5 10.25
		ZINCRBY z 0.1 a -> $5 10.35
		ZINCRBY z -inf a -> $4 -inf
		ZINCRBY z inf a -> -ERR resulting score is not a number (NaN)
		ZADD z INCR inf a -> -ERR resulting score is not a number (NaN)
		ZSCORE z a -> $4 -inf
		ZINCRBY other 3 m -> $1 3
		ZREM z a b c d e new -> :6
		EXISTS z -> :0
		ZREM z a -> :0`,
	"numbers": `
		ZADD z nan a -> -ERR value is not a valid float
		ZADD z 1e400 a -> -ERR value is not a valid float
		ZADD z _ a -> -ERR value is not a valid float
		ZADD z 1 _ -> :1
		ZSCORE z _ -> $1 1`,
	"arguments": `
		ZADD z 1 -> -ERR wrong number of arguments for 'zadd' command
		ZADD z 1 a 2 -> -ERR syntax error
		ZADD z NX 1 -> -ERR syntax error
		ZADD z NX XX 1 a -> -ERR XX and NX options at the same time are not compatible
		ZADD z NX GT 1 a -> -ERR GT, LT, and/or NX options at the same time are not compatible
		ZADD z GT LT 1 a -> -ERR GT, LT, and/or NX options at the same time are not compatible
		ZADD z INCR 1 a 2 b -> -ERR INCR option supports a single increment-element pair
		ZADD z FOO 1 a -> -ERR syntax error
		ZADD z CH NX -> -ERR syntax error
		ZINCRBY z a 1 -> -ERR value is not a valid float
		ZINCRBY z NX 1 -> -ERR syntax error
		ZCOUNT z a 1 -> -ERR min or max is not a float
		ZCOUNT z 1 (b -> -ERR min or max is not a float
		ZLEXCOUNT z a + -> -ERR min or max not valid string range item
		ZRANGE z a 1 -> -ERR value is not an integer or out of range
		ZRANGE z 0 1 LIMIT 0 1 -> -ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX
		ZRANGE z 0 1 LIMIT 0 -1 -> *0
		ZRANGE z 0 1 LIMIT 0 -> -ERR syntax error
		ZRANGE z 0 1 BYSCORE LIMIT a 1 -> -ERR value is not an integer or out of range
		ZRANGE z - + BYLEX WITHSCORES -> -ERR syntax error, WITHSCORES not supported in combination with BYLEX
		ZRANGE z 0 1 BYSCORE BYLEX -> -ERR syntax error
		ZRANGE z 0 1 REV REV -> -ERR syntax error
		ZREVRANGE z 0 1 REV -> -ERR syntax error
		ZRANGEBYSCORE z 0 1 REV -> -ERR syntax error
		ZRANGESTORE to z 0 1 WITHSCORES -> -ERR syntax error
		ZPOPMIN z 1 2 -> -ERR syntax error
		ZPOPMIN z -1 -> -ERR value is out of range, must be positive
		ZPOPMIN z a -> -ERR value is out of range, must be positive
		ZMPOP 0 z MIN -> -ERR numkeys should be greater than 0
		ZMPOP a z MIN -> -ERR numkeys should be greater than 0
		ZMPOP 1 z FOO -> -ERR syntax error
		ZMPOP 2 z MIN -> -ERR syntax error
		ZMPOP 1 z MIN COUNT 0 -> -ERR count should be greater than 0
		ZMPOP 1 z MIN COUNT -> -ERR syntax error
		ZMPOP 1 z MIN COUNT 1 COUNT 2 -> -ERR syntax error
		ZUNION 0 z -> -ERR at least 1 input key is needed for 'zunion' command
		ZUNION a z -> -ERR value is not an integer or out of range
		ZUNION 2 z -> -ERR syntax error
		ZUNIONSTORE to 0 z -> -ERR at least 1 input key is needed for 'zunionstore' command
		ZINTERCARD 0 z -> -ERR at least 1 input key is needed for 'zintercard' command
		ZDIFF 1 z WEIGHTS 1 -> -ERR syntax error
		ZUNION 1 z WEIGHTS a -> -ERR weight value is not a float
		ZUNION 1 z WEIGHTS -> -ERR syntax error
		ZUNION 1 z AGGREGATE FOO -> -ERR syntax error
		ZUNIONSTORE to 1 z WITHSCORES -> -ERR syntax error
		ZINTERCARD 1 z LIMIT -1 -> -ERR LIMIT can't be negative
		ZINTERCARD 1 z LIMIT a -> -ERR LIMIT can't be negative
		SET s v -> +OK
		ZUNION 1 s WEIGHTS a -> -WRONGTYPE Operation against a key holding the wrong kind of value
		ZUNION 2 z s -> -WRONGTYPE Operation against a key holding the wrong kind of value
		ZMPOP 2 s z MIN -> -WRONGTYPE Operation against a key holding the wrong kind of value
		ZMPOP 2 z s MIN -> -WRONGTYPE Operation against a key holding the wrong kind of value
		ZADD s 1 a -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"ranges": `
		ZADD z 1 a 2 b 2 bb 3 c 4 d 5 e -> :6
		ZRANGE z 1 2 -> *2 $1 b $2 bb
		ZRANGE z -2 -1 -> *2 $1 d $1 e
		ZRANGE z 4 2 -> *0
		ZRANGE z 9 10 -> *0
		ZRANGE z -100 0 -> *1 $1 a
		ZRANGE z 0 1 REV -> *2 $1 e $1 d
		ZREVRANGE z 0 1 WITHSCORES -> *4 $1 e $1 5 $1 d $1 4
		ZRANGE z 2 4 BYSCORE -> *4 $1 b $2 bb $1 c $1 d
		ZRANGE z (2 4 BYSCORE -> *2 $1 c $1 d
		ZRANGE z 2 (4 BYSCORE LIMIT 1 1 -> *1 $2 bb
		ZRANGE z 4 2 BYSCORE REV -> *4 $1 d $1 c $2 bb $1 b
		ZRANGE z +inf -inf BYSCORE REV LIMIT 1 2 -> *2 $1 d $1 c
		ZRANGE z 2 4 BYSCORE REV -> *0
		ZRANGEBYSCORE z -inf +inf LIMIT 4 -1 -> *2 $1 d $1 e
		ZRANGEBYSCORE z -inf +inf LIMIT -1 2 -> *0
		ZRANGEBYSCORE z -inf +inf LIMIT 0 0 -> *0
		ZREVRANGEBYSCORE z (5 (1 WITHSCORES LIMIT 0 2 -> *4 $1 d $1 4 $1 c $1 3
		ZCOUNT z 2 4 -> :4
		ZCOUNT z (2 (3 -> :0
		ZCOUNT z _ 1 -> :1
		ZCOUNT no 1 2 -> :0
		ZRANK z bb -> :2
		ZREVRANK z bb -> :3
		ZRANK z no -> $-1
		ZRANK no a -> $-1
		ZRANGE no 0 -1 -> *0
		ZRANGESTORE to z 1 3 -> :3
		ZRANGE to 0 -1 WITHSCORES -> *6 $1 b $1 2 $2 bb $1 2 $1 c $1 3
		ZRANGESTORE to z 4 2 BYSCORE REV LIMIT 0 1 -> :1
		ZRANGE to 0 -1 WITHSCORES -> *2 $1 d $1 4
		ZRANGESTORE z z 0 3 -> :4
		ZCARD z -> :4
		ZRANGESTORE to no 0 1 -> :0
		EXISTS to -> :0
		ZREMRANGEBYRANK z -1 -1 -> :1
		ZREMRANGEBYSCORE z (1 2 -> :2
		ZREMRANGEBYRANK z 0 -1 -> :1
		EXISTS z -> :0`,
	"names": `
		ZADD z 0 a 0 b 0 c 0 d 0 _ -> :5
		ZRANGEBYLEX z - + -> *5 $0 _ $1 a $1 b $1 c $1 d
		ZRANGEBYLEX z [b + -> *3 $1 b $1 c $1 d
		ZRANGEBYLEX z (b (d -> *1 $1 c
		ZRANGEBYLEX z + - -> *0
		ZRANGEBYLEX z - [c LIMIT 1 2 -> *2 $1 a $1 b
		ZREVRANGEBYLEX z [c [b -> *2 $1 c $1 b
		ZREVRANGEBYLEX z + - LIMIT 0 2 -> *2 $1 d $1 c
		ZRANGE z [b [c BYLEX -> *2 $1 b $1 c
		ZRANGE z (c - BYLEX REV -> *3 $1 b $1 a $0 _
		ZLEXCOUNT z [b + -> :3
		ZLEXCOUNT z - + -> :5
		ZLEXCOUNT z [c [b -> :0
		ZREMRANGEBYLEX z [b (d -> :2
		ZRANGE z 0 -1 -> *3 $0 _ $1 a $1 d`,
	"pops": `
		ZADD z 1 a 2 b 3 c 4 d 5 e 6 f -> :6
		ZPOPMIN z -> *2 $1 a $1 1
		ZPOPMAX z -> *2 $1 f $1 6
		ZPOPMIN z 2 -> *4 $1 b $1 2 $1 c $1 3
		ZPOPMAX z 0 -> *0
		ZMPOP 2 no z MIN -> *2 $1 z *1 *2 $1 d $1 4
		ZMPOP 2 z no MAX COUNT 5 -> *2 $1 z *1 *2 $1 e $1 5
		EXISTS z -> :0
		ZPOPMIN z -> *0
		ZPOPMAX z 2 -> *0
		ZMPOP 1 z MIN -> *-1
		ZADD z 1 a -> :1
		ZRANDMEMBER z -> $1 a
		ZRANDMEMBER z 5 WITHSCORES -> *2 $1 a $1 1
		ZRANDMEMBER z -2 -> *2 $1 a $1 a
		ZRANDMEMBER no -> $-1
		ZRANDMEMBER no 2 -> *0`,
	"combinations": `
		ZADD x 1 a 2 b 3 c -> :3
		ZADD y 10 b 20 c 30 d -> :3
		SADD s c d -> :2
		ZUNION 2 x y -> *4 $1 a $1 b $1 c $1 d
		ZUNION 2 x y WITHSCORES -> *8 $1 a $1 1 $1 b $2 12 $1 c $2 23 $1 d $2 30
		ZUNION 2 x x WITHSCORES -> *6 $1 a $1 2 $1 b $1 4 $1 c $1 6
		ZUNION 3 x y s WEIGHTS 1 2 -1 WITHSCORES -> *8 $1 a $1 1 $1 b $2 22 $1 c $2 42 $1 d $2 59
		ZUNION 2 x y AGGREGATE MAX WITHSCORES -> *8 $1 a $1 1 $1 b $2 10 $1 c $2 20 $1 d $2 30
		ZUNION 2 x y WEIGHTS 10 1 AGGREGATE MIN WITHSCORES -> *8 $1 a $2 10 $1 b $2 10 $1 c $2 20 $1 d $2 30
		ZINTER 2 x y WITHSCORES -> *4 $1 b $2 12 $1 c $2 23
		ZINTER 3 x y s WEIGHTS 1 2 3 WITHSCORES -> *2 $1 c $2 46
		ZINTER 2 x no -> *0
		ZDIFF 2 x y WITHSCORES -> *2 $1 a $1 1
		ZDIFF 2 x x -> *0
		ZDIFF 2 s y -> *0
		ZINTERCARD 2 x y -> :2
		ZINTERCARD 2 x y LIMIT 1 -> :1
		ZINTERCARD 2 x y LIMIT 0 -> :2
		ZUNIONSTORE x 2 x y -> :4
		ZRANGE x 0 -1 WITHSCORES -> *8 $1 a $1 1 $1 b $2 12 $1 c $2 23 $1 d $2 30
		ZINTERSTORE to 2 x y AGGREGATE MIN -> :3
		ZRANGE to 0 -1 WITHSCORES -> *6 $1 b $2 10 $1 c $2 20 $1 d $2 30
		ZDIFFSTORE to 2 x y -> :1
		ZRANGE to 0 -1 WITHSCORES -> *2 $1 a $1 1
		ZDIFFSTORE to 2 x x -> :0
		EXISTS to -> :0
		ZADD i inf a -inf b -> :2
		ZUNION 2 i i WEIGHTS 1 -1 WITHSCORES -> *4 $1 a $1 0 $1 b $1 0
		ZUNION 1 i WEIGHTS 0 WITHSCORES -> *4 $1 a $1 0 $1 b $1 0`,
}

func TestSortedSetStories(t *testing.T) { tellStories(t, sortedSetStories) }

func TestSortedSetRepliesInRESP3(t *testing.T) {
	compareRESP3(t, "ZADD z 1 a 2.5 b inf c 4 d 5 e", "ZSCORE z b", "ZSCORE z no", "ZMSCORE z c no", "ZADD z INCR 1 a", "ZADD z NX INCR 1 a", "ZINCRBY z 0.125 b",
		"ZRANGE z 0 -1", "ZRANGE z 0 -1 WITHSCORES", "ZREVRANGEBYSCORE z inf 0 WITHSCORES LIMIT 0 2", "ZRANGE no 0 -1 WITHSCORES", "ZRANK z no", "ZSCAN z 0", "ZUNION 2 z z WITHSCORES",
		"ZDIFF 1 z", "ZADD one 1 a", "ZRANDMEMBER one 100 WITHSCORES", "ZRANDMEMBER one 100", "ZRANDMEMBER one", "ZRANDMEMBER no", "ZPOPMIN z", "ZPOPMIN z 1", "ZPOPMAX z 2", "ZPOPMAX no", "ZPOPMAX no 1", "ZMPOP 1 z MIN", "ZMPOP 1 z MIN")
}

// Increments of integers by integers are written as such. Others are written as scores.
func TestScoresThatCount(t *testing.T) {
	for _, c := range []struct {
		line, reply string
		counts      bool
	}{
		{"ZINCRBY z 2 a", "$1 7", true}, {"ZINCRBY z -2 new", "$2 -2", true}, {"ZADD z INCR 2 a", "$1 7", true},
		{"ZADD z GT INCR -2 a", "$-1", false}, {"ZADD z XX INCR 0 a", "$1 5", true},
		{"ZINCRBY z 0.5 a", "$3 5.5", false}, {"ZINCRBY z 1 half", "$3 1.5", false},
		{"ZINCRBY z inf a", "$3 inf", false}, {"ZADD z 2 a", ":0", false},
	} {
		s := newStore(t)
		s.do("ZADD", "z", "5", "a", "0.5", "half")
		op, _ := s.parse(byteArgs(words(c.line)))
		if got := show(s.run(op)); got != c.reply {
			t.Errorf("%s: %s, want %s", c.line, got, c.reply)
		}
		counts := false
		for i := range s.last.Changes {
			counts = counts || s.last.Changes[i].Add
		}
		if counts != c.counts {
			t.Errorf("%s: counts %v", c.line, counts)
		}
	}
}
