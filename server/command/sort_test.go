package command_test

import "testing"

// sortStories are told to Rondo and to a real redis-server.
var sortStories = map[string]string{
	"numbers": `
		RPUSH l 3 1 2 10 -1 1.5 -> :6
		SORT l -> *6 $2 -1 $1 1 $3 1.5 $1 2 $1 3 $2 10
		SORT l DESC -> *6 $2 10 $1 3 $1 2 $3 1.5 $1 1 $2 -1
		SORT l ALPHA -> *6 $2 -1 $1 1 $3 1.5 $2 10 $1 2 $1 3
		SORT l LIMIT 1 2 -> *2 $1 1 $3 1.5
		SORT l LIMIT -1 2 -> *2 $2 -1 $1 1
		SORT l LIMIT 2 -1 DESC -> *4 $1 2 $3 1.5 $1 1 $2 -1
		SORT l LIMIT 9 2 -> *0
		SORT l BY nosort -> *6 $1 3 $1 1 $1 2 $2 10 $2 -1 $3 1.5
		SORT l BY nosort LIMIT 1 3 -> *3 $1 1 $1 2 $2 10
		SORT l BY nosort DESC -> *6 $3 1.5 $2 -1 $2 10 $1 2 $1 1 $1 3
		SORT l BY nosort DESC LIMIT 4 3 -> *2 $1 1 $1 3
		SORT l BY nosort LIMIT -1 1 -> *1 $1 3
		SORT l BY nosort LIMIT 1 0 -> *0
		SORT l BY nosort LIMIT 6 1 -> *0
		SORT no BY nosort LIMIT 0 1 -> *0
		SORT l GET # GET # LIMIT 0 1 -> *2 $2 -1 $2 -1
		SORT_RO l LIMIT 0 1 -> *1 $2 -1
		SORT no -> *0
		SORT_RO no -> *0
		RPUSH l x -> :7
		SORT l -> -ERR One or more scores can't be converted into double
		SORT l ALPHA DESC -> *7 $1 x $1 3 $1 2 $2 10 $3 1.5 $1 1 $2 -1`,
	"other types": `
		SADD s 3 20 1 -> :3
		SORT s -> *3 $1 1 $1 3 $2 20
		SORT s ALPHA -> *3 $1 1 $2 20 $1 3
		ZADD z 1 30 2 4 3 5 -> :3
		SORT z -> *3 $1 4 $1 5 $2 30
		SORT z BY nosort -> *3 $2 30 $1 4 $1 5
		SORT z BY nosort DESC -> *3 $1 5 $1 4 $2 30
		SORT z BY nosort DESC LIMIT 0 1 -> *1 $1 5
		SORT z BY nosort LIMIT 1 5 -> *2 $1 4 $1 5
		SORT z BY nosort LIMIT 3 1 -> *0
		SORT s BY nosort LIMIT 1 1 -> *1 $1 3
		SET v 1 -> +OK
		SORT v BY nosort LIMIT 0 1 -> -WRONGTYPE Operation against a key holding the wrong kind of value
		SORT v -> -WRONGTYPE Operation against a key holding the wrong kind of value
		HSET h a 1 -> :1
		SORT h -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"arguments": `
		RPUSH l 2 1 -> :2
		SORT l FOO -> -ERR syntax error
		SORT l LIMIT 1 -> -ERR syntax error
		SORT l LIMIT a 1 -> -ERR value is not an integer or out of range
		SORT l STORE -> -ERR syntax error
		SORT_RO l STORE to -> -ERR syntax error
		SORT l BY -> -ERR syntax error`,
	"patterns": `
		SADD {t}s a b c d -> :4
		MSET {t}w:a 3 {t}w:b -1 {t}w:c 3 {t}n:a x {t}n:c m {t}n:d o {t}e:a-> arrow -> +OK
		HSET {t}h:a f 2 g A -> :2
		HSET {t}h:b f 1 -> :1
		SORT {t}s BY {t}w:* -> *4 $1 b $1 d $1 a $1 c
		SORT_RO {t}s BY {t}w:* DESC LIMIT 0 3 -> *3 $1 c $1 a $1 d
		SORT {t}s BY {t}n:* ALPHA -> *4 $1 b $1 c $1 d $1 a
		SORT {t}s BY {t}n:* -> -ERR One or more scores can't be converted into double
		SORT {t}s BY {t}h:*->f GET # GET {t}h:*->g LIMIT 2 2 -> *4 $1 b $-1 $1 a $1 A
		SORT {t}s BY {t}h:* -> *4 $1 a $1 b $1 c $1 d
		SORT {t}s ALPHA LIMIT 0 1 GET {t}e:*-> GET {t}w:*->f GET {t}h:* GET plain -> *4 $5 arrow $-1 $-1 $-1
		SORT {t}s ALPHA LIMIT 0 1 GET plain -> *1 $-1
		SORT {t}s BY {t}w:* BY nosort GET {t}n:* STORE {t}to -> :4
		LRANGE {t}to 0 -1 -> *4 $1 x $0 _ $1 m $1 o
		SORT {t}no BY {t}w:* STORE {t}to -> :0
		EXISTS {t}to -> :0
		SORT {t}w:a BY {t}w:* -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
	"stored": `
		RPUSH l 3 1 2 -> :3
		SORT l STORE to -> :3
		LRANGE to 0 -1 -> *3 $1 1 $1 2 $1 3
		SORT l DESC STORE l -> :3
		LRANGE l 0 -1 -> *3 $1 3 $1 2 $1 1
		SORT no STORE to -> :0
		EXISTS to -> :0
		SADD s b a c -> :3
		SORT s BY nosort STORE to -> :3
		LRANGE to 0 -1 -> *3 $1 a $1 b $1 c
		SORT s BY nosort DESC STORE to -> :3
		LRANGE to 0 -1 -> *3 $1 c $1 b $1 a
		SET x v -> +OK
		SORT l LIMIT 0 1 GET # GET # STORE x -> :2
		LRANGE x 0 -1 -> *2 $1 1 $1 1`,
}

func TestSortStories(t *testing.T) { tellStories(t, sortStories) }
