package command_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// eachWay runs a test in each way of running commands, on a standalone node and in a cluster. s is the name of a new set, whose members are
// m0 to m<size-1>.
func eachWay(t *testing.T, size int, test func(t *testing.T, c *servertest.Client, run servertest.Runner, s string)) {
	for place, nodes := range map[string]int{"standalone": 1, "cluster": 3} {
		for name, run := range map[string]servertest.Runner{"plain": servertest.Plainly, "MULTI": servertest.InMulti, "script": inScript} {
			if testing.Short() && nodes == 1 && name == "MULTI" {
				continue
			}
			servertest.RunVirtual(t, place+" "+name, func(t *testing.T) {
				c := servertest.NewCluster(t, nodes, nodes).Dial(0)
				c.Do(onMembers("SADD", "{c}"+name, "m", 0, size)...)
				test(t, c, run, "{c}"+name)
			})
		}
	}
}

// onMembers returns a command on the members with a prefix and the numbers from one on, before another.
func onMembers(command, key, prefix string, from, to int) []string {
	args := []string{command, key}
	for i := from; i < to; i++ {
		args = append(args, fmt.Sprint(prefix, i))
	}
	return args
}

func namesOf(v resp.Value) (names []string) {
	for _, e := range v.Elems {
		names = append(names, e.Str)
	}
	return names
}

// Each living member is picked as often as any other: stored ones, and ones that the same transaction has added. A negative count repeats
// members as often as independent picks do.
func TestPicksAreFair(t *testing.T) {
	const size, changed, count = 5000, 80, 100
	rounds := float64(testseed.Size(50, 6))
	eachWay(t, size, func(t *testing.T, c *servertest.Client, run servertest.Runner, s string) {
		c.Do("SRANDMEMBER", s) // the node gathers the names before the changes
		var classes [11]float64
		repeats := 0.0
		for round := range int(rounds) {
			added := fmt.Sprint("new", round, "-")
			picks := namesOf(run(c, onMembers("SREM", s, "m", 0, changed), onMembers("SADD", s, added, 0, changed),
				[]string{"SRANDMEMBER", s, fmt.Sprint(-count)}, onMembers("SREM", s, added, 0, changed), onMembers("SADD", s, "m", 0, changed))[2])
			for _, name := range picks {
				var i int
				if strings.HasPrefix(name, added) {
					classes[10]++
				} else if _, err := fmt.Sscanf(name, "m%d", &i); err != nil || i < changed {
					t.Fatalf("%s is dead", name)
				} else {
					classes[(i-changed)*10/(size-changed)]++
				}
			}
			slices.Sort(picks)
			repeats += float64(count - len(slices.Compact(picks)))
		}
		near := func(what string, got, want float64) {
			if math.Abs(got-want) > 6*math.Sqrt(want) {
				t.Errorf("%s: %.0f, want about %.0f", what, got, want)
			}
		}
		for i, got := range classes[:10] {
			near(fmt.Sprint("tenth ", i), got, rounds*count*(size-changed)/10/size)
		}
		near("added members", classes[10], rounds*count*changed/size)
		near("repeats", repeats, rounds*(count-size*(1-math.Pow(1-1.0/size, count))))
	})
}

// Picks live and differ, also if most members have been removed since the node gathered their names.
func TestPicksOfAShrunkenSet(t *testing.T) {
	kept := testseed.Size(2000, 700)
	eachWay(t, 3*kept, func(t *testing.T, c *servertest.Client, run servertest.Runner, s string) {
		c.Do("SRANDMEMBER", s)
		c.Do(onMembers("SREM", s, "m", kept, 3*kept)...)
		left := onMembers("", "", "m", 0, kept)[2:]
		for _, count := range []int{1, 3, 40, 3 * kept / 20, kept / 2, kept / 2} {
			n := fmt.Sprint(count)
			replies := run(c, []string{"SPOP", s, n}, []string{"SRANDMEMBER", s, n}, []string{"SPOP", s, "1"})
			for i, want := range []int{count, count, 1} {
				got, before := namesOf(replies[i]), len(left)
				rest := slices.DeleteFunc(slices.Clone(left), func(name string) bool { return slices.Contains(got, name) })
				if want = min(want, before); len(got) != want || before-len(rest) != want {
					t.Fatalf("count %d, reply %d: %d members, %d of them alive and different", count, i, len(got), before-len(rest))
				}
				if i != 1 {
					left = rest
				}
			}
		}
		c.Want(":0", "EXISTS", s)
	})
}

