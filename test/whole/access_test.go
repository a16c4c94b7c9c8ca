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

const gossipKey = "abababababababababababababababababababababababababababababababab"

// expectLogins checks logins at all running nodes. A login is a user and a password.
func expectLogins(c *whole.Cluster, accepted []string, refused ...string) {
	c.AwaitHealthy()
	for _, m := range c.Running() {
		client := c.NewClient("guest", m)
		expectReply(c, client, "NOAUTH", "GET k")
		for _, words := range refused {
			expectReply(c, client, "WRONGPASS", "AUTH "+words)
		}
		for _, words := range accepted {
			expectReply(c, client, "OK", "AUTH "+words)
		}
	}
}

func restartWith(c *whole.Cluster, m *whole.Machine, edits whole.Settings) {
	if m.Runs() {
		m.Stop()
	}
	maps.Copy(m.Settings, edits)
	m.Start()
	c.AwaitHealthy()
}

func TestAllNodesAcceptTheSameLogins(t *testing.T) {
	const shop, both = "[{name: shop, password: s}]", "[{name: shop, password: s}, {name: intern, password: i}]"
	whole.Run(t, whole.Options{Settings: whole.Settings{"gossip-key": gossipKey, "requirepass": "first", "users": both}}, func(c *whole.Cluster) {
		edited := whole.Settings{"requirepass": "second", "users": shop}
		restartWith(c, c.Node(0), edited)
		restartWith(c, c.Node(1), nil)
		expectLogins(c, []string{"second", "shop s"}, "first", "intern i")

		expectReply(c, loggedIn(c, c.Node(0), "second"), "OK", "CONFIG SET requirepass third")
		restartWith(c, c.Node(1), edited) // the same edit is older than the command
		expectLogins(c, []string{"third", "shop s"}, "first", "second", "intern i")

		// One node joins with the original settings, and one with no logins. The third replaces a node that has lost its disk.
		c.Join(1)
		bare := c.NewMachine()
		maps.Copy(bare.Settings, whole.Settings{"join": c.Node(0).Addr(whole.GossipPort), "requirepass": "", "users": ""})
		bare.Start()
		expectLogins(c, []string{"third", "shop s"}, "first", "second", "intern i")
		c.Node(2).Kill()
		c.Node(2).Replace()
		c.AwaitHealthy()
		restartWith(c, bare, nil)
		expectLogins(c, []string{"third", "shop s"}, "first", "second", "intern i")

		for _, page := range []string{"/metrics", "/admin/stats", "/admin/ring"} {
			if text, err := bare.Get(page); err != nil || strings.Contains(string(text), `user="`) || strings.Contains(string(text), `"users"`) {
				c.Failf("%s names users without a login, or: %v", page, err)
			}
		}
	})
}

func TestFoundersWithDifferentLogins(t *testing.T) {
	whole.Run(t, whole.Options{Nodes: 1}, func(c *whole.Cluster) {
		c.Node(0).Stop()
		founders := []*whole.Machine{c.NewMachine(), c.NewMachine(), c.NewMachine()}
		founders[1].Settings["requirepass"] = "one"
		maps.Copy(founders[2].Settings, whole.Settings{"requirepass": "other", "users": "[{name: app, password: a}]"})
		var addrs []string
		for _, m := range founders {
			addrs = append(addrs, m.Addr(whole.GossipPort))
		}
		for _, m := range founders {
			m.Settings["founders"] = strings.Join(addrs, ",")
			m.Start()
		}
		expectLogins(c, []string{"one", "other", "app a"}, "wrong")
	})
}

func TestAnOpenClusterRefusesANodeWithAPassword(t *testing.T) {
	for _, key := range []string{"", gossipKey} {
		whole.Run(t, whole.Options{Nodes: 1, Settings: whole.Settings{"gossip-key": key}}, func(c *whole.Cluster) {
			m := c.NewMachine()
			maps.Copy(m.Settings, whole.Settings{"join": c.Node(0).Addr(whole.GossipPort), "requirepass": "secret"})
			m.Start()
			if err := m.AwaitExit(time.Minute); !strings.Contains(fmt.Sprint(err), "it has no password") {
				c.Failf("the node has ended with %v", err)
			}
		})
	}
}

func TestARefusedNodeKeepsItsPassword(t *testing.T) {
	for _, founders := range []int{0, 3} {
		whole.Run(t, whole.Options{Nodes: 1}, func(c *whole.Cluster) {
			var machines []*whole.Machine
			var addrs []string
			for range max(founders, 1) {
				m := c.NewMachine()
				maps.Copy(m.Settings, whole.Settings{"join": c.Node(0).Addr(whole.GossipPort), "requirepass": "secret"})
				m.Start()
				if m.AwaitExit(time.Minute) == nil {
					c.Failf("%s is not refused", m)
				}
				machines = append(machines, m)
				addrs = append(addrs, m.Addr(whole.GossipPort))
			}
			c.Node(0).Stop()
			for _, m := range machines {
				maps.Copy(m.Settings, whole.Settings{"join": "", "founders": strings.Join(addrs[:founders], ",")})
				m.Start()
			}
			expectLogins(c, []string{"secret"}, "wrong")
		})
	}
}

func TestAStandaloneNodeKeepsItsUsersUntilItsAdmission(t *testing.T) {
	whole.Run(t, whole.Options{Nodes: 1, Settings: whole.Settings{"requirepass": "secret"}}, func(c *whole.Cluster) {
		m := c.NewMachine()
		linked := maps.Clone(m.Settings)
		startStandalone := func() {
			m.Settings = maps.Clone(linked)
			m.Settings["peer"] = "0.0.0.0:0" // the node cannot be joined, so it stores no ring
			m.Start()
		}
		startJoining := func(password string) {
			m.Stop()
			m.Settings = maps.Clone(linked)
			maps.Copy(m.Settings, whole.Settings{"join": c.Node(0).Addr(whole.GossipPort), "requirepass": password})
			m.Start()
		}
		startStandalone()
		expectReply(c, loggedIn(c, m, "secret"), "OK", "ACL SETUSER app on >a")

		startJoining("")
		if m.AwaitExit(time.Minute) == nil {
			c.Failf("%s is not refused", m)
		}
		startStandalone()
		loggedIn(c, m, "app a")

		startJoining("secret")
		expectLogins(c, []string{"secret"}, "app a")
	})
}
