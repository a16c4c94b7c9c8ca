//go:build blackbox

package cli

import "testing"

// The users and rules in the settings apply in a real process.
func TestProcessWithUsers(t *testing.T) {
	t.Setenv("RONDO_USERS", "[{name: app, password: secret, level: ONE}]")
	t.Setenv("RONDO_REQUIREPASS", "other")
	c := newCluster(t, 1)
	c.start(t, 0)
	c.ready(t, 0)
	addr := c.Nodes[0].Forward
	for command, reply := range map[string]string{
		"GET k": "-NOAUTH", "AUTH app wrong": "-WRONGPASS", "AUTH app secret": "+OK", "AUTH other": "+OK", "AUTH default other": "+OK",
	} {
		if err := expect(say(t, addr, command), reply); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}
