package client_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/stats"
	"github.com/rondokv/rondo/test/servertest"
)

// countOf returns a user's counts once the server is idle. REQUIRES: virtual time.
func countOf(r *servertest.Server, user string) stats.UserCount {
	synctest.Wait()
	for _, u := range server.ObserverOf(r.Srv).Users() {
		if u.Name == user {
			return u
		}
	}
	return stats.UserCount{}
}

func serverWithTeams(t *testing.T) *servertest.Server {
	r := servertest.NewServer(t)
	admin := r.DialForward()
	for _, name := range []string{"shop", "batch"} {
		admin.Want("OK", "ACL", "SETUSER", name, "on", ">pw", "~*", "&*", "+@all", "-keys")
	}
	return r
}

func TestUserCountsEqualWhatClientsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := serverWithTeams(t)
		shop := []string{
			"AUTH shop pw", "SET k 1", "INCR k", "INCR k", "AT ONE GET k", "AT NOLEVEL GET k", "KEYS *", "NOSUCH", "GET", "MULTI", "SET a 1", "GET a", "EXEC",
			"MULTI", "NOSUCH", "EXEC", "BLPOP none 1", "EVAL return(redis.call('get','k')) 0", "AUTH batch wrong", "PING",
		}
		batch := []string{"AUTH batch pw", "GET k", "SELECT 1"}
		c := r.DialForward()
		c.Pipelined(strings.Join(append(shop, batch...), "; "))
		if got := countOf(r, "shop").Commands; got != int64(len(shop)) {
			t.Errorf("shop has %d commands, want %d", got, len(shop))
		}
		got := countOf(r, "batch")
		if want := int64(len("+OK\r\n$1\r\n3\r\n+OK\r\n")); got.Commands != int64(len(batch)) || got.BytesOut != want {
			t.Errorf("batch has %+v, want %d commands and %d bytes out", got, len(batch), want)
		}
		c.Want("OK", "CONFIG", "RESETSTAT")
		if got := countOf(r, "shop"); got != (stats.UserCount{Name: "shop"}) {
			t.Errorf("after a reset: %+v", got)
		}
	})
}

func TestUserBytesIncludeMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := serverWithTeams(t)
		c := r.DialForward()
		c.Want("OK", "AUTH", "shop", "pw")
		c.Do("SUBSCRIBE", "news")
		before := countOf(r, "shop")
		if want := len(servertest.Encode("AUTH", "shop", "pw")) + len(servertest.Encode("SUBSCRIBE", "news")); before.BytesIn != int64(want) {
			t.Errorf("%d bytes in, want %d", before.BytesIn, want)
		}
		r.DialForward().Want(":1", "PUBLISH", "news", "hello")
		c.Next(`["message" "news" "hello"]`)
		if got, want := countOf(r, "shop").BytesOut-before.BytesOut, len(servertest.Encode("message", "news", "hello")); got != int64(want) {
			t.Errorf("a message adds %d bytes, want %d", got, want)
		}
	})
}

func TestBlockedWaitsAreNoTimeOfTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := serverWithTeams(t)
		began := time.Now()
		r.DialForward().Pipelined("AUTH shop pw; BLPOP none 2; XREAD BLOCK 2000 STREAMS none $; SET k v; WAIT 5 2000; GET k")
		if waited, got := time.Since(began), countOf(r, "shop"); waited < 4*time.Second || got.Nanos >= int64(time.Second) {
			t.Errorf("after waits of %v: %+v", waited, got)
		}
	})
}

func TestSlowCommandNamesUserAndDatabase(t *testing.T) {
	r := serverWithTeams(t)
	r.Configure(func(s *server.Settings) { s.SlowlogSlowerThan = 0 })
	c := r.DialForward()
	c.Pipelined("AUTH shop pw; SELECT 3; GET k")
	c.Do("PING") // the entry is made after the reply is encoded
	for _, e := range server.ObserverOf(r.Srv).Slow(-1) {
		if e.Args()[0] == "GET" && e.User == "shop" && e.DB == 3 && len(e.Reply().Elems) == 6 {
			return
		}
	}
	t.Error("no entry for the GET of shop in database 3")
}
