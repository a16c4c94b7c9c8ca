package script_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/test/servertest"
)

// Each message of a script is sent once, by whichever node ran it, and none of a script that was ended.
func TestScriptsPublish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var subscriber *servertest.Client
		listen := func(r *servertest.Server) {
			subscriber = r.DialForward()
			subscriber.Do("SUBSCRIBE", "news")
		}
		once := func(payload string) {
			t.Helper()
			subscriber.Next(fmt.Sprintf(`["message" "news" %q]`, payload))
		}
		const publish = "redis.call('incr', 'n') return redis.call('publish', 'news', ARGV[1])"
		try := func(where string, r *servertest.Server) {
			c := r.DialForward()
			for _, key := range []string{"n", "-"} { // a key may be named or not
				args := []string{"EVAL", publish, "1", "n", where + key}
				if key == "-" {
					args = []string{"EVAL", publish, "0", where + key}
				}
				c.Want(":1", args...)
				once(where + key)
				c.Do("MULTI")
				c.Do(args...)
				c.Do("SET", "n", "1")
				c.Want("[:1 OK]", "EXEC")
				once(where + key)
			}
			c.Want(":1", "EVAL", "return redis.call('publish', 'news', 'no key')", "0")
			once("no key")
			c.Do("EVAL", "redis.call('publish', 'news', 'then fails') error('x')", "0") // as writes before an error, it stays
			once("then fails")
			c.Do("EVAL", "for i = 1, 1e6 do redis.call('publish', 'news', ARGV[1]) end", "0", strings.Repeat("x", 1<<20))
			c.Do("PUBLISH", "news", "end")
			once("end")
		}
		alone := servertest.NewServer(t)
		listen(alone)
		try("alone", alone)
		w := servertest.NewCluster(t, 5, 3)
		listen(w.Servers[0])
		for i, r := range w.Servers {
			try(fmt.Sprint("node", i+1), r)
		}
	})
}

// PUBLISH counts the same subscribers inside a script or a MULTI as outside, wherever the script runs.
func TestScriptsCountReceivers(t *testing.T) {
	t.Parallel()
	try := func(t *testing.T, servers []*servertest.Server, keys []string) {
		for i, r := range servers {
			for range i + 1 {
				r.DialForward().Do("SUBSCRIBE", "news")
				r.DialForward().Do("SSUBSCRIBE", "news")
			}
			r.DialCluster().Do("PSUBSCRIBE", "n*")
		}
		for _, r := range servers {
			for _, setup := range []struct{ port, db string }{{r.ForwardAddr, "0"}, {r.ForwardAddr, "1"}, {r.ClusterAddr, "0"}, {r.ClusterAddr, "1"}} {
				c := r.Dial(setup.port)
				c.Want("OK", "SELECT", setup.db)
				if setup.port == r.ClusterAddr {
					c.Want("OK", "READONLY") // so every replica serves SPUBLISH
				}
				for _, name := range []string{"publish", "spublish"} {
					want := fmt.Sprint(":", c.Do(name, "news", "x").Int)
					for _, key := range keys { // the key is not declared, so no node redirects the client
						eval := "EVAL redis.call('incr',ARGV[1])return(redis.call('" + name + "','news','x')) 0 " + key
						c.WantPipelined(want+"; "+want, eval+"; "+eval)
						if name == "publish" && (setup.port == r.ForwardAddr || setup.db != "0") {
							c.WantPipelined("OK; QUEUED; QUEUED; ["+want+" "+want+"]", "MULTI; "+eval+"; PUBLISH news x; EXEC")
						}
					}
				}
			}
		}
	}
	servertest.RunVirtual(t, "standalone", func(t *testing.T) { try(t, []*servertest.Server{servertest.NewServer(t)}, []string{"k"}) })
	servertest.RunVirtual(t, "cluster", func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		try(t, w.Servers, []string{w.TagAt(0), w.TagAt(1), w.TagAt(2)})
	})
}
