package rowcache

import "testing"

// newTestLoan closes the cache at the end of the test.
func newTestLoan(t *testing.T, c *Cache, step int64) *Loan {
	l := NewLoan(c, step)
	t.Cleanup(func() {
		for l.Bytes() > 0 {
			l.Shrink()
		}
		c.Close()
	})
	return l
}

func TestLoanFollowsTheRows(t *testing.T) {
	const keys, size = 10_000, 512 << 10
	c := newCache(size, nil)
	loan, row := newTestLoan(t, c, size/4), make([]byte, 100)
	read := func(first int) (hits int) {
		for i := first; i < first+keys; i++ {
			if _, ok := c.Get(nil, key(i)); ok {
				hits++
			} else {
				c.Put(key(i), row)
			}
		}
		return hits
	}
	for range 20 {
		loan.Grow()
		read(0)
	}
	if hits := read(0); hits != keys || loan.Bytes() > 3*size {
		t.Errorf("%d of %d rows are cached, with a loan of %d bytes", hits, keys, loan.Bytes())
	}
	for range 90 { // the counts of the old rows have faded after 30 to 60 rounds, depending on the hash seed
		read(keys)
	}
	if hits := read(keys); hits < keys*9/10 {
		t.Errorf("only %d of %d new rows have replaced the old rows", hits, keys)
	}
	for loan.Shrink() {
		check(t, c)
	}
	if m := c.Metrics(); m.Capacity > size*9/8 || m.Entries == 0 {
		t.Errorf("after the loan: %+v", m)
	}
}
