package advise

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/test/testseed"
)

const (
	gib                                  = 1 << 30
	growWindow, shrinkWindow, fullWindow = 120_000, 270_000, 300_000
)

// usualMember stores 10 GiB of 100 and keeps a tenth of four cores busy.
func usualMember(i int) Member {
	return Member{
		ID: fmt.Sprintf("%016x", i+1), Client: fmt.Sprintf("10.0.0.%d:6379", i+1), Weight: 1, Alive: true,
		Usage: cluster.Usage{
			DiskBytes: 10 * gib, FreeBytes: 91 * gib, ReserveBytes: 1 * gib, FileSystem: uint64(i + 1), Keys: 1000,
			Machine: uint64(i + 1), MachineCores: 4, Cores: 4, WindowMillis: shrinkWindow, FullWindowMillis: fullWindow, BusyMille: 100, PeakMille: 150, Operations: 100_000,
		},
	}
}

// usualFacts is a ring at rest of n such members, changed by change.
func usualFacts(n, replicas int, change func(f *Facts)) Facts {
	f := Facts{State: "formed", Replicas: replicas, Epoch: 3, Stage: "stable"}
	for i := range n {
		f.Members = append(f.Members, usualMember(i))
	}
	if change != nil {
		change(&f)
	}
	total := 0.0
	for i := range f.Members {
		total += float64(f.Members[i].Weight)
	}
	for i := range f.Members {
		f.Members[i].Share = float64(f.Members[i].Weight) / total
	}
	return f
}

func each(f *Facts, do func(i int, m *Member)) {
	for i := range f.Members {
		do(i, &f.Members[i])
	}
}

// stores makes a member's disk of 100 GiB hold so many.
func stores(m *Member, used uint64) {
	m.DiskBytes, m.FreeBytes = used*gib, (101-used)*gib
}

