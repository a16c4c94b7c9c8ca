package cluster

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// keysOp is named by its keys, which are one letter each.
type keysOp string

func (o keysOp) Reads() (rs object.ReadSet) {
	for _, name := range o {
		rs.Keys = append(rs.Keys, object.KeyRef{Name: []byte{byte(name)}})
	}
	return rs
}

func (keysOp) Eval(*object.Input, *object.View, *object.Mutation) {}

// gateTrial lets a test end each run at a gate by hand.
type gateTrial struct {
	t      *testing.T
	gate   *spanGate
	passed sync.WaitGroup

	mu      sync.Mutex
	running map[string]chan int // by the members' names, joined with "+"
}

func newGateTrial(t *testing.T) *gateTrial {
	g := &gateTrial{t: t, running: map[string]chan int{}}
	g.gate = newSpanGate(&dynamo.Options{Batch: func(ops []Op) (Op, int) { return keysOp(""), len(ops) }}, time.Second, g.run)
	return g
}

func (g *gateTrial) run(_ Op, members []*Span) int {
	var names []string
	for _, s := range members {
		names = append(names, string(s.Op.(keysOp)))
	}
	done := make(chan int)
	g.mu.Lock()
	g.running[strings.Join(names, "+")] = done
	g.mu.Unlock()
	return <-done
}

// arrive sends transactions to the gate, one after the other.
func (g *gateTrial) arrive(write bool, ops ...keysOp) {
	for _, op := range ops {
		g.passed.Go(func() { g.gate.pass([]*Span{{Op: op, Write: write}}) })
		synctest.Wait()
	}
}

// end ends a run, in which so many members have got their results.
func (g *gateTrial) end(name string, done int) {
	g.mu.Lock()
	ended := g.running[name]
	delete(g.running, name)
	g.mu.Unlock()
	ended <- done
	synctest.Wait()
}

func (g *gateTrial) expect(want ...string) {
	g.t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	var got []string
	for name := range g.running {
		got = append(got, name)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		g.t.Fatalf("running: %q, want %q", got, want)
	}
}

func TestSpanGate(t *testing.T) {
	for name, story := range map[string]func(g *gateTrial){
		"a later transaction does not overtake one that waits for its key": func(g *gateTrial) {
			g.arrive(false, "ab", "bc", "cd", "xy")
			g.expect("ab", "xy")
			g.end("xy", 1)
			g.end("ab", 1)
			g.expect("bc")
			g.end("bc", 1)
			g.end("cd", 1)
		},
		"writes that wait run as a batch, and members that it leaves out wait again": func(g *gateTrial) {
			g.arrive(true, "ab", "ac", "ad", "ae")
			g.end("ab", 1)
			g.expect("ac+ad+ae")
			g.end("ac+ad+ae", 1)
			g.expect("ad+ae")
			g.end("ad+ae", 2)
		},
		"after a failed batch each member runs by itself": func(g *gateTrial) {
			g.arrive(true, "ab", "ac", "ad")
			g.end("ab", 1)
			g.end("ac+ad", 0)
			g.expect("ac", "ad")
			g.end("ac", 1)
			g.end("ad", 1)
		},
		"a pipeline runs as batches, in its order": func(g *gateTrial) {
			var spans []*Span
			for _, op := range []keysOp{"ab", "cd", "ef", "gh", "ij"} {
				spans = append(spans, &Span{Op: op, Write: op != "gh"})
			}
			g.passed.Go(func() { g.gate.pass(spans) })
			synctest.Wait()
			for _, run := range []struct {
				name string
				done int
			}{{"ab+cd+ef", 1}, {"cd+ef", 0}, {"cd", 1}, {"ef", 1}, {"gh", 1}, {"ij", 1}} {
				g.expect(run.name)
				g.end(run.name, run.done)
			}
		},
		"a transaction goes past the gate once no turn ends any more": func(g *gateTrial) {
			g.arrive(true, "ab", "ac", "xy")
			g.end("xy", 1)
			time.Sleep(3 * g.gate.wait / 2)
			g.expect("ab")
			time.Sleep(g.gate.wait)
			g.expect("ab", "ac")
			g.end("ac", 1)
			g.end("ab", 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGateTrial(t)
				story(g)
				g.expect()
				g.passed.Wait()
				if !g.gate.queue.Idle() {
					t.Error("an idle gate has busy keys")
				}
			})
		})
	}
}
