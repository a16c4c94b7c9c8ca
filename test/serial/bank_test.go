package serial

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/test/linear"
)

func TestAudit(t *testing.T) {
	bank := Bank{Accounts: 3, Transfers: []Transfer{
		{Accounts: []int{0, 1}, Amounts: []int{-1, 1}, Fate: linear.Done},
		{Accounts: []int{1, 2}, Amounts: []int{-10, 10}, Fate: linear.Unknown},
		{Accounts: []int{2, 0}, Amounts: []int{-100, 100}, Fate: linear.Refused},
	}}
	for _, c := range []struct {
		name            string
		changes, counts []int
		want            error
	}{
		{"the unknown transfer took no effect", []int{-1, 1, 0}, []int{1, 0, 0}, nil},
		{"the unknown transfer took effect", []int{-1, -9, 10}, []int{1, 1, 0}, nil},
		{"half a transfer", []int{-1, -9, 0}, []int{1, 1, 0}, ErrTotal},
		{"an acknowledged transfer is lost", []int{0, 0, 0}, []int{0, 0, 0}, ErrCount},
		{"an acknowledged transfer ran twice", []int{-2, 2, 0}, []int{2, 0, 0}, ErrCount},
		{"an unknown transfer ran twice", []int{-1, -19, 20}, []int{1, 2, 0}, ErrCount},
		{"a refused transfer took effect", []int{99, 1, -100}, []int{1, 0, 1}, ErrCount},
		{"a transfer without its count", []int{-1, -9, 10}, []int{1, 0, 0}, ErrBalance},
		{"a count without its transfer", []int{-1, 1, 0}, []int{1, 1, 0}, ErrBalance},
	} {
		var balances []int
		for _, change := range c.changes {
			balances = append(balances, Opening+change)
		}
		if err := bank.Audit(balances, c.counts); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}