func TestAdvise(t *testing.T) {
	fill := func(used uint64) func(*Facts) {
		return func(f *Facts) { each(f, func(_ int, m *Member) { stores(m, used) }) }
	}
	busy := func(mille uint64) func(*Facts) {
		return func(f *Facts) {
			each(f, func(_ int, m *Member) { m.BusyMille, m.PeakMille = mille, mille })
		}
	}
	backlog := func(mille uint64) func(*Facts) {
		return func(f *Facts) { each(f, func(_ int, m *Member) { m.BacklogMille = mille }) }
	}
	racks := func(names ...string) func(*Facts) {
		return func(f *Facts) { each(f, func(i int, m *Member) { m.Rack = names[i%len(names)] }) }
	}
	both := func(a, b func(*Facts)) func(*Facts) {
		return func(f *Facts) { a(f); b(f) }
	}
	for _, c := range []struct {
		name   string
		facts  Facts
		limits func(*Limits)
		want   string // action, nodes, wanted
		first  string // code of the first reason
		also   []string
		where  string // of what is added or removed
	}{
		{name: "as many nodes as copies", facts: usualFacts(3, 3, nil), want: "keep 0 of 3", first: "fits"},
		{name: "fewer nodes than copies", facts: usualFacts(2, 3, nil), want: "add 1 of 3", first: "few-nodes", where: "1xw1"},
		{name: "one node", facts: usualFacts(1, 3, nil), want: "add 2 of 3", first: "few-nodes", where: "2xw1"},
		{name: "one node for one copy", facts: usualFacts(1, 1, nil), want: "keep 0 of 1", first: "fits"},
		{name: "one node, its disk nearly full", facts: usualFacts(1, 1, fill(85)), want: "add 1 of 2", first: "disk"},
		// Three copies on three nodes: the loss of one puts nothing on the others.
		{name: "three nodes at 75 of 100 GiB", facts: usualFacts(3, 3, fill(75)), want: "keep 0 of 3", first: "fits"},
		{name: "three nodes at 85 of 100 GiB", facts: usualFacts(3, 3, fill(85)), want: "add 2 of 5", first: "disk", where: "2xw1"},
		// Four nodes: what one held goes to three, a third more on each.
		{name: "four nodes at 59 GiB", facts: usualFacts(4, 3, fill(59)), want: "keep 0 of 4", first: "fits"},
		{name: "four nodes at 61 GiB", facts: usualFacts(4, 3, fill(61)), want: "add 1 of 5", first: "disk"},
		{name: "a higher limit for disks", facts: usualFacts(4, 3, fill(61)), limits: func(l *Limits) { l.Disk = 0.9 }, want: "keep 0 of 4", first: "fits"},
		{name: "the loss of a node would fill the processors", facts: usualFacts(3, 3, busy(600)), want: "add 1 of 4", first: "cpu"},
		{name: "busy for a moment only", facts: usualFacts(3, 3, both(busy(600), func(f *Facts) { f.Members[1].WindowMillis = growWindow - 1 })), want: "keep 0 of 3", first: "fits"},
		{name: "disk and processors", facts: usualFacts(4, 3, both(fill(70), busy(700))), want: "add 1 of 5", first: "disk", also: []string{"cpu"}},
		{name: "commands wait", facts: usualFacts(3, 3, backlog(300)), want: "add 1 of 4", first: "overload"},
		{name: "commands waited in a burst", facts: usualFacts(3, 3, backlog(200)), want: "keep 0 of 3", first: "fits"},
		{name: "commands wait, at --max-nodes", facts: usualFacts(4, 3, backlog(300)), limits: func(l *Limits) { l.MaxNodes = 4 }, want: "keep 0 of 4", first: "overload", also: []string{"bound", "stay"}},
		{name: "commands wait at one node", facts: usualFacts(300, 3, func(f *Facts) { f.Members[0].BacklogMille = 900 }), want: "keep 0 of 300", first: "hot"},
		{name: "one CPU limit for all", facts: usualFacts(3, 3, func(f *Facts) { each(f, func(_ int, m *Member) { m.Millicores, m.CPUGroup = 2000, 1 }) }), want: "add 1 of 4", first: "cpu"},
		{name: "pinned to different cores", facts: usualFacts(3, 3, both(busy(200), func(f *Facts) { each(f, func(i int, m *Member) { m.Machine, m.CPUSet = 1, uint64(i) }) })), want: "keep 0 of 3", first: "shared-machine"},
		{name: "moved data is still on disk", facts: usualFacts(5, 3, both(fill(85), func(f *Facts) { f.Members[0].AfterMove, f.Members[0].WindowMillis = 1, 0 })), want: "keep 0 of 5", first: "stay"},
		{name: "refuses work", facts: usualFacts(3, 3, func(f *Facts) { f.Members[0].Overloaded, f.Members[1].Overloaded = 9000, 9000 }), want: "add 1 of 4", first: "overload"},
		{name: "no more than asked for", facts: usualFacts(4, 3, fill(90)), limits: func(l *Limits) { l.MaxNodes = 5 }, want: "add 1 of 5", first: "disk", also: []string{"bound"}},
		{name: "no more at all", facts: usualFacts(4, 3, fill(90)), limits: func(l *Limits) { l.MaxNodes = 4 }, want: "keep 0 of 4", first: "disk", also: []string{"bound"}},
		{name: "no fewer than asked for", facts: usualFacts(4, 3, nil), limits: func(l *Limits) { l.MinNodes = 6 }, want: "add 2 of 6", first: "min-nodes"},

		{name: "one can be spared", facts: usualFacts(4, 3, nil), want: "remove 1 of 3", first: "spare", where: "0000000000000004"},
		{name: "several can", facts: usualFacts(12, 3, nil), want: "remove 3 of 9", first: "spare"},
		{name: "it is to stay", facts: usualFacts(4, 3, nil), limits: func(l *Limits) { l.MinNodes = 4 }, want: "keep 0 of 4", first: "fits"},
		{name: "three would be too full", facts: usualFacts(4, 3, fill(46)), want: "keep 0 of 4", first: "fits"},
		{name: "four would be, after a loss", facts: usualFacts(5, 3, fill(37)), want: "keep 0 of 5", first: "fits"},
		{name: "three would be too busy at times", facts: usualFacts(4, 3, func(f *Facts) { each(f, func(_ int, m *Member) { m.PeakMille = 260 }) }), want: "keep 0 of 4", first: "fits"},
		{name: "measured for too short", facts: usualFacts(4, 3, func(f *Facts) { f.Members[2].WindowMillis-- }), want: "keep 0 of 4", first: "stay"},
		{name: "one is down", facts: usualFacts(5, 3, func(f *Facts) { f.Members[0].Alive = false; f.Partial = 600 }), want: "keep 0 of 5", first: "down", also: []string{"partial", "stay"}},
		{name: "one is silent", facts: usualFacts(5, 3, func(f *Facts) { f.Members[0].Silent = "no answer" }), want: "keep 0 of 5", first: "silent", also: []string{"stay"}},
		{name: "the one with least to move", facts: usualFacts(4, 3, func(f *Facts) { f.Members[1].DiskBytes -= gib }), want: "remove 1 of 3", first: "spare", where: "0000000000000002"},
		{name: "the weak one", facts: usualFacts(4, 3, func(f *Facts) {
			each(f, func(i int, m *Member) {
				if i != 2 {
					m.Weight, m.DiskBytes, m.FreeBytes, m.Cores, m.MachineCores = 2, 2*m.DiskBytes, 2*m.FreeBytes, 8, 8
				}
			})
		}), want: "remove 1 of 3", first: "spare", where: "0000000000000003"},
		{name: "from the rack that has two", facts: usualFacts(4, 3, racks("a", "b", "c", "b")), want: "remove 1 of 3", first: "spare", where: "0000000000000004"},

		// That one is down is the loss for which there is room.
		{name: "one is down, and there is room for that", facts: usualFacts(4, 3, func(f *Facts) { fill(59)(f); f.Members[3].Alive = false; f.Partial = 700 }), want: "keep 0 of 4", first: "down"},
		{name: "one is down, and there is not", facts: usualFacts(4, 3, func(f *Facts) { fill(65)(f); f.Members[3].Alive = false; f.Partial = 700 }), want: "add 1 of 5", first: "disk", also: []string{"down"}},
		{name: "no majority", facts: usualFacts(3, 3, func(f *Facts) {
			f.Members[0].Alive, f.Members[1].Alive, f.NoQuorum, f.Partial = false, false, 1024, 1024
		}), want: "keep 0 of 3", first: "down", also: []string{"unavailable"}},

		{name: "two racks for three copies", facts: usualFacts(4, 3, racks("a", "b")), want: "keep 0 of 4", first: "few-racks"},
		{name: "a third rack", facts: usualFacts(2, 3, racks("a", "b")), want: "add 1 of 3", first: "few-nodes", where: "1xw1 new rack"},
		// Each of three racks holds a copy: without one of its two nodes, the other has all of it.
		{name: "the lightest rack", facts: usualFacts(5, 3, both(fill(75), racks("a", "b", "c"))), want: "add 4 of 9", first: "disk", where: "2xw1 rack c, 1xw1 rack a, 1xw1 rack b"},
		// Six nodes in four racks, two in each of a and b: the loss of a rack of two takes a third of the data.
		{name: "the loss of a rack", facts: usualFacts(6, 3, both(fill(60), racks("a", "b", "c", "d", "a", "b"))), want: "add 2 of 8", first: "disk", where: "1xw1 rack c, 1xw1 rack d"},

		{name: "datacenters", facts: usualFacts(5, 5, func(f *Facts) {
			f.PerDC = map[string]int{"eu": 3, "us": 2}
			each(f, func(i int, m *Member) { m.DC = []string{"eu", "us"}[min(i/2, 1)] })
		}), want: "add 1 of 6", first: "few-nodes", where: "1xw1 dc eu"},
		{name: "a datacenter without copies", facts: usualFacts(4, 3, func(f *Facts) {
			f.PerDC = map[string]int{"eu": 3}
			each(f, func(i int, m *Member) { m.DC = "eu" })
			f.Members[3].DC = "us"
		}), want: "keep 0 of 4", first: "no-copies"},

		{name: "a plan runs", facts: usualFacts(2, 3, func(f *Facts) { f.Stage, f.Moving = "copying", 300 }), want: "keep 0 of 2", first: "moving"},
		{name: "one leaves", facts: usualFacts(4, 3, func(f *Facts) { f.Members[0].Leaving = true }), want: "keep 0 of 3", first: "moving"},
		{name: "a plan is staged", facts: usualFacts(2, 3, func(f *Facts) { f.Staged = 1 }), want: "keep 0 of 2", first: "staged"},
		{name: "one waits", facts: usualFacts(2, 3, func(f *Facts) { f.Waiting = []string{"0000000000000009"} }), want: "keep 0 of 3", first: "waiting"},
		{name: "nothing known of changes", facts: usualFacts(4, 3, func(f *Facts) { f.Error = "stopped" }), want: "keep 0 of 4", first: "unknown"},
		{name: "no ring", facts: Facts{State: "forming"}, want: "keep 0 of 0", first: "forming"},

		{name: "all on one disk", facts: usualFacts(4, 3, func(f *Facts) {
			each(f, func(_ int, m *Member) { m.FileSystem, m.Machine = 1, 1; stores(m, 50) })
		}), want: "add 1 of 5", first: "disk", also: []string{"shared-machine"}},
		{name: "all on one machine", facts: usualFacts(3, 3, func(f *Facts) {
			each(f, func(_ int, m *Member) { m.Machine, m.BusyMille, m.PeakMille = 1, 200, 200 })
		}), want: "add 1 of 4", first: "cpu", also: []string{"shared-machine"}},
		{name: "weights that do not fit", facts: usualFacts(4, 3, func(f *Facts) {
			fill(50)(f)
			f.Members[3].FreeBytes += 100 * gib
		}), want: "keep 0 of 4", first: "weights"},
		{name: "a hot node", facts: usualFacts(4, 3, func(f *Facts) { f.Members[0].BusyMille, f.Members[0].PeakMille = 900, 950 }), want: "keep 0 of 4", first: "hot"},
		{name: "a full disk", facts: usualFacts(4, 3, func(f *Facts) { fill(90)(f); f.Members[1].FreeBytes = gib / 2 }), want: "add 2 of 6", first: "disk", also: []string{"disk-full"}},
		{name: "disks that nobody can tell", facts: usualFacts(4, 3, func(f *Facts) { each(f, func(_ int, m *Member) { m.FreeBytes = 0 }) }), want: "keep 0 of 4", first: "fits"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := DefaultLimits()
			if c.limits != nil {
				c.limits(&l)
			}
			a := Give(c.facts, l)
			if got := fmt.Sprintf("%s %d of %d", a.Action, a.Nodes, a.Wanted); got != c.want || a.Reasons[0].Code != c.first {
				t.Errorf("%s because of %s, want %s because of %s\n%s", got, a.Reasons[0].Code, c.want, c.first, adviceText(a))
			}
			for _, code := range c.also {
				if !slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Code == code }) {
					t.Errorf("nothing of %s\n%s", code, adviceText(a))
				}
			}
			if where := placesText(a); c.where != "" && where != c.where {
				t.Errorf("%s, want %s\n%s", where, c.where, adviceText(a))
			}
		})
	}
}

