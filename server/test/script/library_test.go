package script_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/test/servertest"
)

func constantLibrary(name string, result int) string {
	return fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return %d end)", name, result)
}

func TestLibrariesOnRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		var clients []*servertest.Client
		for _, r := range w.Servers {
			clients = append(clients, r.DialForward())
		}
		for i, c := range clients {
			c.Want(`"f"`, "FUNCTION", "LOAD", "REPLACE", constantLibrary("f", i))
			for _, other := range clients {
				other.Want(fmt.Sprint(":", i), "FCALL", "f", "0")
			}
		}
		clients[1].Want("-ERR Library 'f' already exists", "FUNCTION", "LOAD", constantLibrary("f", 9))
		clients[1].Want("OK", "MULTI")
		clients[1].Want("QUEUED", "FUNCTION", "LOAD", constantLibrary("g", 1))
		clients[1].Want(`["g"]`, "EXEC")
		w.Kill(4, 2)
		w.Kill(3, 3)
		clients[0].Want("OK", "FUNCTION", "DELETE", "g")
		clients[2].Want("-ERR Function not found", "FCALL", "g", "0")
		w.Kill(2, 4)
		clients[0].Want("-UNAVAILABLE need 3 of 5 replicas, 2 reachable", "FUNCTION", "FLUSH")
		clients[0].Want(":4", "FCALL", "f", "0")
	})
}

// A cluster client sends each change to every primary, one after the other or all at once.
func TestLibrariesAreChangedAtEveryPrimary(t *testing.T) {
	for _, atOnce := range []bool{false, true} {
		servertest.RunVirtual(t, fmt.Sprint("at once ", atOnce), func(t *testing.T) {
			w := servertest.NewCluster(t, 5, 3)
			var clients []*servertest.Client
			for _, r := range w.Servers {
				clients = append(clients, r.DialCluster())
			}
			everywhere := func(reply string, words ...string) {
				t.Helper()
				for _, c := range clients {
					if c.Send(servertest.Encode(words...)); !atOnce {
						c.Next(reply)
					}
				}
				for i := 0; atOnce && i < len(clients); i++ {
					clients[i].Next(reply)
				}
			}
			f := constantLibrary("f", 1)
			everywhere(`"f"`, "FUNCTION", "LOAD", f)
			everywhere("-ERR Library 'f' already exists", "FUNCTION", "LOAD", constantLibrary("f", 2))
			everywhere("-ERR Function f already exists", "FUNCTION", "LOAD", strings.Replace(f, "name=f", "name=g", 1))
			payload := clients[0].Do("FUNCTION", "DUMP").Str
			everywhere(`"f"`, "FUNCTION", "LOAD", "REPLACE", constantLibrary("f", 2))
			everywhere("-ERR Library f already exists", "FUNCTION", "RESTORE", payload)
			everywhere("OK", "FUNCTION", "DELETE", "f")
			everywhere("-ERR Function not found", "FCALL", "f", "0")
			for _, policy := range []string{"APPEND", "REPLACE", "FLUSH"} {
				everywhere("OK", "FUNCTION", "RESTORE", payload, policy)
				everywhere(":1", "FCALL", "f", "0")
				everywhere("OK", "FUNCTION", "FLUSH")
			}
			everywhere("-ERR Library not found", "FUNCTION", "DELETE", "g")
			everywhere("-ERR Library not found", "FUNCTION", "DELETE", "")
		})
	}
}

func TestRepeatedChangeOfLibrariesFailsAsOnOneRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		standalone, member := servertest.NewCluster(t, 1, 1).Servers[0], servertest.NewCluster(t, 3, 3).Servers[0]
		selected := member.DialCluster()
		selected.Want("OK", "SELECT", "1")
		for _, c := range []*servertest.Client{standalone.DialCluster(), member.DialForward(), selected} {
			c.Want(`"f"`, "FUNCTION", "LOAD", constantLibrary("f", 1))
			c.Want("-ERR Library 'f' already exists", "FUNCTION", "LOAD", constantLibrary("f", 1))
			c.Want("-ERR Library f already exists", "FUNCTION", "RESTORE", c.Do("FUNCTION", "DUMP").Str)
			c.Want("OK", "FUNCTION", "DELETE", "f")
			c.Want("-ERR Library not found", "FUNCTION", "DELETE", "f")
		}
	})
}

// Replies are those of redis-server 7.0.15.
func TestLibraryMetadata(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	const body = "\nredis.register_function('f', function() end)"
	c.Want(`"foo"`, "FUNCTION", "LOAD", `#!lua name="foo"`+body)
	c.Want("-ERR Engine '' not found", "FUNCTION", "LOAD", "#! name=t"+body)
	c.Want("-ERR unknown subcommand or wrong number of arguments for 'FLUSH'. Try FUNCTION HELP.", "FUNCTION", "FLUSH", "sync", "x")
}
