//go:build blackbox

package moves

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/test/clients"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

const (
	workersEach = 4 // of each group
	// stall is how long the machine may hold up an operation, which has 800 ms, without being to blame.
	stall = 250 * time.Millisecond
)

// routes are the groups of workers, by the ports that they use.
func routes() map[string]stress.Route {
	return map[string]stress.Route{"forwarding": stress.Failover, "cluster": stress.Follow}
}

// scene is a ring with a dataset and a load.
type scene struct {
	*harness.Ring
	t     *testing.T
	load  *stress.Load
	data  stress.Dataset
	limit int // transfer.rate, bytes a second
}

// newScene starts a ring whose nodes copy no faster than limit bytes a second.
func newScene(t *testing.T, size, keys, limit int, flags ...string) *scene {
	t.Helper()
	o := harness.Options{Flags: append([]string{
		"--transfer.rate", fmt.Sprint(limit), "--memory.limit", "1gb", "--cache.rows", "64mb", "--cache.blocks", "64mb",
	}, flags...)}
	s := &scene{Ring: harness.StartRing(t, size, o), t: t, data: stress.Dataset(keys), limit: limit}
	s.Patience += time.Duration(keys*(size+1)) * 200 * time.Second / time.Duration(limit)
	s.data.Write(t, s.Nodes...)
	s.load = stress.New(t, s.Ring)
	s.load.Patience = 20 * time.Second
	workload := stress.NewKeys(s.load)
	for _, group := range slices.Sorted(maps.Keys(routes())) {
		for i := range workersEach {
			spec := stress.Spec{Group: group, Route: routes()[group], Home: i, Pace: 5 * time.Millisecond, Patience: 10 * time.Second}
			s.load.Go(spec, workload.Writer(150, 10)) // so that each partition has some keys
		}
	}
	return s
}

// change is what the clients met during a change of the ring.
type change struct {
	name    string
	met     map[string]stress.Tally // by group
	stalled string                  // what held the machine up, so that an operation may have been too late
	copied  int                     // copies of partitions
}

// measure runs a phase of the load.
func (s *scene) measure(name string, run func()) change {
	s.t.Helper()
	s.load.Pause()()
	s.load.Begin(name)
	began, disk, early := time.Now(), s.longestSync(), s.Sum("rondo_core_lost_total")
	run()
	defer s.load.Pause()() // the operations under way count too
	c := change{name: name, met: map[string]stress.Tally{}}
	for group := range routes() {
		c.met[group] = s.load.Recent(stress.Filter{Group: group})
		s.t.Logf("%s: %s ports: %s %v", name, group, c.met[group], c.met[group].Errors)
	}
	if late := s.load.Late(); late > stall {
		c.stalled = fmt.Sprintf("processors were late by %v", late)
	}
	if took := s.longestSync(); took > max(disk, stall) {
		c.stalled = fmt.Sprintf("a disk took %v to sync", took.Round(time.Millisecond))
	}
	s.t.Logf("%s: took %v; the machine was late by up to %v; %.0f operations with an unknown outcome ended before their deadline", name,
		time.Since(began).Round(100*time.Millisecond), s.load.Late(), max(0, s.Sum("rondo_core_lost_total")-early))
	return c
}

// change measures a change of the ring, which must move no more partitions than it needs to. Then it reads all keys.
func (s *scene) change(name string, run func()) change {
	s.t.Helper()
	before := placementOf(s.t, s.alive())
	c := s.measure(name, run)
	after := placementOf(s.t, s.alive())
	c.copied = before.Copied(after)
	if bound := before.Bound(after); c.copied > bound {
		s.t.Errorf("%s: %d copies of partitions moved where %d are enough", name, c.copied, bound)
	}
	s.data.Check(s.t, s.Running()...)
	s.load.Audit()
	return c
}

// longestSync is the longest that a disk has taken since the nodes started.
func (s *scene) longestSync() (longest time.Duration) {
	for _, n := range s.Running() {
		seconds, err := n.Metric("rondo_store_sync_longest_seconds", "")
		if err != nil {
			s.t.Error(err)
		}
		longest = max(longest, time.Duration(seconds*float64(time.Second)))
	}
	return longest
}