func adviceText(a Advice) string {
	var b strings.Builder
	a.Write(&b)
	return b.String()
}

func placesText(a Advice) string {
	var out []string
	for _, x := range a.Add {
		text := fmt.Sprintf("%dxw%d", x.Nodes, x.Weight)
		if x.DC != "" {
			text += " dc " + x.DC
		}
		if x.Rack != "" {
			text += " rack " + x.Rack
		}
		if x.NewRack {
			text += " new rack"
		}
		out = append(out, text)
	}
	for _, x := range a.Remove {
		out = append(out, x.ID)
	}
	return strings.Join(out, ", ")
}

// TestAdviceFollowed does what was advised, again and again, with the same data and load on the nodes that are there then: it must
// come to rest, and what was added must not be told to go nor the other way round. A node in a better place for one in a worse is
// the exception: where racks or weights are uneven.
func TestAdviceFollowed(t *testing.T) {
	counts := map[string]int{}
	cases := testseed.Size(3000, 500)
	for seed := range testseed.Range(cases) {
		r := rand.New(rand.NewPCG(seed, 5))
		f := randomFacts(r)
		a := Give(f, DefaultLimits())
		counts[a.Action]++
		for step := 0; a.Action != Keep; step++ {
			f = follow(f, a)
			next := Give(f, DefaultLimits())
			bound := slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Code == "bound" })
			if step > 12 || a.Action == Add && next.Action == Add && !bound {
				t.Fatalf("seed %d: %d nodes:\n%sthen\n%s", seed, len(f.Members), adviceText(a), adviceText(next))
			}
			if next.Action != Keep && next.Action != a.Action {
				counts["swap"]++
			}
			a = next
		}
	}
	if counts["swap"] > cases*3/100 {
		t.Errorf("in %d cases of %d one advice contradicts the next", counts["swap"], cases)
	}
	t.Log(counts)
	for _, action := range []string{Keep, Add, Remove} {
		if counts[action] < cases/30 {
			t.Errorf("%s was advised %d times: the facts are too much alike", action, counts[action])
		}
	}
}

