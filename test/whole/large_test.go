package whole_test

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/testseed"
	"github.com/rondokv/rondo/test/whole"
)

// largeOptions describe a cluster in three racks. The variable NODES is its size.
func largeOptions(t *testing.T) whole.Options {
	nodes := harness.Number(t, "NODES", 0, 0)
	if nodes == 0 {
		t.Skip("a large cluster takes minutes and gigabytes: set NODES, or run make system NAME=large-cluster")
	} else if nodes < 10 {
		t.Fatal("NODES must be at least 10")
	}
	return whole.Options{
		Nodes: nodes, Racks: 3, Seed: testseed.First(),
		Settings: whole.Settings{"partition.slots": "16", "durability": "always"},
	}
}

// TestLargeStory loses a rack, freezes a node, grows by a tenth and shrinks by a tenth, all under load.
func TestLargeStory(t *testing.T) {
	whole.Run(t, largeOptions(t), func(c *whole.Cluster) {
		s := largeStory{Cluster: c, t: t}
		s.expectQuiet("the founding")
		data := fill(c)
		var steady []*whole.Machine // no fault or change touches these nodes
		for _, m := range c.Nodes()[:len(c.Nodes())*9/10] {
			if m.Settings["rack"] != "r0" {
				steady = append(steady, m)
			}
		}
		s.steady = c.StartLoad(steady, whole.Plain{Prefix: "steady:", Clients: 30, Keys: 100, Rate: 150}.Add)
		everywhere := c.StartLoad(nil, whole.Plain{Prefix: "any:", Clients: 10, Keys: 100, Rate: 50}.Add)
		time.Sleep(2 * time.Second)
		s.grow(len(c.Nodes()) / 10)
		s.shrink(c.Nodes()[len(c.Nodes())*9/11:][:len(c.Nodes())/11])
		s.loseRack("r0")
		s.freeze(c.Node(0))
		s.steady.Finish()
		everywhere.Finish()
		data.check(c)
		c.AwaitHealthy()
	})
}

type largeStory struct {
	*whole.Cluster
	t      *testing.T
	steady *whole.Load
}

// noticeFor is how long clients may get errors after a node has become silent.
const noticeFor = 2 * time.Second

func (s largeStory) loseRack(rack string) {
	lost := slices.DeleteFunc(s.With("rack", rack), func(m *whole.Machine) bool { return !m.Runs() })
	for _, m := range lost {
		m.CutPower()
	}
	time.Sleep(noticeFor)
	s.report("the first seconds without a rack")
	time.Sleep(15 * time.Second)
	s.expectStatus(adminapi.Degraded)
	s.expectNoError("the outage of a rack")
	for _, m := range lost {
		m.Start()
	}
	s.AwaitHealthy()
	s.expectNoError("the return of the rack")
}

func (s largeStory) freeze(m *whole.Machine) {
	thaw := m.Freeze()
	time.Sleep(noticeFor)
	s.report("the first seconds of a freeze")
	time.Sleep(5 * time.Second)
	s.expectStatus(adminapi.Degraded)
	thaw()
	s.AwaitHealthy()
	s.expectNoError("the rest of the freeze")
}

func (s largeStory) grow(nodes int) {
	s.Join(nodes)
	s.AwaitHealthy()
	s.expectStatus(adminapi.Healthy)
	s.expectNoError("the growth")
	s.expectQuiet("the growth")
}

func (s largeStory) shrink(leaving []*whole.Machine) {
	s.Check(s.Node(1).Leave(leaving...))
	for _, m := range leaving {
		s.Check(m.AwaitExit(10 * time.Minute))
	}
	s.AwaitHealthy()
	s.expectNoError("the shrinking")
	s.expectQuiet("the shrinking")
}

// report logs what the steady clients have seen since the last report.
func (s largeStory) report(phase string) whole.Figures {
	f := s.steady.TakeFigures()
	s.t.Logf("%s: %s; %s", phase, f, usage())
	return f
}

func (s largeStory) expectNoError(phase string) {
	if f := s.report(phase); f.Failed() > 0 || f.Outcomes[ledger.OK] == 0 {
		s.Failf("%s: %s", phase, f)
	}
}

func (s largeStory) expectQuiet(phase string) {
	if warnings := s.TakeWarnings(); len(warnings) > 0 {
		s.Failf("%s has logged %v", phase, warnings)
	}
}

// expectStatus checks the verdict, and that its reasons fit on a few lines. The tests of cmd/rondo check the tables below them.
func (s largeStory) expectStatus(want adminapi.Verdict) {
	const reasonBytes = 400
	r, err := s.Node(1).Status()
	s.t.Logf("%s %q %s", r.Health.Verdict, r.Health.Reasons, r.Health.Next)
	if err != nil || r.Health.Verdict != want || len(strings.Join(r.Health.Reasons, " ")) > reasonBytes {
		s.Failf("the status is %+v, %v; want %s", r.Health, err, want)
	}
}

// TestLargeCosts logs what a node of a large cluster costs, and compares its commands with those of 30 nodes.
func TestLargeCosts(t *testing.T) {
	const baseNodes, allowedGrowth = 30, 1.1
	o := largeOptions(t)
	var messages []map[string]float64
	for _, o.Nodes = range []int{baseNodes, o.Nodes} {
		whole.Run(t, o, func(c *whole.Cluster) {
			t.Logf("%d nodes are healthy; %s", o.Nodes, usage())
			messages = append(messages, messagesOfCommands(c, measureIdle(t, c)))
			t.Logf("messages for each command: %v", messages[len(messages)-1])
			measureJoin(t, c)
		})
	}
	for command, base := range messages[0] {
		if large := messages[1][command]; large > allowedGrowth*base {
			t.Errorf("%s takes %.2f messages on %d nodes, and %.2f on %d nodes", command, base, baseNodes, large, o.Nodes)
		}
	}
}

