package login

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

func TestAttempts(t *testing.T) {
	var a attempts
	now := time.Unix(1e9, 0)
	taken := func(from func(i int) string) (n int) {
		for i := range 20 {
			if a.take(netip.MustParseAddr(from(i)), now) {
				n++
			}
		}
		return n
	}
	oneNetwork := func(i int) string { return fmt.Sprint("2001:db8::", i) }
	if n := taken(oneNetwork); n != freeAttempts {
		t.Errorf("at first: %d", n)
	}
	if now = now.Add(2 * attemptEvery); taken(oneNetwork) != 2 {
		t.Error("the allowance does not return with time")
	}
	for i := range maxSources {
		a.take(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now)
	}
	newSources := func(i int) string { return fmt.Sprint("192.0.2.", i) }
	if n := taken(newSources); n >= freeAttempts || len(a.paidAt) > maxSources+1 {
		t.Errorf("with a full table: %d attempts, %d sources", n, len(a.paidAt))
	}
	if now = now.Add(time.Hour); taken(newSources) != 20 {
		t.Error("the table stays full")
	}
}