func randomFacts(r *rand.Rand) Facts {
	n := 1 + r.IntN(12)
	disk, busy := r.Float64(), r.Float64()*0.8
	rack := r.IntN(4)
	weighted := r.IntN(2) == 0
	f := usualFacts(n, 1+r.IntN(3), func(f *Facts) {
		each(f, func(i int, m *Member) {
			if weighted {
				m.Weight = 1 + uint32(r.IntN(3))
			}
			if rack > 0 {
				m.Rack = string(rune('a' + i%(rack+2)))
			}
		})
	})
	total := 0.0
	each(&f, func(_ int, m *Member) { total += float64(m.Weight) * 100 * gib })
	return settle(f, total*disk, total/gib/100*4*busy)
}

// settle spreads data, and work in cores, as a ring would.
func settle(f Facts, data, work float64) Facts {
	var nodes []*member
	each(&f, func(_ int, m *Member) {
		x := &member{Member: m, domain: domain{dc: m.DC, rack: m.Rack}}
		if m.Rack == "" {
			x.domain.node = m.ID
		}
		nodes = append(nodes, x)
	})
	for i, share := range spread(nodes, f.Replicas) {
		m := nodes[i].Member
		room := float64(m.Weight) * 100 * gib
		m.Share, m.Cores, m.MachineCores = share, 4*uint64(m.Weight), 4*uint64(m.Weight)
		m.DiskBytes = uint64(min(data*share, room))
		m.FreeBytes = uint64(max(room-data*share, 0)) + m.ReserveBytes
		m.BusyMille = uint64(1000 * min(1, work*share/float64(m.Cores)))
		m.PeakMille = m.BusyMille
	}
	return f
}