const sentMessages = "rondo_link_sent_messages_total"

// measureIdle returns how many messages the links of an idle cluster carry in a second.
func measureIdle(t *testing.T, c *whole.Cluster) float64 {
	const idleFor = 10 * time.Second
	time.Sleep(idleFor)
	began, sent, before := time.Now(), c.Sum(sentMessages, c.Nodes()...), c.Traffic()
	time.Sleep(idleFor)
	each := idleFor.Seconds() * float64(len(c.Nodes()))
	for service, after := range c.Traffic() {
		if service.Port == whole.PeerPort || service.Port == whole.GossipPort {
			t.Logf("idle, for each node and second, at %+v: %.1f writes, %.0f bytes",
				service, float64(after.Writes-before[service].Writes)/each, float64(after.Bytes-before[service].Bytes)/each)
		}
	}
	took := time.Since(began)
	rate := (c.Sum(sentMessages, c.Nodes()...) - sent) / took.Seconds()
	runtime.GC()
	memory := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(memory)
	t.Logf("for each node: %.1f MB of heap, %.1f MB of stacks, %d goroutines", float64(memory[0].Value.Uint64())/1e6/float64(len(c.Nodes())),
		float64(memory[1].Value.Uint64())/1e6/float64(len(c.Nodes())), runtime.NumGoroutine()/len(c.Nodes()))
	return rate
}

// messagesOfCommands gives each node a plain client, which sends commands one after the other. The count includes the pings and repair
// rounds that the commands cause. So all sizes of clusters get the same number of commands.
func messagesOfCommands(c *whole.Cluster, idleRate float64) map[string]float64 {
	const commands, settleFor = 9000, time.Second
	perClient := commands / len(c.Nodes())
	messages := map[string]float64{}
	for _, command := range [][]any{{"SET", "value"}, {"GET"}} {
		name := command[0].(string)
		began, sent := time.Now(), c.Sum(sentMessages, c.Nodes()...)
		onEachNode(c, func(client *whole.Client, node int) {
			for i := range perClient {
				if _, outcome := client.Do(name, append([]any{fmt.Sprint("key:", node, ":", i)}, command[1:]...)...); outcome != ledger.OK {
					c.Failf("%s: %s", name, outcome)
				}
			}
		})
		time.Sleep(settleFor)
		idle := idleRate * time.Since(began).Seconds()
		messages[name] = (c.Sum(sentMessages, c.Nodes()...) - sent - idle) / float64(perClient*len(c.Nodes()))
	}
	return messages
}

func measureJoin(t *testing.T, c *whole.Cluster) {
	const moved = "rondo_core_moved_in_bytes_total"
	data := fill(c)
	old, began := c.Nodes(), time.Now()
	before, traffic := c.Sum(moved, old...), c.Traffic()
	joined := c.Join(1)
	c.AwaitHealthy()
	took, sent := time.Since(began), int64(0)
	for service, after := range c.Traffic() {
		if service.Port == whole.PeerPort || service.Port == whole.GossipPort {
			sent += after.Bytes - traffic[service].Bytes
		}
	}
	t.Logf("a join takes %s, and moves %.0f KB of rows to the new node and %.0f KB between old nodes. A node's share of the values is %d KB. "+
		"All nodes send %d KB meanwhile; %s", took, c.Sum(moved, joined...)/1e3, (c.Sum(moved, old...)-before)/1e3,
		3*data.keys*valueBytes/len(c.Nodes())/1e3, sent/1e3, usage())
	data.check(c)
}

// stock is keys that no client changes.
type stock struct{ keys int }

const keysPerNode, valueBytes = 100, 1000

func (stock) entry(i int) (key, value string) {
	key = fmt.Sprint("stock:", i)
	return key, key + strings.Repeat(".", valueBytes-len(key))
}

func fill(c *whole.Cluster) stock {
	s := stock{keysPerNode * len(c.Running())}
	s.forEach(c, func(client *whole.Client, key, value string) {
		if _, outcome := client.Do("SET", key, value); outcome != ledger.OK {
			c.Failf("SET %s: %s", key, outcome)
		}
	})
	return s
}

func (s stock) check(c *whole.Cluster) {
	s.forEach(c, func(client *whole.Client, key, value string) {
		if reply, outcome := client.Do("GET", key); whole.Text(reply) != value {
			c.Failf("GET %s: %s, %.40q", key, outcome, whole.Text(reply))
		}
	})
}

func (s stock) forEach(c *whole.Cluster, do func(client *whole.Client, key, value string)) {
	nodes := len(c.Running())
	onEachNode(c, func(client *whole.Client, node int) {
		for i := node; i < s.keys; i += nodes {
			key, value := s.entry(i)
			do(client, key, value)
		}
	})
}

// onEachNode runs a client at each running node, and waits for all of them.
func onEachNode(c *whole.Cluster, run func(client *whole.Client, node int)) {
	var clients sync.WaitGroup
	for i, m := range c.Running() {
		client := c.NewClient("client", m)
		clients.Go(func() {
			defer client.Close()
			run(client, i)
		})
	}
	clients.Wait()
}

// usage describes the real cost of the test so far.
func usage() string {
	used, _ := machine.CPUTime() // 0 where it is unknown
	return fmt.Sprintf("the test has used %.0f CPU seconds", used.Seconds())
}
