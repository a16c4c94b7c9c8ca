package whole_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// loggedIn returns a client that has sent AUTH with these words.
func loggedIn(c *whole.Cluster, m *whole.Machine, words string) *whole.Client {
	client := c.NewClient(words, m)
	c.Await("the login of "+words, time.Minute, func() error {
		reply := replyTo(c, client, "AUTH "+words)
		return failUnless(reply == "OK", "AUTH has returned %q", reply)
	})
	return client
}

func TestANodeThatMayHaveMissedARevocation(t *testing.T) {
	settings := whole.Settings{
		"requirepass": "boss", "keyspaces": "[{prefix: 'page:', level: ONE}]",
		"users": "[{name: app, password: old}, {name: cache, password: near, level: ONE}]",
	}
	whole.Run(t, whole.Options{Settings: settings}, func(c *whole.Cluster) {
		alone, boss := c.Node(2), loggedIn(c, c.Node(0), "boss")
		expectReply(c, boss, "OK", "AT ALL MSET card 4111 page:1 text")
		alone.Stop()
		expectReply(c, boss, "OK", "ACL SETUSER app <old >new")
		repair := c.Split([]*whole.Machine{alone}, c.Except(alone))
		alone.Start()

		app := loggedIn(c, alone, "app old")
		expectReply(c, app, "OK", "CONSISTENCY ONE")
		for _, command := range []string{
			"GET card", "AT ONE GET card", "SET card 0", "MGET page:1 card", "SCAN 0", "SORT page:1 GET card*", "EVAL return 1 page:1",
			"SUBSCRIBE news", "MONITOR", "SLOWLOG GET", "SYNC", "CLUSTER GETKEYSINSLOT 1 1", "ACL LIST", "CONFIG GET gossip-key",
		} {
			expectReply(c, app, "UNAVAILABLE this node has reached no majority", command)
		}
		expectReply(c, app, "text", "GET page:1")
		expectReply(c, app, "app", "ACL WHOAMI")
		cache := loggedIn(c, alone, "cache near")
		expectReply(c, cache, "4111", "GET card")
		unchanged := loggedIn(c, alone, "boss")

		repair()
		c.AwaitHealthy()
		expectReply(c, app, "NOAUTH", "GET card")
		expectReply(c, unchanged, "4111", "GET card")
		expectReply(c, loggedIn(c, alone, "app new"), "4111", "GET card")
	})
}

func TestAJoiningNodeNeedsThePassword(t *testing.T) {
	settings := whole.Settings{"requirepass": "first", "users": "[{name: app, password: limited, rules: '~* +@all -@admin'}]"}
	whole.Run(t, whole.Options{Nodes: 1, Settings: settings}, func(c *whole.Cluster) {
		expectReply(c, loggedIn(c, c.Node(0), "first"), "OK", "CONFIG SET requirepass second")
		join := func(own whole.Settings) *whole.Machine {
			m := c.NewMachine()
			m.Settings["join"] = c.Node(0).Addr(whole.GossipPort)
			maps.Copy(m.Settings, own)
			m.Start()
			return m
		}
		for _, own := range []whole.Settings{
			{"requirepass": ""}, {"requirepass": "first"}, {"requirepass": "limited"},
		} {
			if err := join(own).AwaitExit(time.Minute); !strings.Contains(fmt.Sprint(err), "present requirepass") {
				c.Failf("a node with %v has ended with %v", own, err)
			}
		}
		joined := join(whole.Settings{"requirepass": "second"})
		expectReply(c, loggedIn(c, joined, "second"), "OK", "SET k v")
	})
}
