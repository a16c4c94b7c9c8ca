package whole_test

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// TestEachFault checks that a cluster notices each fault of the harness, and recovers from it without losing a write.
func TestEachFault(t *testing.T) {
	synced := whole.Settings{"durability": "always"}
	t.Run("TLS in two datacenters", func(t *testing.T) {
		whole.Run(t, whole.Options{Nodes: 4, TLS: true, Datacenters: 2, Racks: 2, DatacenterDelay: 5 * time.Millisecond, Settings: synced}, eachFault)
	})
	t.Run("real directories", func(t *testing.T) {
		if testing.Short() {
			t.Skip("real syncs take seconds")
		}
		whole.Run(t, whole.Options{Nodes: 4, Backups: true, Settings: synced}, eachFault)
	})
}

func eachFault(c *whole.Cluster) {
	load := c.StartLoad(nil, whole.Plain{Clients: 3, Keys: 4, Rate: 10}.Add)
	victim := c.Node(1)
	for _, begin := range []func() (end func()){
		func() func() { victim.Kill(); return victim.Start },
		func() func() { victim.CutPower(); return victim.Start },
		func() func() { victim.Stop(); return victim.Start },
		func() func() { victim.Kill(); return victim.Replace },
		victim.Freeze,
		func() func() { return c.Split([]*whole.Machine{victim}, c.Except(victim)) },
		func() func() { victim.SetClock(time.Hour); return func() { victim.SetClock(0) } },
	} {
		end := begin()
		time.Sleep(5 * time.Second)
		if r, err := c.Node(0).Status(); err != nil || r.Health.Next == "" {
			c.Failf("the fault does not show: %+v, %v", r.Health, err)
		}
		end()
		c.AwaitHealthy()
	}
	load.Finish()
}
