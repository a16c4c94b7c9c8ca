package serial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/test/linear"
)

// The ways in which a bank fails.
var (
	ErrTotal   = errors.New("the total has changed")
	ErrCount   = errors.New("a transfer did not take effect as often as its reply says")
	ErrBalance = errors.New("a balance differs from the transfers that took effect")
)

// Opening is the first balance of each account. A balance may become negative.
const Opening = 1_000_000

// Transfer adds amounts to accounts. The sum of the amounts is 0.
type Transfer struct {
	Node         int
	Form         string // how it was sent, such as MULTI
	Accounts     []int
	Amounts      []int
	Call, Return time.Duration
	Fate         linear.Fate
	Reply        string `json:",omitempty"` // unless it is Done
}

// Bank is a group of accounts with all transfers between them.
type Bank struct {
	Accounts  int
	Transfers []Transfer // the index of a transfer is its id
}

// CheckTotal checks one read of all balances.
func (b *Bank) CheckTotal(balances []int) error {
	total := 0
	for _, balance := range balances {
		total += balance
	}
	if want := b.Accounts * Opening; total != want || len(balances) != b.Accounts {
		return fmt.Errorf("%w: %d accounts have %d, not %d", ErrTotal, len(balances), total, want)
	}
	return nil
}

// Audit checks the balances against the transfers. counts says for each transfer how often it had taken effect when the balances were read.
func (b *Bank) Audit(balances, counts []int) error {
	if err := b.CheckTotal(balances); err != nil {
		return err
	}
	want := slices.Repeat([]int{Opening}, b.Accounts)
	for id, t := range b.Transfers {
		switch count := counts[id]; {
		case count == 0 && t.Fate != linear.Done:
		case count == 1 && t.Fate != linear.Refused:
			for i, account := range t.Accounts {
				want[account] += t.Amounts[i]
			}
		default:
			return fmt.Errorf("%w: transfer %d took effect %d times: %+v", ErrCount, id, count, t)
		}
	}
	for account, balance := range balances {
		if balance != want[account] {
			return fmt.Errorf("%w: account %d has %d, not %d", ErrBalance, account, balance, want[account])
		}
	}
	return nil
}
