package whole_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/test/whole"
)

func TestAClusterWithLogsRefusesWhatIsNotBuilt(t *testing.T) {
	whole.Run(t, whole.Options{Nodes: 3, Logs: true}, func(c *whole.Cluster) {
		m := c.Node(0)
		m.Stop()
		m.Logs = false // the stored ring decides
		m.Start()
		c.AwaitHealthy()
		refused := func(what string, got any, want ring.UnbuiltError) {
			if !strings.Contains(fmt.Sprint(got), want.Error()) {
				c.Failf("%s: %v, want %q", what, got, want)
			}
		}
		client := c.NewClient("client", m)
		refused("MSET", replyTo(c, client, "MSET a 1 b 1"), ring.ErrLogsSeveralSlots)
		refused("the feed", replyTo(c, client, "CONFIG SET feed.db 9"), ring.ErrLogsOutbox)
		refused("a leave", m.Leave(c.Node(2)), ring.ErrLogsChange)
		refused("a plan", m.Order(adminapi.Change{Action: "plan", Replicas: 2}), ring.ErrLogsChange)
		backup := adminapi.BackupRequest{Name: "first", Begin: true}
		refused("a backup", m.PostJSON("/admin/backup", backup, new(adminapi.BackupStatus)), ring.ErrLogsBackup)
		refused("a join", c.Join(1)[0].AwaitExit(time.Minute), ring.ErrLogsChange)
		m.Stop()
		m.Settings["feed.db"] = "9"
		m.Start()
		refused("a start with the feed", m.AwaitExit(time.Minute), ring.ErrLogsOutbox)
	})
}

func TestLogsAreChosenOnlyAtAFounding(t *testing.T) {
	for _, o := range []whole.Options{{Nodes: 1, Logs: true}, {Nodes: 2}} {
		whole.Run(t, o, func(c *whole.Cluster) {
			m := c.Node(0)
			m.Stop()
			m.Logs = true
			m.Start()
			c.Join(1)
			c.AwaitHealthy()
			expectReply(c, c.NewClient("client", m), "OK", "MSET a 1 b 1")
		})
	}
}
