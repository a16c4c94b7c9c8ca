package command_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/costtable"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testenv"
)

// TestCosts runs the lines of testdata/cost/commands.yaml on a small key and on a key with 100 times as many elements, live or deleted.
// No count may more than triple, except as testdata/cost/exceptions.yaml says.
//
// Each command runs plainly, in MULTI, in a script, and in a script over two slots; standalone and on three nodes. The commands of "many" also
// run hundreds of times in one operation, which must not make the operation read the rest of the key.
//
// The nodes run on a virtual clock, which stands still while they work. So a busy machine causes no retries and no background work.
//
// Nodes cache up to 2,048 rows of a key, the order and the ranks of its elements, and the places of deleted elements. So each line is
// measured after a warm-up of all replicas, and also as the first command after a restart. Keys with deleted elements are measured
// only warm, because the first reads have to pass these elements.
func TestCosts(t *testing.T) {
	exceptions := costtable.ReadFile[costException](t, "testdata/cost/exceptions.yaml")
	for _, key := range readCostKeys(t) {
		if testing.Short() && key.Short == "" {
			continue
		}
		t.Run(key.Name, func(t *testing.T) {
			t.Parallel()
			var excesses []costExcess
			for _, setup := range costSetups(key) {
				small, large := setup.measure(t, smallCostSize), setup.measure(t, largeCostSize())
				excesses = append(excesses, compareCosts(small, large, int64(setup.replicas))...)
			}
			reportExcesses(t, key.Name, excesses, exceptions)
			testenv.FullOnly(t, "unused exceptions", func() {
				reportUnusedExceptions(t, key.Name, excesses, exceptions)
			})
		})
	}
}

const smallCostSize = 200

func largeCostSize() int {
	if testing.Short() {
		return 25 * smallCostSize
	}
	return 100 * smallCostSize
}

// manyCalls is how often one operation runs a command of costtable.Key.Many, whatever the size of the key.
func manyCalls() int { return largeCostSize() / 12 }

// cost is the work of all nodes for one command, in the order of costUnits.
type cost [len(costUnits)]int64

// A count of the small key is raised to its floor, which is for each replica. A small key is often cached whole, while a large key needs
// one block of its ranks, or reads ahead. The small key lacks most elements that many calls name, so each further call raises the floor.
// So does each item of a reply, since random picks repeat in the small key.
var costUnits = [...]struct {
	name           string
	floor, perCall int64
}{
	{"rows read", 256, 2}, {"bytes read", 32 << 10, 128}, {"rows skipped", 256, 0}, {"rows written", 4, 0}, {"bytes written", 1 << 10, 0},
	{"rows sent", 4, 0}, {"bytes sent", 1 << 10, 64},
}

// readUnits is how many of costUnits count reads. They come first.
const readUnits = 3

// costSample is one run of a command.
type costSample struct {
	step  *costtable.Step
	tags  []string // the history, the cluster and the way
	cost  cost
	calls int64 // or the items of one reply
}

// costExcess is a count that has grown too much. Its tags include its unit.
type costExcess struct {
	command      string
	tags         []string
	small, large int64
}

func compareCosts(small, large []costSample, replicas int64) (excesses []costExcess) {
	for i, s := range small {
		factor := int64(3)
		if s.step.Whole && slices.Contains(s.tags, costtable.Grown) {
			factor *= int64(largeCostSize() / smallCostSize)
		}
		for u, unit := range costUnits {
			if few, many := s.cost[u], large[i].cost[u]; many > factor*max(few, replicas*unit.floor+(s.calls-1)*unit.perCall) {
				excesses = append(excesses, costExcess{s.step.Command, append(slices.Clip(s.tags), unit.name), few, many})
			}
		}
	}
	return excesses
}

// costCluster is a shape of a cluster. The client uses the key's primary, or a node that is no replica if there is such a node.
type costCluster struct {
	name            string
	nodes, replicas int
}

// costSetup is a key with a history, on a cluster.
type costSetup struct {
	costCluster
	key     *costtable.Key
	history string
}

