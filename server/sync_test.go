package server

import (
	"strings"
	"testing"
)

func TestSyncIsOnlyForAFile(t *testing.T) {
	b := newRig(t)
	c := b.dialCluster()
	refused := func(want string, words ...string) {
		t.Helper()
		if v := c.do(words...); !v.IsError() || !strings.Contains(v.Str, want) {
			t.Errorf("%v: %+v", words, v)
		}
	}
	c.want("OK", "REPLCONF", "listening-port", "6380", "capa", "psync2")
	refused("rondo export", "PSYNC", "?", "-1")
	refused("rondo export", "SYNC")
	c.want("OK", "REPLCONF", "rdb-only", "1")
	refused("capa eof", "SYNC")
	refused("syntax", "REPLCONF", "capa")
	refused("Unrecognized", "REPLCONF", "speed", "1")
	refused("Unsupported", "REPLCONF", "rdb-filter-only", "functions keys")
	refused("out of range", "REPLCONF", "rdb-only", "2")
	refused("valkey9", "REPLCONF", "rondo-target", "redis6")
	c.want("OK", "REPLCONF", "capa", "eof")

	refused("not allowed from script", "EVAL", "return redis.call('SYNC')", "0")
	c.want("OK", "MULTI")
	refused("inside a transaction", "SYNC")
	c.want("OK", "DISCARD")
	refused("replicas", "AT", "THREE", "SYNC")

	b.srv.SetExports(MaxExports)
	refused("OVERLOADED", "SYNC")
	b.srv.SetExports(0)

	c.want("OK", "ACL", "SETUSER", "app", "on", "nopass", "+@all", "~app:*")
	c.want("OK", "AUTH", "app", "x")
	refused("all keys", "SYNC")
	c.want("OK", "AUTH", "default", "x")

	c.do("HELLO", "3")
	c.do("SUBSCRIBE", "news")
	refused("subscriptions", "SYNC")
	c.want("RESET", "RESET")
	refused("rondo export", "SYNC")
}
