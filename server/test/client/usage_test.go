package client_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/info"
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
		if got := countOf(r, "shop"); got.Commands != int64(len(shop))+1 || got.Scripted != 1 {
			t.Errorf("shop has %+v, want %d commands, and one more of a script", got, len(shop))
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

func TestUsersAddUpToTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := serverWithTeams(t)
		const script = "EVAL redis.call('get','k')redis.pcall('keys','*')redis.call('get','k') 0" // KEYS is refused
		r.DialForward().Pipelined("AUTH shop pw; MULTI; " + script + "; EXEC; AUTH batch pw; KEYS *; NOSUCH; MULTI; GET k; DISCARD")
		r.DialForward().Pipelined("AUTH shop pw; " + script)
		shop, batch := countOf(r, "shop"), countOf(r, "batch")
		if shop.Commands != 12 || shop.Scripted != 6 {
			t.Errorf("shop has %+v, want 12 commands, and 6 of them in scripts", shop)
		}
		if batch.Commands != 6 || batch.Scripted != 0 {
			t.Errorf("batch has %+v, want 6 commands, and none in scripts", batch)
		}
		sum := shop.Commands + batch.Commands + countOf(r, "default").Commands
		if total := server.ObserverOf(r.Srv).Load().Commands; total != sum {
			t.Errorf("the total is %d, but the users have %d commands", total, sum)
		}
	})
}

func TestDeletedUserIsNotCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := serverWithTeams(t)
		r.DialForward().Pipelined("AUTH shop pw; PING")
		r.DialForward().Want(":1", "ACL", "DELUSER", "shop")
		time.Sleep(2 * info.SampleInterval)
		if got := countOf(r, "shop"); got != (stats.UserCount{}) {
			t.Errorf("the deleted user has %+v", got)
		}
	})
}

func TestLoadSaysWhenItsCountsBegan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		time.Sleep(time.Minute)
		if counted := time.Since(server.ObserverOf(r.Srv).Load().Since); counted < time.Minute || counted > time.Hour {
			t.Errorf("a minute after the start, the counts cover %v", counted)
		}
		r.DialForward().Want("OK", "CONFIG", "RESETSTAT")
		if counted := time.Since(server.ObserverOf(r.Srv).Load().Since); counted > time.Second {
			t.Errorf("after a reset, the counts cover %v", counted)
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
		ofShop := e.User == "shop" && e.DB == 3
		if e.Args[0].Text == "GET" && ofShop && len(e.Reply().Elems) == 6 {
			return
		}
	}
	t.Error("no entry for the GET of shop in database 3")
}