func costSetups(key *costtable.Key) (setups []costSetup) {
	standalone, three, forwarded := costCluster{"standalone", 1, 1}, costCluster{"cluster", 3, 3}, costCluster{"forwarded", 2, 1}
	if testing.Short() {
		return []costSetup{{three, key, key.Short}}
	}
	for _, history := range key.Histories {
		setups = append(setups, costSetup{standalone, key, history}, costSetup{three, key, history})
	}
	return append(setups, costSetup{forwarded, key, key.Histories[0]})
}

// measure returns the samples of all lines on a key of size n. Their order does not depend on n.
func (s costSetup) measure(t *testing.T, n int) (samples []costSample) {
	stores := make([]*memstore.Locked, s.nodes)
	for i := range stores {
		stores[i] = memstore.WithLock(memstore.New())
	}
	s.start(t, stores, n, 0, func(r *costRun) {
		fillCostKey(r.client, s.key, s.history, n)
		<-time.After(2 * time.Second) // for the background work that the writes have caused
		for _, line := range s.key.Lines {
			if !line.Once && (s.history != costtable.Grown || !line.Steps[0].Whole) {
				samples = append(samples, r.warm(line)...)
			}
		}
		if s.history == costtable.Grown && s.replicas == s.nodes {
			samples = append(samples, r.many()...)
		}
	})
	if s.history != costtable.Grown || s.replicas < s.nodes || testing.Short() {
		return samples
	}
	for _, line := range s.key.Lines {
		if !line.Standalone || s.nodes == 1 {
			s.start(t, reopened(stores), n, time.Hour, func(r *costRun) { samples = append(samples, r.line(line, "restarted", servertest.Plainly)...) })
		}
	}
	return samples
}

// reopened returns copies of stores whose nodes have stopped.
func reopened(stores []*memstore.Locked) (copies []*memstore.Locked) {
	const allBatches = 1 << 30
	for _, store := range stores {
		copies = append(copies, memstore.WithLock(store.Crash(allBatches)))
	}
	return copies
}

// start runs nodes on some stores while it calls fn. Each virtual clock begins at the same time, so a restart needs a delay.
func (s costSetup) start(t *testing.T, stores []*memstore.Locked, n int, delay time.Duration, fn func(*costRun)) {
	r := &costRun{t: t, setup: s, size: n}
	synctest.Test(t, func(t *testing.T) {
		<-time.After(delay)
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: s.nodes, Replicas: s.replicas, Slots: 1024, Stores: stores}).Settled()
		for _, server := range w.Servers {
			if s.key.Policy != "" {
				server.SetMaxMemory(evict.Limit{Bytes: 1 << 30, Policy: s.key.Policy})
			}
		}
		node := int(w.PreferenceList("{c}")[0]) - 1
		if s.replicas < s.nodes {
			_, node = w.ReplicasOf("{c}")
		}
		r.client, r.stores = w.Dial(node), &w.Meter
		_ = r.client.Conn.SetDeadline(time.Now().Add(time.Hour)) // it fails only on a closed pipe
		w.Lose.Store(new(r.countMessage))
		fn(r)
	})
}

// costRun measures commands on running nodes.
type costRun struct {
	t                   *testing.T // outside the bubble, whose failure would end the test
	setup               costSetup
	size                int
	client              *servertest.Client
	stores              *servertest.Meter
	rowsSent, bytesSent atomic.Int64
}

func (r *costRun) countMessage(_, _ object.NodeID, m peerwire.Message) (lost bool) {
	switch m := m.(type) {
	case *peerwire.Write:
		r.rowsSent.Add(int64(len(m.Rows)))
	case *peerwire.ReadReply:
		r.rowsSent.Add(int64(len(m.Rows)))
	case *peerwire.Accept:
		for _, e := range m.Entries {
			r.rowsSent.Add(int64(len(e.Rows)))
		}
	}
	r.bytesSent.Add(int64(len(peerwire.AppendFrame(nil, m))))
	return false
}

