package whole

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/serial"
)

const (
	accounts, tellers = 4, 2
	// receiptsKey is a string with a byte for each transfer, which counts how often the transfer has taken effect.
	receiptsKey = "receipts"

	transferScript = `redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1])
		redis.call('BITFIELD', KEYS[3], 'INCRBY', 'u8', ARGV[2], 1)`
	auditScript = `return redis.call('MGET', unpack(KEYS))`
)

// Bank is a workload of transfers between accounts in several slots, in scripts and in MULTI. It checks that each transfer is atomic, and
// takes effect as often as its reply says.
func Bank(l *Load) {
	b := &bank{load: l, opened: time.Now()}
	for teller := range tellers {
		l.Repeat(fmt.Sprint("teller", teller), beat, b.transfer)
	}
	l.Repeat("auditor", beat/2, b.audit)
	l.AtEnd(func(c *Client) {
		began := time.Since(b.opened)
		b.judge(began, c.Must("EVAL", auditArgs()...))
	})
}

type bank struct {
	load   *Load
	opened time.Time

	mu        sync.Mutex
	transfers []serial.Transfer
}

// accountKey returns the key that holds the difference from serial.Opening.
func accountKey(account int) string { return fmt.Sprint("account:", account) }

func auditArgs() []any {
	args := []any{auditScript, accounts + 1}
	for account := range accounts {
		args = append(args, accountKey(account))
	}
	return append(args, receiptsKey)
}

func fateOf(outcome ledger.Outcome) linear.Fate {
	switch {
	case outcome == ledger.OK:
		return linear.Done
	case outcome.Unknown():
		return linear.Unknown
	}
	return linear.Refused
}

func (b *bank) transfer(c *Client) (outcome ledger.Outcome) {
	b.load.awaitBeat(c)
	between, amount := c.Rand.Perm(accounts)[:2], 1+c.Rand.IntN(99)
	b.mu.Lock()
	id := len(b.transfers)
	b.transfers = append(b.transfers, serial.Transfer{Accounts: between, Amounts: []int{-amount, amount}, Call: time.Since(b.opened), Fate: linear.Unknown})
	b.mu.Unlock()
	from, to, receipt := accountKey(between[0]), accountKey(between[1]), fmt.Sprint("#", id)
	if c.Rand.IntN(2) == 0 {
		_, outcome = c.Do("EVAL", transferScript, 3, from, to, receiptsKey, amount, receipt)
	} else {
		_, outcome = c.Multi([]any{"DECRBY", from, amount}, []any{"INCRBY", to, amount}, []any{"BITFIELD", receiptsKey, "INCRBY", "u8", receipt, 1})
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.transfers[id].Fate, b.transfers[id].Return = fateOf(outcome), time.Since(b.opened)
	return outcome
}

func (b *bank) audit(c *Client) ledger.Outcome {
	b.load.awaitBeat(c)
	began := time.Since(b.opened)
	reply, outcome := c.Do("EVAL", auditArgs()...)
	if outcome == ledger.OK {
		b.judge(began, reply)
	}
	return outcome
}

// judge checks a reply of auditScript. The audit may miss the transfers that had not returned when it began.
func (b *bank) judge(began time.Duration, reply any) {
	b.mu.Lock()
	known := serial.Bank{Accounts: accounts, Transfers: slices.Clone(b.transfers)}
	b.mu.Unlock()
	values := reply.([]any)
	var balances []int
	for _, value := range values[:accounts] {
		balances = append(balances, serial.Opening+Number(value))
	}
	receipts, _ := redis.Bytes(values[accounts], nil) // none before the first transfer
	counts := make([]int, len(known.Transfers))
	for id := range known.Transfers {
		if t := &known.Transfers[id]; t.Fate == linear.Done && t.Return >= began {
			t.Fate = linear.Unknown
		}
		if id < len(receipts) {
			counts[id] = int(receipts[id])
		}
	}
	b.load.Check(known.Audit(balances, counts))
}