// A scan returns each lasting member once and no dead member, while others come and go in the same transaction as its calls.
func TestScanUnderPendingWrites(t *testing.T) {
	size := testseed.Size(3000, 1000)
	eachWay(t, size, func(t *testing.T, c *servertest.Client, run servertest.Runner, s string) {
		c.Do("SSCAN", s, "0") // an earlier scan, which does not know what comes next
		c.Do("SADD", s, "late")
		seen, call := map[string]int{}, 0
		for cursor, done := "0", false; !done; done, call = cursor == "0", call+1 {
			replies := run(c, onMembers("SREM", s, "m", 10*call, 10*call+10), onMembers("SADD", s, fmt.Sprint("new", call, "-"), 0, 100),
				[]string{"SSCAN", s, cursor, "COUNT", "200"})
			cursor = replies[2].Elems[0].Str
			page := namesOf(replies[2].Elems[1])
			if len(page) > 200 {
				t.Fatalf("%d members in one call", len(page))
			}
			for _, name := range page {
				var i int
				if _, err := fmt.Sscanf(name, "m%d", &i); err == nil && i < 10*call+10 {
					t.Fatalf("%s is dead", name)
				}
				seen[name]++
			}
		}
		for _, name := range slices.Concat(onMembers("", "", "m", 10*call, size)[2:], onMembers("", "", "new0-", 0, 100)[2:], []string{"late"}) {
			if seen[name] != 1 {
				t.Fatalf("%s came %d times", name, seen[name])
			}
		}
	})
}

// A coordinator that has missed writes scans the members that were added, and picks none that were removed.
func TestSamplesOfAStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		list := w.PreferenceList("{c}")
		primary, stale := w.Servers[list[0]-1].DialForward(), w.Servers[list[1]-1].DialForward()
		for name, run := range map[string]servertest.Runner{"plain": servertest.Plainly, "MULTI": servertest.InMulti, "script": inScript} {
			s := "{c}" + name
			primary.Do("CONSISTENCY", "WRITE", "ALL")
			primary.Do(onMembers("SADD", s, "m", 0, 1000)...)
			stale.Do("SSCAN", s, "0")
			primary.Do("CONSISTENCY", "WRITE", "QUORUM")
			w.Muted[list[1]-1].Store(true)
			primary.Do(onMembers("SREM", s, "m", 0, 100)...)
			primary.Do(onMembers("SADD", s, "m", 1000, 1050)...)
			w.Muted[list[1]-1].Store(false)
			want, got := onMembers("", "", "m", 100, 1050)[2:], []string(nil)
			for _, pick := range namesOf(run(stale, []string{"SRANDMEMBER", s, "100"})[0]) {
				if !slices.Contains(want, pick) {
					t.Errorf("%s: %s is dead", name, pick)
				}
			}
			for cursor, done := "0", false; !done; done = cursor == "0" {
				v := run(stale, []string{"SSCAN", s, cursor, "COUNT", "200"})[0]
				cursor, got = v.Elems[0].Str, append(got, namesOf(v.Elems[1])...)
			}
			slices.Sort(want)
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s: a scan returns %d members, want %d", name, len(got), len(want))
			}
		}
	})
}

func TestLongScanOptions(t *testing.T) {
	eachWay(t, 1000, func(t *testing.T, c *servertest.Client, run servertest.Runner, s string) {
		for line, want := range map[string]string{
			"SSCAN s 0 MATCH m77 COUNT 9999": `["0" ["m77"]]`,
			"SSCAN s 0 COUNT 0":              "-ERR syntax error",
			"HSCAN s 0":                      "-WRONGTYPE Operation against a key holding the wrong kind of value",
			"ZRANDMEMBER s":                  "-WRONGTYPE Operation against a key holding the wrong kind of value",
			"SSCAN s 274877906943":           `["0" []]`,
			"SSCAN s 274877906944":           `["0" []]`,
		} {
			args := strings.Fields(line)
			args[1] = s
			if got := servertest.Show(run(c, args)[0]); got != want {
				t.Errorf("%s -> %.200s, want %s", line, got, want)
			}
		}
	})
}

// LRANGE shows the right elements wherever its indexes are counted from, also under pending writes.
func TestRangesFromBothEnds(t *testing.T) {
	const size = 3000
	eachWay(t, 1, func(t *testing.T, c *servertest.Client, run servertest.Runner, l string) {
		c.Do("DEL", l)
		c.Do(onMembers("RPUSH", l, "", 1, size)...)
		for _, span := range [][2]int{{2990, -1}, {3, -2990}, {-5, 9999}, {1400, -1400}, {-1600, 1500}, {1, -2}, {2000, -2000}, {2990, 999999}, {-999999, -2990}} {
			from, to := span[0], span[1]
			got := run(c, []string{"LPUSH", l, "0"}, []string{"LRANGE", l, fmt.Sprint(from), fmt.Sprint(to)}, []string{"LPOP", l})[1]
			if from < 0 {
				from = max(from+size, 0)
			}
			if to < 0 {
				to += size
			}
			if !slices.Equal(namesOf(got), onMembers("", "", "", from, min(to+1, size))[2:]) {
				t.Errorf("%v: %.100s", span, servertest.Show(got))
			}
		}
	})
}