// take waits until the nodes are idle, and returns their work since its last call.
func (r *costRun) take() cost {
	synctest.Wait()
	m := r.stores
	return cost{
		m.RowsRead.Swap(0), m.BytesRead.Swap(0), m.RowsSkipped.Swap(0), m.RowsWritten.Swap(0), m.BytesWritten.Swap(0),
		r.rowsSent.Swap(0), r.bytesSent.Swap(0),
	}
}

// finish returns the cost of the command that has just replied. It then lets some time pass, since a replica may learn of a commit later.
// Reads during that pause are left out, because periodic jobs scan the store.
func (r *costRun) finish() cost {
	c := r.take()
	<-time.After(20 * time.Millisecond)
	late := r.take()
	for u := readUnits; u < len(c); u++ {
		c[u] += late[u]
	}
	return c
}

// warm runs a line to warm up all replicas, and then measures it in each way.
func (r *costRun) warm(line costtable.Line) []costSample {
	r.client.Want("OK", "CONSISTENCY", "ALL")
	r.line(line, "warm-up", servertest.Plainly)
	if r.setup.history != costtable.Grown && r.setup.replicas > 1 { // the other replicas look for gaps once the coordinator has found some
		r.line(line, "warm-up", servertest.Plainly)
	}
	r.client.Want("OK", "CONSISTENCY", "QUORUM")
	samples := r.line(line, "plain", servertest.Plainly)
	if r.setup.replicas < r.setup.nodes {
		return samples
	}
	samples = append(samples, r.line(line, "MULTI", servertest.InMulti)...)
	if line.NoScript() {
		return samples
	}
	samples = append(samples, r.line(line, "script", inScript)...)
	if r.setup.nodes == 1 {
		return samples
	}
	return append(samples, r.line(line, "two slots", inTwoSlots)...)
}

// line runs each command of a line as an operation of its own, and checks its reply.
func (r *costRun) line(line costtable.Line, wayName string, run servertest.Runner) (samples []costSample) {
	tags := []string{r.setup.history, r.setup.name, wayName}
	var reply resp.Value
	for _, step := range line.Steps {
		r.take()
		reply = run(r.client, costtable.Arguments(step.Command, r.size, reply))[0]
		samples = append(samples, costSample{step, tags, r.finish(), callsOf(step, reply)})
		if !isCostReply(step, reply) {
			r.t.Errorf("%s (%s, size %d): got %.200s, want %s", step.Command, strings.Join(tags, ", "), r.size, servertest.Show(reply), step.Reply)
		}
	}
	return samples
}

// callsOf returns costSample.calls of a single command.
func callsOf(step *costtable.Step, reply resp.Value) int64 {
	if step.Whole {
		return 1
	}
	return int64(max(len(reply.Elems), 1))
}

// many runs each command of costtable.Key.Many on many elements in one operation, and checks the first reply.
func (r *costRun) many() (samples []costSample) {
	for _, step := range r.setup.key.Many {
		commands := step.Spread(r.t, largeCostSize(), manyCalls())
		measure := func(wayName string, run servertest.Runner) {
			r.take()
			reply := run(r.client, commands...)[0]
			samples = append(samples, costSample{step, []string{r.setup.history, r.setup.name, wayName, "many"}, r.finish(), int64(len(commands))})
			if !isCostReply(step, reply) {
				r.t.Errorf("%s (%s, size %d): got %.200s, want %s", step.Command, wayName, r.size, servertest.Show(reply), step.Reply)
			}
		}
		measure("MULTI", servertest.InMulti)
		measure("script", inScript)
		measure("script that writes", func(c *servertest.Client, commands ...[]string) []resp.Value {
			return inScript(c, append(slices.Clip(commands), []string{"EXPIRE", "{c}K", "90000"}, []string{"PERSIST", "{c}K"})...)
		})
		if r.setup.nodes > 1 {
			measure("two slots", inTwoSlots)
		}
	}
	return samples
}

func (e costExcess) String() string {
	return fmt.Sprintf("%s (%s): %d on the small key, %d on the large key", e.command, strings.Join(e.tags, ", "), e.small, e.large)
}

var rewriteCosts = flag.Bool("rewrite-costs", false, "write the table of exceptions into docs/commands.md")