// faultless fails for any command that failed, and for more broken connections than a node took with it that left.
// If the machine was held up, late replies are excused.
func (s *scene) faultless(c change, broken int) {
	s.t.Helper()
	for group, met := range c.met {
		breaks := met.Counts[ledger.Silent] + met.Counts[ledger.Unreached]
		failed := met.Failed() - breaks
		for text, count := range met.Errors {
			if c.stalled != "" && (strings.Contains(text, "TIMEOUT") || strings.Contains(text, "UNAVAILABLE")) {
				s.t.Logf("%s: %d late replies through the %s ports are excused: %s", c.name, count, group, c.stalled)
				failed -= count
			}
		}
		if failed > 0 || breaks > broken || met.OK() == 0 {
			s.t.Errorf("%s: through the %s ports: %s %v", c.name, group, met, met.Errors)
		}
	}
}

func (s *scene) alive() *harness.Node { return s.Running()[0] }

// memberOf finds a node in a list. It returns the zero value if the node is missing.
func memberOf(members []adminapi.Member, n *harness.Node) adminapi.Member {
	for _, m := range members {
		if m.Client == n.Clients {
			return m
		}
	}
	return adminapi.Member{}
}

// waiting starts a node, and returns when the ring knows that it asks to be admitted.
func (s *scene) waiting(name string) *harness.Node {
	s.t.Helper()
	n := s.Join(s.t, name, s.Options)
	s.AwaitStatus(s.alive(), name+" waits", func(r *adminapi.Ring) bool { return memberOf(r.Waiting, n).ID != "" })
	return n
}

// admit starts a node, plans its join, and commits the plan.
func (s *scene) admit(name string) *harness.Node {
	s.t.Helper()
	n := s.waiting(name)
	var plan struct {
		OK      bool
		Text    string
		Figures struct{ Moves, Bound int }
	}
	harness.Must(s.t, json.Unmarshal([]byte(s.Admin("ring", "plan", "--json")), &plan))
	if !plan.OK || plan.Figures.Moves == 0 || plan.Figures.Moves > plan.Figures.Bound {
		s.t.Errorf("the plan: %+v", plan)
	}
	s.Admin("ring", "commit")
	return n
}

// rowsEach stops all nodes, counts the rows on their disks, and starts them again. The load rests.
func (s *scene) rowsEach() map[string]int {
	s.t.Helper()
	defer s.load.Pause()()
	held := map[string]int{}
	for _, n := range s.Nodes {
		n.Stop()
		rows, hints := rowsIn(s.t, n)
		s.t.Logf("%s holds %d rows and %d hints", n, rows, hints)
		held[n.Clients] = rows
	}
	s.Revive()
	return held
}

// checkEven checks that each node holds its share of the partitions and of the rows, within a tenth. A node has the weight 1 unless it is heavy.
func (s *scene) checkEven(heavy *harness.Node) {
	weight := map[string]int{}
	for _, n := range s.Nodes {
		weight[n.Clients] = 1
	}
	if heavy != nil {
		weight[heavy.Clients] = 2
	}
	for what, held := range map[string]map[string]int{"partitions": placementOf(s.t, s.alive()).Held(), "rows": s.rowsEach()} {
		uneven := Uneven(held, weight)
		s.t.Logf("%s by node: %v, off their weights by %.1f%%", what, held, 100*uneven)
		if uneven > 0.1 {
			s.t.Errorf("the %s are held unevenly", what)
		}
	}
}

// placementOf asks for a key in each partition who holds it, in the order of the lists. It waits for the answers of all.
func placementOf(t *testing.T, n *harness.Node) (p Placement) {
	t.Helper()
	address := regexp.MustCompile(`\naddress\r\n\$[0-9]+\r\n([^\r]+)\r\n`)
	c := harness.Dial(t, n.Forward)
	for _, key := range clients.EvenKeys() {
		reply := c.Do("KEYINFO", key)
		homes, _, _ := strings.Cut(reply, "$5\r\nhints\r\n")
		var list []string
		for _, found := range address.FindAllStringSubmatch(homes, -1) {
			list = append(list, found[1])
		}
		if len(list) == 0 {
			t.Fatalf("KEYINFO %s: %q", key, reply)
		}
		p = append(p, list)
	}
	return p
}

// rowsIn counts the rows and the hints in the directory of a node that does not run.
func rowsIn(t *testing.T, n *harness.Node) (rows, hints int) {
	t.Helper()
	s, err := engine.Open(n.Dir, engine.Options{})
	if err != nil {
		t.Fatalf("open what %s has left: %v", n.Clients, err)
	}
	for space, count := range map[byte]*int{object.SpaceData: &rows, object.SpaceHint: &hints} {
		err := s.Scan([]byte{space}, []byte{space + 1}, func(_, _ []byte) bool {
			*count++
			return true
		})
		if err != nil {
			t.Error(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	return rows, hints
}
