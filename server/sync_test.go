package server_test

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

func TestSyncIsOnlyForAFile(t *testing.T) {
	b := servertest.NewServer(t)
	c := b.DialCluster()
	refused := func(want string, words ...string) {
		t.Helper()
		if v := c.Do(words...); !v.IsError() || !strings.Contains(v.Str, want) {
			t.Errorf("%v: %+v", words, v)
		}
	}
	c.Want("OK", "REPLCONF", "listening-port", "6380", "capa", "psync2")
	refused("rondo export", "PSYNC", "?", "-1")
	refused("rondo export", "SYNC")
	c.Want("OK", "REPLCONF", "rdb-only", "1")
	refused("capa eof", "SYNC")
	refused("syntax", "REPLCONF", "capa")
	refused("Unrecognized", "REPLCONF", "speed", "1")
	refused("Unsupported", "REPLCONF", "rdb-filter-only", "functions keys")
	refused("out of range", "REPLCONF", "rdb-only", "2")
	refused("valkey9", "REPLCONF", "rondo-target", "redis6")
	c.Want("OK", "REPLCONF", "capa", "eof")

	refused("not allowed from script", "EVAL", "return redis.call('SYNC')", "0")
	c.Want("OK", "MULTI")
	refused("inside a transaction", "SYNC")
	c.Want("OK", "DISCARD")
	refused("replicas", "AT", "THREE", "SYNC")

	b.Srv.SetExports(server.MaxExports)
	refused("OVERLOADED", "SYNC")
	b.Srv.SetExports(0)

	c.Want("OK", "ACL", "SETUSER", "app", "on", "nopass", "+@all", "~app:*")
	c.Want("OK", "AUTH", "app", "x")
	refused("all keys", "SYNC")
	c.Want("OK", "AUTH", "default", "x")

	c.Do("HELLO", "3")
	c.Do("SUBSCRIBE", "news")
	refused("subscriptions", "SYNC")
	c.Want("RESET", "RESET")
	refused("rondo export", "SYNC")
}
