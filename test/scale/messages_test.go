//go:build blackbox && linux

package scale

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/costtable"
	"github.com/rondokv/rondo/test/harness"
)

const (
	fewNodes, manyNodes = 3, 24
	// messageSlack allows for forwarding and background work. It is too small for a message to each further node.
	messageSlack = (manyNodes - fewNodes) / 2
	// messageTries is how often a line may run, because a busy machine causes extra messages.
	messageTries = 3

	tableKeySize     = 200
	clusterPortEntry = "cluster port"
	tableLibrary     = "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}"
)

// TestMessages runs every command on a small and on a large cluster, and counts the messages on the links, without pings and gossip.
// Only the commands of testdata/growing.yaml may take more messages on the large cluster.
func TestMessages(t *testing.T) {
	if testing.Short() {
		t.Skip("make messages runs it")
	}
	growing := growingCommands(costtable.ReadFile[allowance](t, "testdata/growing.yaml"))
	small, large := startMetered(t, fewNodes, growing), startMetered(t, manyNodes, growing)
	compareIdle(t, small, large)

	table := slices.Concat(costtable.Read(t, "../../server/test/command/testdata/cost/commands.yaml"), costtable.Read(t, "testdata/commands.yaml"))
	for _, key := range append(table, missingCommands(t, small, table)) {
		for _, line := range key.Lines {
			if !line.Standalone {
				compareLine(t, small, large, key, line)
			}
		}
	}
}

// allowance is an entry of testdata/growing.yaml.
type allowance struct {
	Commands []string
	Each     float64
	Reason   string
}

type growingCommands []*allowance

// of returns the allowance of a step's command, which is zero for most commands.
func (g growingCommands) of(step *costtable.Step) allowance {
	for _, a := range g {
		if slices.Contains(a.Commands, costtable.CommandName(step.Command)) {
			return *a
		}
	}
	return allowance{}
}

// compareIdle measures the idle rates, and checks that a node's background work does not grow with the cluster.
func compareIdle(t *testing.T, small, large *metered) {
	limit := func() float64 { return 2*small.idle + 2 }
	<-time.After(15 * time.Second) // a new cluster sends more reports at first
	for range messageTries {
		few, many, began := small.sent(small.Nodes), large.sent(large.Nodes), time.Now()
		<-time.After(5 * time.Second)
		seconds := time.Since(began).Seconds()
		small.idle, large.idle = (small.sent(small.Nodes)-few)/seconds/fewNodes, (large.sent(large.Nodes)-many)/seconds/manyNodes
		t.Logf("an idle node sends %.1f messages a second among %d nodes, and %.1f among %d", small.idle, fewNodes, large.idle, manyNodes)
		if large.idle <= limit() {
			return
		}
	}
	t.Errorf("an idle node of the large cluster sends more than %.1f messages a second", limit())
}

// compareLine reports the steps that exceed their limits in every try.
func compareLine(t *testing.T, small, large *metered, key *costtable.Key, line costtable.Line) {
	excesses := make([][]string, len(line.Steps))
	for try := 1; try <= messageTries; try++ {
		few, many := small.run(key, line), large.run(key, line)
		for i, step := range line.Steps {
			allowed := large.growing.of(step)
			counts := fmt.Sprintf("%.0f messages on %d nodes, %.0f on %d", few[i], fewNodes, many[i], manyNodes)
			if limit := few[i] + messageSlack + allowed.Each*(manyNodes-fewNodes); many[i] > limit {
				excesses[i] = append(excesses[i], fmt.Sprintf("%s, limit %.0f", counts, limit))
			} else if allowed.Each > 0 {
				t.Logf("%s: %s: %s, because %s", key.Name, step.Command, counts, allowed.Reason)
			}
		}
		if !slices.ContainsFunc(excesses, func(e []string) bool { return len(e) == try }) {
			return
		}
	}
	for i, e := range excesses {
		if len(e) == messageTries {
			t.Errorf("%s: %s: %s", key.Name, line.Steps[i].Command, strings.Join(e, "; "))
		}
	}
}

// missingCommands returns an entry with the HELP subcommands, and reports all other commands that the table lacks.
func missingCommands(t *testing.T, m *metered, table []*costtable.Key) *costtable.Key {
	covered := map[string]bool{}
	for _, key := range table {
		for _, line := range key.Lines {
			for _, step := range line.Steps {
				name := costtable.CommandName(step.Command)
				container, _, _ := strings.Cut(name, "|")
				covered[name], covered[container] = true, true
			}
		}
	}
	var help costtable.Line
	for _, name := range m.must("COMMAND", "LIST").Elems {
		if container, isHelp := strings.CutSuffix(name.Str, "|help"); isHelp {
			help.Steps = append(help.Steps, &costtable.Step{Command: container + " help"})
		} else if !covered[name.Str] {
			t.Errorf("%s has no line in testdata/commands.yaml", name.Str)
		}
	}
	return &costtable.Key{Name: clusterPortEntry, Lines: []costtable.Line{help}}
}

