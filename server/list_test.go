package server

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
)

// Long lists are shown whole and in order, on one node and on a ring: sent while they are read, and as one value in a transaction.
func TestLongLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, r := range []*rig{newRig(t), newTown(t, 3, 3).servers[1]} {
			c := r.dialForward()
			push := []string{"RPUSH", "l"}
			for i := range 2000 {
				push = append(push, strconv.Itoa(i))
			}
			c.want(":2000", push...)
			c.want(":2001", "LPUSH", "l", "-1")
			c.want("OK", "LSET", "l", "6", "five")
			want := func(got []string) {
				t.Helper()
				if len(got) != 2001 || got[0] != "-1" || got[6] != "five" || got[2000] != "1999" {
					t.Fatalf("%d elements: %.200q", len(got), got)
				}
			}
			texts := func(all ...string) []string {
				var got []string
				v := c.do(all...)
				if len(v.Elems) == 1 {
					v = v.Elems[0]
				}
				for _, e := range v.Elems {
					got = append(got, e.Str)
				}
				return got
			}
			want(texts("LRANGE", "l", "0", "-1"))
			c.want("OK", "MULTI")
			c.want("QUEUED", "LRANGE", "l", "0", "-1")
			want(texts("EXEC"))
			c.want(`["five" "6"]`, "LRANGE", "l", "6", "7")
			c.want(`["1998" "1999"]`, "LRANGE", "l", "-2", "-1")
			c.want("OK", "LTRIM", "l", "-3", "-2")
			c.want(`["1997" "1998"]`, "LRANGE", "l", "0", "-1")
		}
	})
}

// Random commands on a list in rows of their own, alone and in transactions, against a slice.
func TestListsAgainstATwin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for n, r := range []*rig{newRig(t), newTown(t, 3, 3).servers[1]} {
			rnd := rand.New(rand.NewPCG(uint64(n), 1))
			c := r.dialForward()
			var twin []string
			next := 0
			value := func() string { next++; return fmt.Sprintf("%0200d", next) }
			quoted := func(all []string) string { return `["` + strings.Join(all, `" "`) + `"]` }
			step := func() (reply string, words []string) {
				size := len(twin)
				switch kind := rnd.IntN(7); {
				case kind == 0 || size < 20:
					v, w := value(), value()
					twin = append(twin, v, w)
					return fmt.Sprint(":", size+2), []string{"RPUSH", "l", v, w}
				case kind == 1:
					v := value()
					twin = append([]string{v}, twin...)
					return fmt.Sprint(":", size+1), []string{"LPUSH", "l", v}
				case kind == 2:
					count := 1 + rnd.IntN(3)
					gone := twin[:count]
					twin = twin[count:]
					return quoted(gone), []string{"LPOP", "l", strconv.Itoa(count)}
				case kind == 3:
					last := twin[size-1]
					twin = twin[:size-1]
					return strconv.Quote(last), []string{"RPOP", "l"}
				case kind == 4:
					at := rnd.IntN(size)
					return strconv.Quote(twin[at]), []string{"LINDEX", "l", strconv.Itoa(at - size*rnd.IntN(2))}
				case kind == 5:
					from, to := rnd.IntN(3), size-1-rnd.IntN(3)
					twin = twin[from : to+1]
					return "OK", []string{"LTRIM", "l", strconv.Itoa(from), strconv.Itoa(to - size*rnd.IntN(2))}
				default:
					last := twin[size-1]
					twin = append([]string{last}, twin[:size-1]...)
					return strconv.Quote(last), []string{"LMOVE", "l", "l", "RIGHT", "LEFT"}
				}
			}
			for range 300 {
				if rnd.IntN(2) == 0 {
					reply, words := step()
					c.want(reply, words...)
					continue
				}
				c.want("OK", "MULTI")
				var replies []string
				for range 1 + rnd.IntN(4) {
					reply, words := step()
					replies = append(replies, reply)
					c.want("QUEUED", words...)
				}
				c.want("["+strings.Join(replies, " ")+"]", "EXEC")
				if t.Failed() {
					return
				}
			}
			c.want(quoted(twin), "LRANGE", "l", "0", "-1")
		}
	})
}