// follow carries an advice out.
func follow(f Facts, a Advice) Facts {
	data, work, copies := 0.0, 0.0, min(f.Replicas, len(f.Members))
	each(&f, func(_ int, m *Member) {
		data += float64(m.DiskBytes)
		work += float64(m.BusyMille) / 1000 * float64(m.Cores)
	})
	next := f
	next.Members = slices.DeleteFunc(slices.Clone(f.Members), func(m Member) bool {
		return slices.ContainsFunc(a.Remove, func(x Removal) bool { return x.ID == m.ID })
	})
	for _, x := range a.Add {
		for range x.Nodes {
			m := usualMember(100 + len(next.Members))
			m.Weight, m.DC, m.Rack = x.Weight, x.DC, x.Rack
			if x.NewRack {
				m.Rack = "new " + m.ID
			}
			next.Members = append(next.Members, m)
		}
	}
	return settle(next, data*float64(min(f.Replicas, len(next.Members)))/float64(copies), work)
}

func TestSpreadGivesAllOut(t *testing.T) {
	for seed := range testseed.Range(2000) {
		r := rand.New(rand.NewPCG(seed, 6))
		var nodes []*member
		for i := range 1 + r.IntN(20) {
			m := &Member{ID: fmt.Sprint(i), Weight: 1 + uint32(r.IntN(9))}
			nodes = append(nodes, &member{Member: m, domain: domain{rack: fmt.Sprint(r.IntN(5))}})
		}
		copies := 1 + r.IntN(5)
		sum, most := 0.0, 1/float64(min(copies, len(nodes)))
		for i, share := range spread(nodes, copies) {
			sum += share
			if share > most+1e-9 || share <= 0 {
				t.Fatalf("seed %d: node %d gets %g of all, a copy is %g", seed, i, share, most)
			}
		}
		if math.Abs(sum-1) > 1e-9 {
			t.Fatalf("seed %d: %g is given out", seed, sum)
		}
	}
}

