// Package whole runs clusters of whole nodes inside testing/synctest, on a network and disks in memory. Time is virtual, so a story of
// minutes takes seconds, needs no root, and may assert how long a command waits.
//
// A story is a test in this directory:
//
//	func TestWriteSurvivesAKill(t *testing.T) {
//		whole.Run(t, whole.Options{Nodes: 3}, func(c *whole.Cluster) {
//			client := c.NewClient("writer", c.Node(0))
//			client.Must("SET", "k", "v")
//			c.Node(1).Kill()
//			time.Sleep(time.Minute)
//			if got := client.Must("GET", "k"); whole.Text(got) != "v" {
//				c.Failf("GET returned %q", got)
//			}
//			c.Node(1).Start()
//			c.AwaitHealthy()
//		})
//	}
//
// Machine has the faults of one node, and Cluster those of the network. StartLoad adds clients whose replies are judged. A failed story
// prints its history, its faults and its seed, because a run does not repeat exactly. The flag -history prints the history of any run.
//
// The nodes are those of package node, with these differences:
//
//   - Computing takes no time. So overload, and races within one step, do not show.
//   - A frozen node exchanges no data, but its timers go on.
//   - Virtual time stops while a goroutine waits for a mutex. See stdx.LongMutex. A disk can be slow only with the build tag slowdisk.
//   - Addresses are IP addresses. Name servers, the Unix socket, MIGRATE, S3 and signals are not simulated.
//   - With Options.Backups, the disks are real directories, which lose nothing in a power cut.
package whole
