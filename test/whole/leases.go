package whole

import (
	"fmt"
	"time"

	"github.com/rondokv/rondo/test/ledger"
)

const (
	leaseTTL = 2 * time.Second
	// MaxSkew is how much the clocks may differ while Leases runs, except for a minority of them. Keys may expire that much early or late.
	MaxSkew = 250 * time.Millisecond
	// keptLeases is how many of the latest leases are read. About half of them have expired.
	keptLeases = 6
)

// Leases is a workload of keys with a TTL, of which some are renewed. It checks that a key lives as long as its TTL, and no longer.
func Leases(l *Load) {
	h := &leaseHolder{load: l}
	l.Repeat("holder", 150*time.Millisecond, h.step)
}

type leaseHolder struct {
	load    *Load
	granted int
	leases  []*lease
}

// lease is a key whose TTL has begun between two times.
type lease struct {
	key                string
	sent, acknowledged time.Time
}

func (h *leaseHolder) step(c *Client) ledger.Outcome {
	action := c.Rand.IntN(8)
	if action < 2 || len(h.leases) == 0 {
		return h.grant(c)
	}
	i := c.Rand.IntN(len(h.leases))
	k, sent := h.leases[i], time.Now()
	command := []any{"EXISTS", k.key}
	renews := action == 2
	if renews {
		command = []any{"PEXPIRE", k.key, leaseTTL.Milliseconds()}
	}
	reply, outcome := c.Do(Text(command[0]), command[1:]...)
	exists := Number(reply) == 1
	if outcome == ledger.OK {
		h.load.Check(k.judge(sent, exists))
	}
	if renews && exists {
		k.sent, k.acknowledged = sent, time.Now()
	} else if renews && outcome.Unknown() { // the renewal may take effect at any time
		h.leases = append(h.leases[:i], h.leases[i+1:]...)
	}
	return outcome
}

func (h *leaseHolder) grant(c *Client) ledger.Outcome {
	h.granted++
	key, sent := fmt.Sprint("lease:", h.granted), time.Now()
	_, outcome := c.Do("SET", key, "holder", "PX", leaseTTL.Milliseconds())
	if outcome == ledger.OK {
		h.leases = append(h.leases[max(len(h.leases)+1-keptLeases, 0):], &lease{key, sent, time.Now()})
	}
	return outcome
}

// judge checks the reply to a command that was sent at some time, and has just returned.
func (k *lease) judge(sent time.Time, exists bool) error {
	if age := time.Since(k.sent); !exists && age < leaseTTL-MaxSkew {
		return fmt.Errorf("%s has expired after at most %s, and its TTL is %s", k.key, age, leaseTTL)
	}
	if age := sent.Sub(k.acknowledged); exists && age > leaseTTL+MaxSkew {
		return fmt.Errorf("%s exists after at least %s, and its TTL is %s", k.key, age, leaseTTL)
	}
	return nil
}