func TestAdviceIsTheSameForTheSameFacts(t *testing.T) {
	for seed := range testseed.Sample(200) {
		f := randomFacts(rand.New(rand.NewPCG(seed, 7)))
		b, err := json.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		var again Facts
		if err := json.Unmarshal(b, &again); err != nil {
			t.Fatal(err)
		}
		if one, two := Give(f, DefaultLimits()), Give(again, DefaultLimits()); !reflect.DeepEqual(one, two) {
			t.Fatalf("seed %d:\n%s\n%s", seed, adviceText(one), adviceText(two))
		}
	}
}

func BenchmarkAdvise(b *testing.B) {
	for _, n := range []int{3, 100, 1000} {
		f := usualFacts(n, 3, func(f *Facts) { each(f, func(_ int, m *Member) { stores(m, 90) }) })
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				Give(f, DefaultLimits())
			}
		})
	}
}

func TestLimits(t *testing.T) {
	if err := DefaultLimits().Check(); err != nil {
		t.Error(err)
	}
	for name, change := range map[string]func(*Limits){
		"zero":     func(l *Limits) { l.Disk = 0 },
		"above":    func(l *Limits) { l.CPU = 80 },
		"low":      func(l *Limits) { l.DiskLow = l.Disk },
		"negative": func(l *Limits) { l.MinNodes = -1 },
		"bound":    func(l *Limits) { l.MinNodes, l.MaxNodes = 4, 3 },
	} {
		l := DefaultLimits()
		change(&l)
		if l.Check() == nil {
			t.Errorf("%s: %+v is accepted", name, l)
		}
	}
}

func TestDiskAtItsLimitKeepsTheNodes(t *testing.T) {
	for mille, want := range map[uint64]string{100: Remove, 400: Keep} {
		a := Give(usualFacts(5, 3, func(f *Facts) { f.Members[2].DiskLimitMille = mille }), DefaultLimits())
		named := slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Code == "disk-speed" })
		if a.Action != want || named != (want == Keep) {
			t.Errorf("at %d in a thousand: %s, %v", mille, a.Action, a.Reasons)
		}
	}
}
