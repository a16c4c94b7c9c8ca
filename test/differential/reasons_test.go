//go:build blackbox

package differential

import (
	"slices"
	"strings"
	"testing"
)

// TestReasons sends commands whose replies differ for a reason and leave the
// databases different, which is why random scripts leave them out. Each must
// be excused by the reason named, and by a reply that differs.
func TestReasons(t *testing.T) {
	if againstItself() {
		t.Skip("SKIPPED: redis-server has no reason to differ from itself")
	}
	cases := []struct {
		port   Port
		reason string
		script [][]string
	}{
		{Default, "both", [][]string{{"READONLY"}}},
		{Default, "both", [][]string{{"CLUSTER", "SLOTS"}}},
		{Cluster, "alone", [][]string{{"MSET", "a", "1", "b", "2"}}},
		{Cluster, "alone", [][]string{{"SET", "a", "1"}, {"RENAME", "a", "b"}}},
		{Cluster, "alone", [][]string{{"SELECT", "1"}}},
		{Cluster, "alone", [][]string{{"SET", "a", "1"}, {"COPY", "a", "a", "DB", "1"}}},
		{Cluster, "alone", [][]string{{"MULTI"}, {"SET", "a", "1"}, {"SET", "b", "1"}, {"EXEC"}}},
		{Cluster, "aborted", [][]string{{"MULTI"}, {"SET", "a", "1"}, {"SET", "b", "1"}, {"NOTHING"}, {"EXEC"}}},
		{Cluster, "mode", [][]string{{"HELLO", "3"}}},
		{RingDefault, "own-slots", [][]string{strings.Fields("MSET a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1 i 1 j 1 k 1 l 1 m 1 n 1 o 1 p 1"), {"DBSIZE"}}},
		{RingDefault, "ring-mode", [][]string{{"HELLO", "3"}}},
		{Ring, "copies", [][]string{{"SET", "a", "1"}, {"WAIT", "0", "0"}}},
		{Forward, "grown", [][]string{{"WATCH", "a"}, {"BITFIELD", "a", "OVERFLOW", "FAIL", "SET", "u8", "#2", "284"}, {"MULTI"}, {"EXEC"}}},
		{Cluster, "sort-patterns", [][]string{{"SADD", "a", "1"}, {"SORT", "a", "BY", "w*"}}},
		{Forward, "minus-zero", [][]string{{"ZADD", "a", "-0", strings.Repeat("n", 65)}, {"ZRANGE", "a", "0", "-1", "WITHSCORES"}}},
		{Forward, "minus-zero", [][]string{{"ZADD", "a", "-0", strings.Repeat("n", 65)}, {"BZPOPMIN", "a", "1"}}},
		{Forward, "sort-errno", [][]string{{"RPUSH", "a", "1.5"}, {"MULTI"}, {"SCAN", "18446744073709551616"}, {"SORT", "a"}, {"EXEC"}}},
		{Forward, "cached-count", [][]string{{"PFADD", "a", "1"}, {"PFCOUNT", "a"}, {"GET", "a"}}},
		{Forward, "switch", [][]string{{"MULTI"}, {"GET", "a"}, {"HELLO", "3"}, {"EXEC"}}},
		{Forward, "later", [][]string{{"SET", "a", "1"}, {"SET", "a", "2", "IFEQ", "1"}}},
		{Cluster, "later", [][]string{{"SET", "a", "1"}, {"SET", "a", "2", "IFNE", "1"}}},
		{Forward, "later", [][]string{{"SET", "a", "1"}, {"DELEX", "a", "IFEQ", "1"}}},
		{Forward, "stream-trim", [][]string{{"XADD", "a", "1", "f", "v"}, {"XADD", "a", "2", "f", "v"}, {"XTRIM", "a", "MAXLEN", "~", "1"}}},
		{Forward, "stream-lag", [][]string{
			{"XGROUP", "CREATE", "a", "g", "0", "MKSTREAM", "ENTRIESREAD", "0"}, {"XADD", "a", "1", "f", "v"}, {"XADD", "a", "MAXLEN", "1", "2", "f", "v"}, {"XINFO", "GROUPS", "a"},
		}},
		{Forward, "stream-block", [][]string{{"EVAL", "return redis.pcall('XREAD', 'BLOCK', 1, 'STREAMS', 'a', 0)", "0"}}},
		{Forward, "stream-consumer", [][]string{
			{"XGROUP", "CREATE", "a", "g", "0", "MKSTREAM"}, {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "a", ">"}, {"XGROUP", "CREATECONSUMER", "a", "g", "c"},
		}},
		{Forward, "client-later", [][]string{{"CLIENT", "NO-TOUCH", "on"}}},
		{Cluster, "refused", [][]string{{"CLUSTER", "BUMPEPOCH"}}},
		{Ring, "refused", [][]string{{"SWAPDB", "0", "1"}}},
		{Forward, "refused", [][]string{{"BGREWRITEAOF"}}},
		{Forward, "refused", [][]string{{"SAVE"}}},
		{Forward, "scanned-score", [][]string{{"ZADD", "a", "4611686018427387904", "m"}, {"SORT", "a", "BY", "nosort"}, {"ZSCAN", "a", "0"}}},
		{Forward, "long-score", [][]string{{"ZADD", "a", "0.1", "m"}, {"ZSCORE", "a", "m"}}},
		{Forward, "script-waits", [][]string{{"EVAL", "return redis.pcall('BLPOP', 'a', 0)", "0"}}},
		{Forward, "script-flag", [][]string{{"COMMAND", "INFO", "wait", "blpop"}}},
		{Forward, "script-flag", [][]string{{"COMMAND"}}},
		{Forward, "last-entry", [][]string{{"XREAD", "STREAMS", "a", "+"}}},
		{Forward, "module", [][]string{{"FT.SEARCH", "i", "q"}}},
		{Forward, "unserved", [][]string{{"LOLWUT"}}},
		{Cluster, "unserved", [][]string{{"LOLWUT"}}},
	}
	pairs := map[Port]*Pair{Forward: startPair(t, Forward), Default: startPair(t, Default), Cluster: startPair(t, Cluster)}
	ring := startRingPairs(t)
	pairs[Ring], pairs[RingDefault] = ring[0], ring[1]
	for _, c := range cases {
		pair := pairs[c.port]
		pair.Scripted = true
		var steps []Step
		for i, args := range c.script {
			steps = append(steps, Step{Batch: i, Args: args})
		}
		clear(pair.Excused)
		d, _, err := pair.Run(steps, 1)
		if err != nil {
			t.Fatal(err)
		}
		last := c.script[len(c.script)-1]
		switch {
		case d != nil:
			t.Errorf("%s port, %q: not excused:\nredis %q\nrondo %q", c.port, last, d.Redis, d.Rondo)
		case pair.Excused[c.reason] != 1:
			t.Errorf("%s port, %q: excused by %v, not once by %s", c.port, last, pair.Excused, c.reason)
		}
	}
	for _, c := range cases {
		if !slices.ContainsFunc(append(reasons(), redis70Reasons()...), func(r Reason) bool { return r.Name == c.reason }) {
			t.Errorf("there is no reason %q", c.reason)
		}
	}
}
