package rowcache

import (
	"bytes"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// resident returns the memory of the process in bytes, 0 where the system does not tell.
func resident() int64 {
	statm, _ := os.ReadFile("/proc/self/statm")
	fields := append(strings.Fields(string(statm)), "", "")
	pages, _ := strconv.ParseInt(fields[1], 10, 64)
	return pages * int64(os.Getpagesize())
}

// Rows that grow and shrink again and again are all kept, in little more memory than they need, while the rings go round.
func TestRowsThatMoveLeaveLittleBehind(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // four shards
	c := newCache(4<<30, nil)
	defer c.Close()
	const rows, short, long = 20_000, 2000, 3000
	keys, row := make([][]byte, rows), make([]byte, long)
	rowOf := func(i, n int) []byte {
		copy(row, keys[i])
		copy(row[n-len(keys[i]):], keys[i])
		return row[:n]
	}
	for i := range keys {
		keys[i] = key(i)
	}
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	before := resident()
	for _, n := range []int{short, long, short, long, short, long, short} {
		for _, i := range r.Perm(rows) {
			clear(row)
			c.Put(keys[i], rowOf(i, n))
		}
	}
	check(t, c)
	if c.shards[0].window.tail < c.shards[0].window.units {
		t.Error("the ring has not gone round")
	}
	const need, pages = rows * short, 4 * 5 * (2 << 20) // at both ends of each ring, and its least dead
	if m, grown := c.Metrics(), resident()-before; m.Bytes > need*5/4 || grown > need*5/4+pages {
		t.Errorf("rows of %d MB take %d MB of the cache, and %d MB of memory", need>>20, m.Bytes>>20, grown>>20)
	}
	for i := range keys {
		clear(row)
		if got, _ := c.Get(nil, keys[i]); !bytes.Equal(got, rowOf(i, short)) {
			t.Fatalf("row %d is lost or changed: %d bytes", i, len(got))
		}
	}
}
