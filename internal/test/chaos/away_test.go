//go:build blackbox

package chaos

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

// TestAway: a node is away for longer than hints are kept, while keys are written and others deleted, and one that keeps hints for it is killed. Back, it
// comes level by itself within two repair intervals, what was deleted stays deleted, and at no moment do the nodes say that all copies are level while they are not.
func TestAway(t *testing.T) {
	keys := harness.Number(t, "AWAY", 100_000, 5_000)
	interval := time.Duration(harness.Number(t, "AWAY_INTERVAL", 60, 5)) * time.Second
	c := startClusterOf(t, 3, func(int) []string {
		return []string{"--repair.interval", interval.String(), "--hints.window", "2s"}
	})
	old := keys / 10
	writeAll(t, c.nodes, old)
	away, others := c.nodes[2], c.nodes[:2]
	away.unable.Add(1)
	c.kill(away)
	for _, n := range others {
		c.await(n, "GET hints:ready", readyWithin)
	}
	<-time.After(3 * time.Second) // the window
	writeAll(t, others, keys)
	conn := harness.Dial(t, others[0].forward)
	for i := range old {
		for tries := 0; !strings.HasPrefix(conn.Do("DEL", hintKey(i)), ":"); tries++ { // a busy machine: the outcome may be unknown
			if tries == 20 {
				t.Fatalf("%s is not deleted", hintKey(i))
			}
		}
	}
	if got := c.copies(others[0]); got == nil || got.Level > 0 {
		t.Errorf("while a node is away the copies are %+v", got)
	}
	others[1].unable.Add(1)
	c.kill(others[1])
	c.start(others[1])
	c.start(away)
	began := time.Now()
	for _, n := range c.nodes[1:] {
		c.await(n, "GET hints:back", readyWithin)
		n.unable.Add(1)
	}

	// The nodes say how many partitions are level. All of them: then the one that was away must have everything.
	const all = 1024
	var said *copies
	for end := began.Add(2*interval + time.Minute); said == nil || said.Level < all; <-time.After(200 * time.Millisecond) {
		if said = c.copies(others[0]); time.Now().After(end) {
			t.Fatalf("after %v the copies are %+v", time.Since(began), said)
		}
	}
	took := time.Since(began)
	t.Logf("%d keys written and %d deleted while a node was away: level after %v, the interval is %v", keys-old, old, took.Round(time.Second), interval)
	for _, n := range others {
		n.unable.Add(1)
		c.kill(n)
	}
	conn = harness.Dial(t, away.listen)
	expect(t, conn, "+OK", "READONLY")
	lacks, back := 0, 0
	for i := range keys {
		switch reply := conn.Do("AT", "ONE", "GET", hintKey(i)); {
		case i < old && !strings.HasPrefix(reply, "$-1"):
			back++
		case i >= old && !strings.HasPrefix(reply, "$"+strconv.Itoa(hintValue)):
			lacks++
		}
	}
	if lacks > 0 || back > 0 {
		t.Errorf("the copies were said to be level, and the node that was away lacks %d keys and has %d deleted ones", lacks, back)
	}
}

// copies is how many partitions have level copies, or some that are behind.
type copies struct{ Level, Hinted, Apart, Unchecked int }

// copies returns what the nodes say of the copies; nil when a node does not answer.
func (c *cluster) copies(n *node) *copies {
	client := http.Client{Timeout: 3 * time.Second}
	reply, err := client.Get("http://" + n.admin + "/admin/ring")
	if err != nil {
		return nil
	}
	defer func() { _ = reply.Body.Close() }() // it was read
	var page struct {
		Copies *copies `json:"copies"`
	}
	if json.NewDecoder(reply.Body).Decode(&page) != nil {
		return nil
	}
	return page.Copies
}
