package whole_test

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// An operator who sees a warning must be able to trust that something is wrong.
func TestHealthyChangesLogNoWarning(t *testing.T) {
	whole.Run(t, whole.Options{Nodes: 6, Racks: 3}, func(c *whole.Cluster) {
		check := func(change string) {
			c.AwaitHealthy()
			time.Sleep(5 * time.Second)
			if warnings := c.TakeWarnings(); len(warnings) > 0 {
				c.Failf("the %s has logged %v", change, warnings)
			}
		}
		check("founding")
		joined := c.Join(3)
		check("growth")
		c.Check(c.Node(0).Leave(joined...))
		for _, m := range joined {
			c.Check(m.AwaitExit(time.Minute))
		}
		check("shrink")
	})
}