// costException is an entry of testdata/cost/exceptions.yaml, which explains the fields.
type costException struct {
	Title, When, Reason string
	Commands            map[string][]string
	Only                []string
}

// covers reports whether one of the exception's commands excuses an excess.
func (x *costException) covers(command string, e costExcess) bool {
	for _, choice := range x.Only {
		if !slices.ContainsFunc(strings.Split(choice, " or "), func(tag string) bool { return slices.Contains(e.tags, tag) }) {
			return false
		}
	}
	return command == "any" || strings.HasPrefix(e.command+" ", command+" ")
}

func reportExcesses(t *testing.T, key string, excesses []costExcess, exceptions []*costException) {
	for _, e := range excesses {
		excused := slices.ContainsFunc(exceptions, func(x *costException) bool {
			return slices.ContainsFunc(x.Commands[key], func(command string) bool { return x.covers(command, e) })
		})
		if !excused {
			t.Error(e)
		}
	}
}

func reportUnusedExceptions(t *testing.T, key string, excesses []costExcess, exceptions []*costException) {
	for _, x := range exceptions {
		for _, command := range x.Commands[key] {
			if !slices.ContainsFunc(excesses, func(e costExcess) bool { return x.covers(command, e) }) {
				t.Errorf("%s is no exception any more (%s): remove it from testdata/cost/exceptions.yaml, and run make docs", command, x.When)
			}
		}
	}
}

// title returns the first cell of the exception's row in the manual.
func (x *costException) title() string {
	if x.Title != "" {
		return x.Title
	}
	var names []string
	for _, commands := range x.Commands {
		for _, command := range commands {
			names = append(names, "`"+strings.ToUpper(strings.ReplaceAll(costtable.CommandName(command), "|", " "))+"`")
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// The manual's page ends with the table of exceptions.
func TestCostPage(t *testing.T) {
	const path, header = "../../../docs/commands.md", "| Commands | When | Cost |\n|---|---|---|\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	keys := readCostKeys(t)
	want, _, _ := strings.Cut(string(page), header)
	want += header
	for _, x := range costtable.ReadFile[costException](t, "testdata/cost/exceptions.yaml") {
		want += fmt.Sprintf("| %s | %s | %s |\n", x.title(), x.When, x.Reason)
		for name := range x.Commands {
			if !slices.ContainsFunc(keys, func(k *costtable.Key) bool { return k.Name == name }) {
				t.Errorf("an exception names the key %q, which is not in testdata/cost/commands.yaml", name)
			}
		}
	}
	if *rewriteCosts {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("docs/commands.md is stale: run make docs")
	}
}

func TestCostTableHasEveryCommand(t *testing.T) {
	missing := corecmd.NewTable(command.DefaultLimits())
	for _, key := range readCostKeys(t) {
		for _, line := range key.Lines {
			for _, step := range line.Steps {
				delete(missing, costtable.CommandName(step.Command))
			}
		}
	}
	for name := range missing {
		t.Errorf("%s has no line in testdata/cost/commands.yaml", name)
	}
}

func readCostKeys(t *testing.T) []*costtable.Key {
	return costtable.Read(t, "testdata/cost/commands.yaml")
}

func isCostReply(s *costtable.Step, reply resp.Value) bool {
	switch {
	case reply.IsError():
		return false
	case s.Reply == "all":
		return max(len(reply.Elems), len(reply.Str), int(reply.Int)) >= costtable.NamedElements
	case strings.HasSuffix(s.Reply, " items"):
		return s.Reply == fmt.Sprint(len(reply.Elems), " items")
	}
	return s.Pattern.MatchString(servertest.Show(reply))
}

// fillCostKey gives a key its history.
func fillCostKey(c *servertest.Client, k *costtable.Key, history string, n int) {
	for _, commands := range k.Fill(c.T, history, n) {
		for i, reply := range servertest.InMulti(c, commands...) {
			if reply.IsError() {
				c.T.Fatalf("%s: %s", commands[i][0], reply.Str)
			}
		}
	}
}
