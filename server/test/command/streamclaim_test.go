package command_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/test/servertest"
)

// threePending makes the stream s, whose three entries are pending for the consumer x of the group g.
const threePending = "XADD s 1 f v; XADD s 2 f v; XADD s 3 f v; XGROUP CREATE s g 0; XREADGROUP GROUP g x STREAMS s >"

func TestBlockedReaderClaims(t *testing.T) {
	for _, nodes := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewCluster(t, nodes, min(nodes, 3)).Settled()
			c := w.Dial(0)
			c.Pipelined(threePending + "; XACK s g 3; XGROUP CREATE other g 0 MKSTREAM")
			began := time.Now()
			wait := func(node int, options string) *servertest.Client {
				reader := w.Dial(node % nodes)
				reader.SendAll("XREADGROUP GROUP g y COUNT 1 BLOCK 0 " + options + " STREAMS other s > >")
				synctest.Wait()
				return reader
			}
			gets := func(reader *servertest.Client, id string, from, to time.Duration) {
				t.Helper()
				v, err := reader.Read()
				if took := time.Since(began); err != nil || !slices.Equal(deliveredIDs(v), []string{id}) || took < from || took > to {
					t.Errorf("%d nodes: %s, %v after %v; want %s", nodes, servertest.Show(v), err, took, id)
				}
			}
			// The readers that wait longest do not take these entries.
			plain, patient := wait(0, ""), wait(1, "CLAIM 600000")
			first, second := wait(2, "CLAIM 2250"), wait(3, "CLAIM 2250")
			gets(first, "1-0", 2200*time.Millisecond, 2400*time.Millisecond)
			gets(second, "2-0", 2200*time.Millisecond, 2400*time.Millisecond)

			time.Sleep(30 * time.Millisecond) // between two polls
			began = time.Now()
			c.Want(":1", "XNACK", "s", "g", "FAIL", "IDS", "1", "2")
			gets(patient, "2-0", 0, 10*time.Millisecond)
			c.Do("XADD", "s", "4", "f", "v")
			gets(plain, "4-0", 0, 10*time.Millisecond)
			c.Want("nilarray", strings.Fields("XREADGROUP GROUP g y BLOCK 500 CLAIM 60000 STREAMS s >")...)
		})
	}
}

// A wide reader surveys its streams, which shows no idle entry.
func TestReaderOfManyStreamsClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const others = 40
		c := servertest.NewSettledCluster(t, 3, 3).Dial(0)
		read := "XREADGROUP GROUP g y BLOCK 2000 CLAIM 500 STREAMS s"
		for i := range others {
			c.Do("XGROUP", "CREATE", fmt.Sprint("other", i), "g", "0", "MKSTREAM")
			read += fmt.Sprint(" other", i)
		}
		c.Pipelined(threePending)
		if got := deliveredIDs(c.Do(strings.Fields(read + strings.Repeat(" >", others+1))...)); len(got) != 3 {
			t.Errorf("the reader has claimed %v", got)
		}
	})
}

// claimAll claims the entries of the group g that have been idle for longIdle, until a few reads in a row find none.
func claimAll(c *servertest.Client, key string) (ids []string) {
	for empty := 0; empty < 3; empty++ {
		got := deliveredIDs(atAll(c, fmt.Sprintf("XREADGROUP GROUP g claimer COUNT 300 CLAIM %d STREAMS %s >", longIdle, key)))
		if len(got) > 0 {
			ids, empty = append(ids, got...), 0
		}
	}
	return ids
}

// The first reads with CLAIM index a large group in steps. Later reads cost what they return.
func TestClaimInALargeGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 2200
		w := servertest.NewSettledCluster(t, 2, 2)
		c, key := w.Dial(0), keyed("S", strconv.Itoa(n))[0]
		fillGroup(c, n)
		atAll(c, "XGROUP SETID "+key+" g $")
		atAll(c, fmt.Sprintf("XCLAIM %s g x 0 2100 1500 7 IDLE %d", key, 2*longIdle))
		if got := claimAll(c, key); !slices.Equal(got, []string{"7-0", "1500-0", "2100-0"}) {
			t.Errorf("claimed %v", got)
		}
		for way, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript, inTwoSlots} {
			read := strings.Fields("XREADGROUP GROUP g y COUNT 2 CLAIM 0 STREAMS " + key + " >")
			var rows int64
			for range 2 { // a replica counts the rows in its first call
				before := w.RowsRead.Load()
				got := run(c, read, strings.Fields("XNACK "+key+" g FAIL IDS 1 999"), read, strings.Fields("XINFO GROUPS "+key))
				rows = w.RowsRead.Load() - before
				if deliveredIDs(got[2])[0] != "999-0" {
					t.Errorf("way %d: %s", way, servertest.Show(got[2]))
				}
			}
			if rows >= n {
				t.Errorf("way %d: %d rows read", way, rows)
			}
		}
	})
}

// The first read of a packed stream indexes its entries and claims them, at any level.
func TestFirstClaimOfASmallStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servertest.NewSettledCluster(t, 3, 3).Dial(0)
		for _, level := range []string{"ONE", "QUORUM"} {
			for id := range 5 {
				atAll(c, fmt.Sprintf("XADD %s %d f v", level, id+1))
			}
			atAll(c, "XGROUP CREATE "+level+" g 0")
			atAll(c, "XREADGROUP GROUP g x STREAMS "+level+" >")
			got := c.Do(strings.Fields("AT " + level + " XREADGROUP GROUP g y CLAIM 0 STREAMS " + level + " >")...)
			if ids := deliveredIDs(got); len(ids) != 5 {
				t.Errorf("%s: claimed %v", level, ids)
			}
		}
	})
}

