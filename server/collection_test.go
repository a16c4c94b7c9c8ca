package server

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// Words of the stories below: each % is replaced by a prefix, for keys of its own.
func tellLines(t *testing.T, c *client, prefix, story string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(story)) {
		words, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
		c.want(want, strings.Fields(strings.ReplaceAll(words, "%", prefix))...)
	}
}

const (
	crossSlotReply = "-CROSSSLOT Keys in request don't hash to the same slot"
	wrongTypeReply = "-WRONGTYPE Operation against a key holding the wrong kind of value"
)

// A node that is alone runs commands on several collections whatever their slots, on both ports and in transactions.
func TestCollectionsAlone(t *testing.T) {
	r := newRig(t)
	for prefix, addr := range map[string]string{"a": r.cluster, "b": r.forward} {
		tellLines(t, r.dial(addr), prefix, `
			SADD %x 1 2 3 -> :3
			SADD %y 2 3 4 -> :3
			SINTER %x %y -> ["2" "3"]
			SUNION %x %no %y -> ["1" "2" "3" "4"]
			SDIFF %x %y -> ["1"]
			SINTERCARD 2 %x %y -> :2
			SUNIONSTORE %z %x %y -> :4
			SDIFFSTORE %z %z %x -> :1
			SMOVE %x %z 1 -> :1
			SMEMBERS %z -> ["1" "4"]
			HSET %h a 1 b 2 -> :2
			COPY %h %g -> :1
			RENAME %h %z -> OK
			HGETALL %z -> ["a" "1" "b" "2"]
			SINTER %x %z -> `+wrongTypeReply+`
			MULTI -> OK
			HSET %z c 3 -> QUEUED
			EXISTS %z %h %g -> QUEUED
			HLEN %z -> QUEUED
			SINTERSTORE %z %x %y -> QUEUED
			TYPE %z -> QUEUED
			SISMEMBER %z 2 -> QUEUED
			DEL %z -> QUEUED
			SCARD %z -> QUEUED
			HSET %z d 4 -> QUEUED
			HGETALL %z -> QUEUED
			EXEC -> [:1 :2 :3 :2 set :1 :1 :0 :1 ["d" "4"]]
			WATCH %x %z -> OK
			HSET %z d 4 -> :0
			MULTI -> OK
			SADD %x 9 -> QUEUED
			EXEC -> nilarray
			SISMEMBER %x 9 -> :0
			WATCH %z -> OK
			HSET %z d 5 -> :0
			HDEL %z e -> :0
			UNWATCH -> OK
			WATCH %z -> OK
			HGET %z d -> "5"
			MULTI -> OK
			HINCRBY %z d 1 -> QUEUED
			EXEC -> [:6]`)
	}
}

// On a ring of several nodes the commands on one slot run wherever the client asks, and those over several slots are refused.
func TestCollectionsOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		for i, r := range w.servers {
			tellLines(t, r.dialForward(), string(rune('a'+i)), `
			HSET %h f 1 g 2 -> :2
			HGET %h f -> "1"
			HMGET %h g no f -> ["2" nil "1"]
			HLEN %h -> :2
			HGETALL %h -> ["f" "1" "g" "2"]
			HINCRBY %h f 4 -> :5
			TYPE %h -> hash
			GET %h -> `+wrongTypeReply+`
			HDEL %h f g -> :2
			EXISTS %h -> :0
			SADD {%}x 1 2 3 -> :3
			SADD {%}y 2 3 4 -> :3
			SADD %z 3 -> :1
			SINTER {%}x {%}y -> ["2" "3"]
			SINTERCARD 2 {%}x {%}y LIMIT 1 -> :1
			SUNIONSTORE {%}z {%}x {%}y -> :4
			SUNIONSTORE {%}z {%}x -> :3
			SMEMBERS {%}z -> ["1" "2" "3"]
			SINTER {%}x %z -> ["3"]
			SUNION {%}x %z -> ["1" "2" "3"]
			SDIFFSTORE %d {%}x %z -> :2
			SINTERCARD 2 {%}x %z -> :1
			SMOVE %d {%}y 1 -> :1
			RENAME {%}x {%}r -> OK
			SMEMBERS {%}r -> ["1" "2" "3"]
			SCARD {%}r -> :3
			MULTI -> OK
			SADD %z 4 -> QUEUED
			HSET %h f 1 -> QUEUED
			EXISTS %z %h -> QUEUED
			SCARD %z -> QUEUED
			DEL %z -> QUEUED
			SADD %z 5 -> QUEUED
			SMEMBERS %z -> QUEUED
			EXEC -> [:1 :1 :2 :2 :1 :1 ["5"]]
			MULTI -> OK
			SINTER {%}r %z -> QUEUED
			EXEC -> [[]]
			WATCH %h -> OK
			HSET %h f 2 -> :0
			MULTI -> OK
			HSET %h f 3 -> QUEUED
			EXEC -> nilarray
			WATCH %h -> OK
			MULTI -> OK
			HSET %h f 3 -> QUEUED
			EXEC -> [:0]
			HGET %h f -> "3"`)
			if info := show(r.dialForward().do("KEYINFO", string(rune('a'+i))+"h")); strings.Count(info, `"type" "hash"`) != 3 {
				t.Errorf("KEYINFO does not show a hash on 3 replicas: %s", info)
			}
		}
	})
}

// SCAN TYPE knows the type of a collection without its elements.
func TestScanByType(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.do("SET", "string", "v")
	c.do("HSET", "hash", "a", "1")
	c.do("SADD", "set", "m")
	c.do("SADD", "emptied", "m")
	c.do("SREM", "emptied", "m")
	c.do("HSET", "replaced", "a", "1")
	c.do("DEL", "replaced")
	c.do("SADD", "replaced", "m")
	for kind, want := range map[string][]string{
		"string": {"string"}, "hash": {"hash"}, "set": {"replaced", "set"}, "SET": {"replaced", "set"}, "list": nil, "zset": nil, "nothing": nil,
	} {
		var got []string
		for _, v := range c.do("SCAN", "0", "COUNT", "1000", "TYPE", kind).Elems[1].Elems {
			got = append(got, v.Str)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("SCAN TYPE %s: %q, want %q", kind, got, want)
		}
	}
	c.want(":4", "DBSIZE")
}

// A long reply is written piece by piece, in the same form as a short one.
func TestLongReplyOfPairs(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.do("HELLO", "3")
	long := strings.Repeat("x", DirectBulk)
	for _, value := range []string{"v", long} {
		c.do("HSET", "h", "a", value)
		c.want(`[["a" "`+value+`"] ["a" "`+value+`"]]`, "HRANDFIELD", "h", "-2", "WITHVALUES")
		c.want(`{"a" "`+value+`"}`, "HGETALL", "h")
	}
}
