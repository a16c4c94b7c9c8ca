package command_test

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/servertest"
)

// bitmapCommand returns a random command on bitmaps of up to some 100 pages. They have long stretches of ones, of zeros and of absent pages,
// so a search passes many pages.
func bitmapCommand(r *rand.Rand) []string {
	const pages = 80
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	near := func(unit int) int { // mostly at the beginning or the end of a page
		return max(r.IntN(pages)*unit+[]int{0, 0, -1, 1, r.IntN(unit)}[r.IntN(5)], 0)
	}
	index := func(unit int) string { return strconv.Itoa(near(unit) * []int{1, 1, -1}[r.IntN(3)]) }
	key, other, bit := pick("{c}a", "{c}a", "{c}b"), pick("{c}a", "{c}b"), pick("0", "1")
	if r.IntN(12) == 0 {
		return [][]string{{"DEL", key}, {"RENAME", key, other}, {"COPY", key, other, "REPLACE"}, {"BITOP", "NOT", key, other}, {"BITOP", "OR", key, key, other}}[r.IntN(5)]
	}
	stretch := []string{"SETRANGE", key, strconv.Itoa(near(1024)), strings.Repeat(pick("\xff", "\xff", "\x00"), near(1024)/2)}
	return [][]string{
		stretch, stretch, {"SETBIT", key, strconv.Itoa(near(8192)), bit},
		{"BITCOUNT", key}, {"BITCOUNT", key, index(1024), index(1024)}, {"BITCOUNT", key, index(8192), index(8192), "BIT"},
		{"BITPOS", key, bit}, {"BITPOS", key, bit, index(1024)}, {"BITPOS", key, bit, index(8192), index(8192), "BIT"},
	}[r.IntN(9)]
}

func TestLargeBitmapsAgainstRedis(t *testing.T) { comparePagesWithRedis(t, bitmapCommand) }

func TestCountsOfBitsSendNoPages(t *testing.T) {
	onStringCluster(t, 3, func(t *testing.T, s *stringCluster) {
		for _, c := range s.clients {
			c.Want("OK", "CONSISTENCY", "WRITE", "ALL") // a read that overtakes a write repairs the replica, and sends pages for that
		}
		s.clients[0].Do("SETRANGE", "k", "0", strings.Repeat("\xff", 3*largeStringLen))
		var sent atomic.Int64 // with the replies that lend keys
		s.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			sent.Add(int64(len(peerwire.AppendFrame(nil, m))))
			return false
		}))
		for way, run := range stringWays() {
			for _, c := range s.clients {
				synctest.Wait()
				sent.Store(0)
				ones, zero := run(c, []string{"BITCOUNT", "k"}).Int, run(c, []string{"BITPOS", "k", "0"}).Int
				if ones != 24*largeStringLen || zero != ones || sent.Load() > largeStringLen {
					t.Errorf("%s: %d ones, a zero at %d, %d bytes sent", way, ones, zero, sent.Load())
				}
			}
		}
	})
}

func TestCopyOfASparseBitmapWritesOnlyItsPages(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		onStringCluster(t, nodes, func(t *testing.T, s *stringCluster) {
			c := s.clients[0]
			c.Want(":0", "SETBIT", "k", "80000000", "1")
			c.Want(":0", "SETBIT", "k", "7", "1")
			c.Want(":1", "EXPIRE", "k", "500")
			got := s.copies(func() {
				c.Want(":1", "COPY", "k", "{k}near")
				c.Want("OK", "RENAME", "{k}near", "far")
				c.Want(":1", "MOVE", "far", "1")
			})
			if got != (stringCopies{}) {
				t.Errorf("copies %+v", got)
			}
			c.Want("OK", "SELECT", "1")
			c.WantPipelined(":10000001; :2; :80000000; :500", "STRLEN far; BITCOUNT far; BITPOS far 1 1; TTL far")
		})
	}
}

// The pages of the copy are a fill, which later commands of the transaction read and change.
func TestCopyOfABulkyBitmap(t *testing.T) {
	const ones, size = 8<<20 + 5, 20 << 20
	for _, nodes := range []int{1, 3} {
		onStringCluster(t, nodes, func(t *testing.T, s *stringCluster) {
			c := s.clients[0]
			c.Do("SETRANGE", "{c}a", "0", strings.Repeat("\x01", ones))
			c.Do("SETRANGE", "{c}a", strconv.Itoa(size-1), "\x00")
			c.Want("OK", "RENAME", "{c}a", "far")
			c.Want("OK", "RENAME", "far", "{c}b")
			got := servertest.InMulti(c,
				[]string{"RENAME", "{c}b", "{c}a"}, []string{"SETBIT", "{c}a", "40000000", "1"}, []string{"RENAME", "{c}a", "{c}c"},
				[]string{"STRLEN", "{c}c"}, []string{"BITCOUNT", "{c}c"})
			if got[3].Int != size || got[4].Int != ones+1 || !isPaged(s.Cluster, "{c}c") {
				t.Errorf("%d bytes with %d ones", got[3].Int, got[4].Int)
			}
			for _, c := range s.clients {
				c.Want(":"+strconv.Itoa(ones+1), "BITCOUNT", "{c}c")
				c.Want(":40000000", "BITPOS", "{c}c", "1", "5000000")
			}
		})
	}
}