// The ids of trimmed entries stay pending, and only the first reads with CLAIM pay for them. A dump does not say how far the trim went.
func TestClaimBehindTrimmedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 2200
		w := servertest.NewSettledCluster(t, 2, 2)
		c, trimmed := w.Dial(0), keyed("S", strconv.Itoa(n))[0]
		fillGroup(c, n)
		atAll(c, "XGROUP SETID "+trimmed+" g $")
		pending := atAll(c, "XPENDING "+trimmed+" g").Elems[0].Int
		atAll(c, fmt.Sprintf("XTRIM %s MINID %d", trimmed, pending))
		restored := trimmed + "-restored"
		c.Want("OK", "AT", "ALL", "RESTORE", restored, "0", c.Do("DUMP", trimmed).Str)
		for _, key := range []string{trimmed, restored} {
			var ids []string
			var rows int64
			for range 8 {
				before := w.RowsRead.Load()
				ids = deliveredIDs(atAll(c, "XREADGROUP GROUP g y COUNT 1 CLAIM 0 STREAMS "+key+" >"))
				rows = w.RowsRead.Load() - before
			}
			if want := fmt.Sprint(pending, "-0"); !slices.Equal(ids, []string{want}) || rows >= n/4 {
				t.Errorf("%s: claimed %v with %d rows read, want %s", key, ids, rows, want)
			}
			if left := atAll(c, "XPENDING "+key+" g").Elems[0].Int; left != pending {
				t.Errorf("%s: %d of %d ids are pending", key, left, pending)
			}
		}
	})
}

// Consumers that claim at the same time share the released entries: none is claimed twice, and none is left.
func TestClaimersShareEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries, consumers = 60, 6
		w := servertest.NewBusyCluster(t, 3, 3)
		c := w.Dial(0)
		for i := range entries {
			c.Pipelined(fmt.Sprintf("XADD s %d f v; XGROUP CREATE s g 999; XNACK s g FAIL IDS 1 %[1]d FORCE", i+1))
		}
		read := strings.Fields("XREADGROUP GROUP g y COUNT 2 CLAIM 600000 STREAMS s >")
		var readers sync.WaitGroup
		got := make([][]string, consumers)
		for i := range consumers {
			reader := w.Dial(i % 3)
			readers.Go(func() {
				for v := reader.Do(read...); !v.IsNil(); v = reader.Do(read...) {
					if v.IsError() {
						t.Error(v.Str)
						return
					}
					got[i] = append(got[i], deliveredIDs(v)...)
				}
			})
		}
		readers.Wait()
		all := slices.Sorted(slices.Values(slices.Concat(got...)))
		if n := len(all); n != entries || len(slices.Compact(all)) != entries {
			t.Errorf("%d claims of %d entries", n, entries)
		}
	})
}

// Each pending entry is claimed once, although only one side has timed the group, and both sides have left stale timed rows.
func TestClaimAfterSplit(t *testing.T) {
	idle := fmt.Sprint(" IDLE ", 2*longIdle)
	timing := []string{"XREADGROUP GROUP g y COUNT 1 CLAIM 0 STREAMS s >", "XNACK s g FAIL IDS 2 1 2", "XCLAIM s g y 0 3" + idle}
	other := []string{"XNACK s g FAIL IDS 1 1", "XCLAIM s g z 0 2 3" + idle}
	for _, sides := range [][2][]string{{timing, other}, {other, timing}} {
		synctest.Test(t, func(t *testing.T) {
			w := newGroupCluster(t)
			c := w.Dial(0)
			c.Pipelined("AT ALL " + strings.ReplaceAll(threePending, "; ", "; AT ALL "))
			splitAndHeal(w, 2, sides)
			if got := slices.Sorted(slices.Values(claimAll(c, "s"))); !slices.Equal(got, []string{"1-0", "2-0", "3-0"}) {
				t.Errorf("after %q: claimed %v", sides, got)
			}
			checkPendingViews(t, c, "s", "g")
		})
	}
}

func TestReleasedEntriesAreCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servertest.NewSettledCluster(t, 3, 3).Dial(0)
		c.Pipelined(threePending + "; XNACK s g FATAL IDS 1 1; XNACK s g SILENT IDS 1 3; COPY s copied")
		c.Want("OK", "RESTORE", "restored", "0", c.Do("DUMP", "s").Str)
		for _, key := range []string{"s", "copied", "restored"} {
			if info := servertest.Show(c.Do("XINFO", "STREAM", key, "FULL")); !strings.Contains(info, `"pel-count" :3 "nacked-count" :2 "pending" [["1-0" "" :0 `) {
				t.Errorf("%s: %s", key, info)
			}
			servertest.WantLines(t, c, key, `
				XPENDING % g -> [:3 "1-0" "3-0" [["x" "1"]]]
				XPENDING % g IDLE 60000 - + 9 -> [["1-0" "" :-1 :9223372036854775807] ["3-0" "" :-1 :0]]
				XGROUP DELCONSUMER % g x -> :1
				XINFO CONSUMERS % g -> []`)
			if got := claimAll(c, key); !slices.Equal(got, []string{"1-0", "3-0"}) {
				t.Errorf("%s: claimed %v", key, got)
			}
		}
	})
}

func TestDestroyedGroupLeavesNoTimedRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servertest.NewServer(t).DialForward()
		size := func(commands string) int64 {
			c.Pipelined("DEL s; " + threePending + commands + "; XGROUP DESTROY s g")
			return c.Do("MEMORY", "USAGE", "s").Int
		}
		if got, want := size("; XNACK s g FAIL IDS 1 1"), size(""); got != want {
			t.Errorf("the stream has %d bytes, want %d", got, want)
		}
	})
}
