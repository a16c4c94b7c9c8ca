//go:build blackbox && linux

package share

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

// role names the goroutines that have a function on their stack.
type role struct {
	function, name string
	successive     bool // one such goroutine runs at a time, so they count as one
}

func roles() []role {
	return []role{
		{"peer.(*reader).next", "link reader", false},
		{"peer.(*link).feedUntilDetached", "link lane", false},
		{"peer.(*link).write", "link writer", false},
		{"engine.(*Store).runDrain", "sort and flush", true}, // it waits for the flush
		{"cluster.(*Node).runTicks", "ticker", false},
		{"record.(*LogWriter).flushLoop", "Pebble's log writer", true},
		{"v2.(*DB).flush", "sort and flush", true},
		{"v2.(*DB).compact", "Pebble's compaction", false},
	}
}

// part is one goroutine or one mutex of a node.
type part struct {
	samples   int64
	names     map[string]int64 // samples by the goroutine's first function, or by the caller of Lock
	functions map[string]bool  // of a goroutine's stacks
}

// tally is the samples of one node.
type tally struct {
	samples int64
	parts   map[uint64]*part // by the address of the false frame
}

func (t *tally) count(address uint64, name string, samples int64) *part {
	if t.parts[address] == nil {
		t.parts[address] = &part{names: map[string]int64{}, functions: map[string]bool{}}
	}
	p := t.parts[address]
	p.samples += samples
	p.names[name] += samples
	return p
}

func hasTag(address, tag uint64) bool { return address>>56 == tag>>56 }

func (t *tally) add(s *profile.Sample) {
	samples, stack := s.Value[0], s.Location
	t.samples += samples
	if len(stack) == 0 || !hasTag(stack[0].Address, goroutineTag) { // the scheduler
		return
	}
	goroutine := stack[0].Address
	for stack = stack[1:]; len(stack) > 1 && hasTag(stack[0].Address, mutexTag); stack = stack[2:] {
		t.count(stack[0].Address, "lock in "+append(functionsOf(stack[1:2]), "?")[0], samples)
	}
	functions := slices.DeleteFunc(functionsOf(stack), func(f string) bool { return strings.HasPrefix(f, "sync.") })
	if len(functions) == 0 || slices.Contains(functions, "runtime.gcBgMarkWorker") { // Go starts these workers for each core
		return
	}
	p := t.count(goroutine, "goroutine "+functions[len(functions)-1], samples)
	for _, f := range functions {
		p.functions[f] = true
	}
}

// functionsOf returns the functions of a stack, the innermost first.
func functionsOf(stack []*profile.Location) (names []string) {
	for _, l := range stack {
		for _, line := range l.Line {
			names = append(names, path.Base(line.Function.Name))
		}
	}
	return names
}

func (p *part) role() role {
	for _, r := range roles() {
		if p.functions[r.function] {
			return r
		}
	}
	name := slices.MaxFunc(slices.Sorted(maps.Keys(p.names)), func(a, b string) int { return cmp.Compare(p.names[a], p.names[b]) })
	return role{name: name}
}

// row is all parts with the same name. Its shares are of the node's CPU time.
type row struct {
	name         string
	parts        int
	busiest, all float64
}

// rowsOf returns the mean of the nodes that have each kind of part, the largest share first.
func rowsOf(nodes []*tally) (rows []row) {
	byName := map[string][]row{}
	for _, node := range nodes {
		own := map[string]row{}
		for _, p := range node.parts {
			role, share := p.role(), float64(p.samples)/float64(node.samples)
			r := own[role.name]
			r.parts, r.busiest, r.all = r.parts+1, max(r.busiest, share), r.all+share
			if role.successive {
				r.parts, r.busiest = 1, r.all
			}
			own[role.name] = r
		}
		for name, r := range own {
			byName[name] = append(byName[name], r)
		}
	}
	for name, each := range byName {
		mean, n := row{name: name}, float64(len(each))
		for _, r := range each {
			mean.parts, mean.busiest, mean.all = max(mean.parts, r.parts), mean.busiest+r.busiest/n, mean.all+r.all/n
		}
		rows = append(rows, mean)
	}
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(b.busiest, a.busiest) })
	return rows
}

func TestTally(t *testing.T) {
	in := func(function string) *profile.Location {
		return &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: "example.com/" + function}}}}
	}
	node := &tally{parts: map[uint64]*part{}}
	for samples, stack := range map[int64][]*profile.Location{
		1: {{Address: goroutineTag + 1}, {Address: mutexTag + 1}, in("a.put"), in("a.copy"), in("a.serve")},
		2: {{Address: goroutineTag + 2}, {Address: mutexTag + 1}, in("a.put"), in("a.serve")},
		3: {{Address: goroutineTag + 3}, in("v2.(*DB).flush")},
		4: {{Address: goroutineTag + 4}, in("v2.(*DB).flush")},
		6: {in("runtime.schedule")},
	} {
		node.add(&profile.Sample{Value: []int64{samples}, Location: stack})
	}
	want := []row{{"sort and flush", 1, 7. / 16, 7. / 16}, {"lock in a.put", 1, 3. / 16, 3. / 16}, {"goroutine a.serve", 2, 2. / 16, 3. / 16}}
	if got := rowsOf([]*tally{node, node}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
