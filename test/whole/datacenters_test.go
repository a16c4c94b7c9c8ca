package whole_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// farTrip is the round trip between the datacenters.
const farTrip = 60 * time.Millisecond

// TestDatacenterSplit checks which levels wait for the other datacenter, which levels work without it, and that both converge afterwards.
func TestDatacenterSplit(t *testing.T) {
	keys := 400 // about half of them have their primary in each datacenter
	if testing.Short() {
		keys = 16
	}
	o := whole.Options{Nodes: 6, Datacenters: 2, DatacenterDelay: farTrip / 2, Settings: whole.Settings{"replicas-by-dc": "dc0=3,dc1=3"}}
	whole.Run(t, o, func(c *whole.Cluster) {
		sides := [][]*whole.Machine{c.With("dc", "dc0"), c.With("dc", "dc1")}
		for _, side := range sides {
			timeLevels(c, c.NewClient("client", side[0]), keys)
		}
		repair := c.Split(sides[0], sides[1])
		time.Sleep(3 * time.Second)
		written := map[string][]string{}
		for _, side := range sides {
			for _, m := range side {
				writeApart(c, c.NewClient("client", m), keys/8, written)
			}
		}
		repair()
		c.Await("the same values on all nodes", time.Minute, func() error { return agreement(c, written) })
	})
}

// timeLevels checks that exactly the local levels take less than a round trip to the other datacenter.
func timeLevels(c *whole.Cluster, client *whole.Client, keys int) {
	for _, level := range []string{"LOCAL_ONE", "LOCAL_QUORUM", "QUORUM", "EACH_QUORUM"} {
		local := level == "LOCAL_ONE" || level == "LOCAL_QUORUM"
		for i := range keys {
			key := fmt.Sprint("timed:", i)
			for _, step := range [][2]string{{"SET " + key + " " + level, "OK"}, {"GET " + key, level}} {
				began := time.Now()
				expectReply(c, client, step[1], "AT "+level+" "+step[0])
				if took := time.Since(began); local != (took < farTrip) {
					c.Failf("AT %s %s took %s", level, step[0], took)
				}
			}
		}
	}
}

// writeApart writes keys of the client's own, and keys that all clients write. It adds the values to written.
func writeApart(c *whole.Cluster, client *whole.Client, keys int, written map[string][]string) {
	client.Must("PING")
	for i := range keys {
		value := fmt.Sprint(client.Node(), "-", i)
		for _, key := range []string{"own:" + value, fmt.Sprint("shared:", i)} {
			expectReply(c, client, "OK", "AT LOCAL_QUORUM SET "+key+" "+value)
			expectReply(c, client, value, "AT LOCAL_QUORUM GET "+key)
			written[key] = append(written[key], value)
			for _, level := range []string{"QUORUM", "EACH_QUORUM"} {
				expectReply(c, client, "UNAVAILABLE", "AT "+level+" SET "+key+" never")
				expectReply(c, client, "UNAVAILABLE", "AT "+level+" GET "+key)
			}
		}
	}
}

// agreement returns an error unless all nodes show the same acknowledged value of each key at the local levels.
func agreement(c *whole.Cluster, written map[string][]string) error {
	var readers []*whole.Client
	for _, m := range c.Nodes() {
		readers = append(readers, c.NewClient("reader", m))
	}
	for _, level := range []string{"LOCAL_ONE", "LOCAL_QUORUM"} {
		for key, values := range written {
			var seen []string
			for _, reader := range readers {
				seen = append(seen, replyTo(c, reader, "AT "+level+" GET "+key))
			}
			if slices.Min(seen) != slices.Max(seen) || !slices.Contains(values, seen[0]) {
				return fmt.Errorf("at %s, the nodes show %q for %s, which was set to %q", level, seen, key, values)
			}
		}
	}
	return nil
}
