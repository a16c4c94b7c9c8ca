package whole_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// untilFollowed is the "few seconds" of docs/consistency.md, after which the nodes have noticed a step of a clock.
const untilFollowed = 5 * time.Second

// TestOneWrongClock starts a node with a clock that is far ahead, steps it far back, and corrects it. Clients must not notice.
func TestOneWrongClock(t *testing.T) {
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		wrong := c.Node(1)
		c.NewClient("client", c.Node(0)).Must("SET", "lasting", "v", "EX", 3600)
		wrong.Stop()
		wrong.SetClock(8 * time.Hour)
		wrong.Start()
		c.AwaitHealthy()
		load := c.StartLoad(nil, whole.Plain{Clients: 3, Keys: 4, Rate: 20}.Add)
		for _, lead := range []time.Duration{8 * time.Hour, -time.Hour, 3 * time.Second, 0} {
			wrong.SetClock(lead)
			awaitClockOffset(c, wrong, lead)
			expectTimelyExpiry(c, wrong)
			expectReply(c, c.NewClient("client", wrong), "v", "GET lasting")
			r, err := c.Node(0).Status()
			if named := strings.Contains(r.Health.Next, "Check NTP on n1"); err != nil || !r.Health.Settled() || named != (lead != 0) {
				c.Failf("with a lead of %s, the status is %+v (%v)", lead, r.Health, err)
			}
		}
		load.Finish()
		if figures := load.TakeFigures(); figures.Failed() > 0 {
			c.Failf("clients beside a wrong clock: %s", figures)
		}
	})
}

// TestAllClocksStep sets all clocks an hour ahead, and corrects them. The cluster's time follows both steps, and later writes still win.
func TestAllClocksStep(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		client := c.NewClient("client", c.Node(0))
		client.Must("SET", "early", "v", "EX", 600)
		load := c.StartLoad(nil, whole.Plain{Clients: 3, Keys: 4, Rate: 20}.Add)
		stepAll := func(lead time.Duration) {
			for _, m := range c.Nodes() {
				m.SetClock(lead)
				time.Sleep(300 * time.Millisecond)
			}
			for _, m := range c.Nodes() {
				awaitClockOffset(c, m, 0)
			}
			expectTimelyExpiry(c, c.Node(1))
		}
		stepAll(time.Hour)
		expectReply(c, client, "0", "EXISTS early")
		client.Must("SET", "late", "v", "EX", 600)
		stepAll(0)
		if ttl := whole.Number(client.Must("TTL", "late")); ttl < 3600+500 {
			c.Failf("a key from before the correction has a TTL of %d s, so it has not kept its expiry time", ttl)
		}
		c.AwaitHealthy()
		load.Finish()
	})
}

// awaitClockOffset waits until a node reports that its clock is so far ahead of the cluster's time.
func awaitClockOffset(c *whole.Cluster, m *whole.Machine, want time.Duration) {
	c.Await(fmt.Sprint("an offset of ", want, " at ", m), untilFollowed, func() error {
		got := c.Sum("rondo_clock_offset_seconds", m)
		return failUnless(math.Abs(got-want.Seconds()) < 0.25, "it is %v s", got)
	})
}

// expectTimelyExpiry sets keys with a TTL through a node. All nodes must let them expire at the right time.
func expectTimelyExpiry(c *whole.Cluster, through *whole.Machine) {
	const keys, ttl, margin = 8, 2 * time.Second, 300 * time.Millisecond
	writer, exists := c.NewClient("writer", through), "EXISTS"
	for i := range keys {
		writer.Must("SET", fmt.Sprint("brief", i), "v", "PX", ttl.Milliseconds())
		exists += fmt.Sprint(" brief", i)
	}
	time.Sleep(ttl - margin)
	for _, want := range []int{keys, 0} {
		for _, m := range c.Nodes() {
			expectReply(c, c.NewClient("reader", m), fmt.Sprint(want), exists)
		}
		time.Sleep(2 * margin)
	}
}
