//go:build blackbox

package upgrade

import (
	"fmt"
	"strings"
	"time"
)

// command is the arguments of one command.
type command = []any

// kind is a way to store numbered items under a key. A test adds and removes items, and compares the reads with its ledger.
type kind struct {
	name   string
	format int // the first store format that is tested with these commands
	add    func(key string, n int) []command
	remove func(key string, n int) command // nil if items stay
	// reads returns alternative ways to read the first count items. Each way is a list of commands whose replies together contain all items.
	reads   func(key string, count int) [][]command
	counter bool // the reply is the number of items
	small   bool // no key gets largeItems or longItems
	repeats bool // a restart may store an item twice
}

const (
	itemPrefix = "item"
	largeItems = 4000 // so many items make a key larger than 1 MB
	longItems  = 160  // a ledger named "long" has that size with so many items, which compress far better
	// lifetime is that of the strings. It outlasts the fixtures.
	lifetime = 100 * 365 * 24 * time.Hour
)

func item(key string, n int) string {
	padding := 270
	if strings.HasSuffix(key, ":long}") {
		padding *= largeItems / longItems
	}
	return fmt.Sprintf("%s%06d%s", itemPrefix, n, strings.Repeat("x", padding))
}

func kinds() []kind {
	return []kind{{
		name: "strings", format: 1,
		add: func(k string, n int) []command {
			return []command{{"SET", fmt.Sprint(k, ":", n), item(k, n), "EX", int64(lifetime.Seconds())}}
		},
		remove: func(k string, n int) command { return command{"DEL", fmt.Sprint(k, ":", n)} },
		reads: func(k string, count int) [][]command {
			get := command{"MGET"}
			for n := range count {
				get = append(get, fmt.Sprint(k, ":", n))
			}
			return [][]command{{get}}
		},
	}, {
		name: "append", format: 1,
		add:   func(k string, n int) []command { return []command{{"APPEND", k, item(k, n) + " "}} },
		reads: func(k string, _ int) [][]command { return [][]command{{{"GET", k}}} },
	}, {
		name: "counter", format: 1, counter: true,
		add:   func(k string, _ int) []command { return []command{{"INCR", k}} },
		reads: func(k string, _ int) [][]command { return [][]command{{{"GET", k}}} },
	}, {
		name: "hash-counter", format: 2, counter: true,
		add:   func(k string, _ int) []command { return []command{{"HINCRBY", k, "f", 1}} },
		reads: func(k string, _ int) [][]command { return [][]command{{{"HGET", k, "f"}}} },
	}, {
		name: "zset-counter", format: 2, counter: true,
		add:   func(k string, _ int) []command { return []command{{"ZINCRBY", k, 1, "m"}} },
		reads: func(k string, _ int) [][]command { return [][]command{{{"ZSCORE", k, "m"}}} },
	}, {
		name: "hash", format: 2,
		add:    func(k string, n int) []command { return []command{{"HSET", k, n, item(k, n)}} },
		remove: func(k string, n int) command { return command{"HDEL", k, n} },
		reads: func(k string, count int) [][]command {
			return [][]command{{{"HGETALL", k}}, {{"HSCAN", k}}, {{"HRANDFIELD", k, count, "WITHVALUES"}}, {{"HVALS", k}}}
		},
	}, {
		name: "set", format: 2,
		add:    func(k string, n int) []command { return []command{{"SADD", k, item(k, n)}} },
		remove: func(k string, n int) command { return command{"SREM", k, item(k, n)} },
		reads: func(k string, count int) [][]command {
			return [][]command{{{"SMEMBERS", k}}, {{"SSCAN", k}}, {{"SRANDMEMBER", k, count}}, {{"SUNION", k}}}
		},
	}, {
		name: "zset", format: 2,
		add:    func(k string, n int) []command { return []command{{"ZADD", k, n, item(k, n)}} },
		remove: func(k string, n int) command { return command{"ZREM", k, item(k, n)} },
		reads: func(k string, count int) [][]command {
			return [][]command{
				{{"ZRANGE", k, 0, -1}}, {{"ZSCAN", k}}, pages("ZRANGE", k, count),
				{{"ZRANGEBYSCORE", k, 0, count / 2}, {"ZREVRANGEBYSCORE", k, "+inf", count / 2, "LIMIT", 0, count}},
			}
		},
	}, {
		name: "list", format: 2,
		add:    func(k string, n int) []command { return []command{{"RPUSH", k, item(k, n)}} },
		remove: func(k string, n int) command { return command{"LREM", k, -1, item(k, n)} },
		reads: func(k string, count int) [][]command {
			return [][]command{{{"LRANGE", k, 0, -1}}, pages("LRANGE", k, count)}
		},
	}, {
		name: "queue", format: 2, repeats: true,
		add: func(k string, n int) []command {
			return []command{{"RPUSH", k, item(k, n)}, {"LMOVE", k, k + ":done", "LEFT", "RIGHT"}}
		},
		reads: func(k string, _ int) [][]command {
			return [][]command{{{"LRANGE", k, 0, -1}, {"LRANGE", k + ":done", 0, -1}}}
		},
	}, {
		name: "stream", format: 8,
		add:   func(k string, n int) []command { return []command{{"XADD", k, "*", "f", item(k, n)}} },
		reads: func(k string, _ int) [][]command { return [][]command{{{"XRANGE", k, "-", "+"}}} },
	}, {
		name: "two-slots", format: 8, counter: true,
		add:   func(k string, _ int) []command { return []command{{"HINCRBY", k, "f", 1}, {"INCR", "{other}" + k}} },
		reads: func(k string, _ int) [][]command { return [][]command{{{"HGET", k, "f"}}, {{"GET", "{other}" + k}}} },
	}, {
		name: "document", format: 11, small: true,
		add: func(k string, n int) []command {
			return []command{{"JSON.SET", k, "$", "{}", "NX"}, {"JSON.SET", k, fmt.Sprint("$.f", n), `" ` + item(k, n) + ` "`}}
		},
		remove: func(k string, n int) command { return command{"JSON.DEL", k, fmt.Sprint("$.f", n)} },
		reads:  func(k string, _ int) [][]command { return [][]command{{{"JSON.GET", k}}} },
	}, {
		name: "filter", format: 11, counter: true, small: true,
		add: func(k string, n int) []command {
			return []command{{"BF.INSERT", k, "ERROR", 1e-9, "ITEMS", item(k, n)}}
		},
		reads: func(k string, _ int) [][]command { return [][]command{{{"BF.CARD", k}}} },
	}}
}

// pages reads by rank. The pages overlap, since a write that timed out may shift the ranks between two pages.
func pages(name, key string, count int) (reads []command) {
	for from := 0; from < count; from += 500 {
		reads = append(reads, command{name, key, from, from + 550})
	}
	return reads
}