// metered is a cluster that counts the messages of commands. Its clients use the primary of the table's hash tag.
type metered struct {
	*cluster
	growing  growingCommands
	replicas []*harness.Node // of the hash tag, the primary first
	setup    *harness.Conn
	idle     float64        // messages a second of one node
	filled   *costtable.Key // the entry whose keys are stored and unchanged
}

func startMetered(t *testing.T, nodes int, growing growingCommands) *metered {
	flags := []string{"--memory.limit", "400mb", "--repair.interval", "off", "--keyspaces", `[{prefix: "cart:", conflict: siblings}]`}
	m := &metered{cluster: startCluster(t, nodes, 0, flags...), growing: growing}
	m.AwaitStable()
	primary := m.Primaries(m.Nodes[0])("{c}")
	m.replicas, m.setup = []*harness.Node{primary}, harness.Dial(t, primary.Forward)
	for _, replica := range replyField(m.must("KEYINFO", "{c}"), "home_replicas").Elems {
		if n := m.Find(replyField(replica, "address").Str); n != nil && n != primary {
			m.replicas = append(m.replicas, n)
		}
	}
	if len(m.replicas) != fewNodes {
		t.Fatalf("the hash tag has the replicas %v", m.replicas)
	}
	return m
}

func replyField(reply resp.Value, name string) resp.Value {
	return reply.Elems[1+slices.IndexFunc(reply.Elems, func(v resp.Value) bool { return v.Str == name })]
}

func (m *metered) sent(nodes []*harness.Node) float64 {
	return m.Sum("rondo_link_sent_messages_total", nodes...)
}

// run returns the messages of each step of a line.
//
// Reading the metrics of all nodes would take most of the time. So most commands count only the messages of the hash tag's replicas,
// where any broadcast would begin.
func (m *metered) run(key *costtable.Key, line costtable.Line) (counts []float64) {
	m.fill(key)
	if line.Once {
		m.filled = nil
	}
	addr := m.replicas[0].Forward
	if key.Name == clusterPortEntry {
		addr = m.replicas[0].Clients
	}
	conn := harness.Dial(m.t, addr)
	defer conn.Close()
	var reply resp.Value
	var last reading
	for _, step := range line.Steps {
		nodes := m.replicas
		if m.growing.of(step).Each > 0 {
			nodes = m.Nodes
		}
		if last.nodes != len(nodes) {
			last = m.read(nodes)
		}
		reply = m.do(conn, m.arguments(step, reply))
		if reply.IsError() != (step.Reply == "error") {
			m.t.Errorf("%s: %s on %d nodes: unexpected reply %.200q", key.Name, step.Command, len(m.Nodes), reply.Str)
		}
		now := m.read(nodes)
		background := m.idle * float64(len(nodes)) * now.at.Sub(last.at).Seconds()
		counts, last = append(counts, max(0, now.sent-last.sent-background)), now
	}
	return counts
}

// reading is the number of messages that some nodes have sent so far.
type reading struct {
	nodes int
	sent  float64
	at    time.Time
}

func (m *metered) read(nodes []*harness.Node) reading {
	return reading{len(nodes), m.sent(nodes), time.Now()}
}

func (m *metered) arguments(step *costtable.Step, previous resp.Value) []string {
	args := costtable.Arguments(step.Command, tableKeySize, previous)
	for i, arg := range args {
		switch arg {
		case "$library":
			args[i] = tableLibrary
		case "$port":
			_, port := harness.HostPort(m.t, m.replicas[0].Forward)
			args[i] = strconv.Itoa(port)
		}
	}
	return args
}

// fill replaces all keys with the keys of an entry.
func (m *metered) fill(key *costtable.Key) {
	if m.filled == key {
		return
	}
	limit, policy := "0", "noeviction"
	if key.Policy != "" {
		limit, policy = "1gb", key.Policy
	}
	m.must("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy)
	m.must("FLUSHALL")
	history := costtable.Grown
	if len(key.Histories) > 0 {
		history = key.Histories[0]
	}
	for _, batch := range key.Fill(m.t, history, tableKeySize) {
		for _, args := range batch {
			m.must(args...)
		}
	}
	m.filled = key
}

func (m *metered) must(args ...string) resp.Value {
	reply := m.do(m.setup, args)
	if reply.IsError() {
		m.t.Errorf("%.50q on %d nodes: %s", args, len(m.Nodes), reply.Str)
	}
	return reply
}

func (m *metered) do(conn *harness.Conn, args []string) resp.Value {
	if args[0] == "SYNC" { // the node sends a file, and closes the connection
		harness.Must(m.t, conn.Send(harness.AppendCommand(nil, args...)))
		file, err := io.ReadAll(conn)
		if err != nil || !strings.Contains(string(file), "REDIS") {
			return resp.Errf("%.100q: %v", file, err)
		}
		return resp.OK()
	}
	reply, _, err := resp.Decode([]byte(conn.Do(args...)))
	harness.Must(m.t, err)
	return reply
}
