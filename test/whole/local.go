package whole

import (
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/test/ledger"
)

// Local is a workload in which all nodes of a datacenter try to take a new lock at once, at LOCAL_QUORUM. It checks that exactly one node
// gets the lock, whatever happens to the links between datacenters. It needs Load.Calm, and the setting replicas-by-dc.
func Local(l *Load) {
	for i := range l.options.Datacenters {
		datacenter, locks := fmt.Sprint("dc", i), 0
		var rivals []*Client
		for _, m := range l.With("dc", datacenter) {
			rivals = append(rivals, l.NewClient("rival", m))
		}
		l.Repeat(datacenter, 500*time.Millisecond, func(*Client) ledger.Outcome {
			locks++
			l.contend(rivals, fmt.Sprint("lock:", datacenter, ":", locks))
			return ledger.OK
		})
	}
}

func (l *Load) contend(rivals []*Client, key string) {
	began := time.Now()
	if !l.locallyCalmSince(began) {
		for _, c := range rivals {
			c.Close() // its node may restart
		}
		return
	}
	replies, outcomes := make([]any, len(rivals)), make([]ledger.Outcome, len(rivals))
	var all sync.WaitGroup
	for i, c := range rivals {
		all.Go(func() { replies[i], outcomes[i] = c.Do("AT", "LOCAL_QUORUM", "SET", key, c.nodes[0].Name, "NX") })
	}
	all.Wait()
	holders, refused, answered := 0, false, true
	for i, outcome := range outcomes {
		refused, answered = refused || isErrorReply(outcome), answered && outcome == ledger.OK
		if replies[i] == "OK" {
			holders++
		}
	}
	if (refused || holders > 1 || answered && holders == 0) && l.locallyCalmSince(began) {
		l.Failf("%s has %d holders, although its datacenter has no fault; the outcomes are %v", key, holders, outcomes)
	}
}
