//go:build blackbox

package chaos

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/siblings"
	"github.com/rondokv/rondo/test/stress"
)

const (
	cartCount    = 200 // a tenth of them have no replica on the side of two nodes
	cartShoppers = 4   // on each side
	cartPace     = 20 * time.Millisecond
	cartRules    = `[{prefix: "cart:", conflict: siblings, level: QUORUM, sloppy: yes}, {prefix: "control:", level: QUORUM, sloppy: yes}]`
)

// cart is a key that keeps siblings, and a control key on the same replicas where the last write wins. Both keys get the same items.
type cart struct {
	key, control string
	homeless     bool // it has no replica on the small side

	items, controlItems ledger.Items

	mu     sync.Mutex
	edits  [2]int // acknowledged, by side
	failed int    // edits
	unread int    // edits whose GETCTX was refused
}

// TestCarts: two of five nodes lose the others for SPLIT seconds, and both sides add items to the same carts at sloppy quorum. Afterwards the
// merged siblings hold every acknowledged item, while the control keys have lost items.
func TestCarts(t *testing.T) {
	if testing.Short() {
		t.Skip("no short form: TestGate has carts too")
	}
	length := time.Duration(harness.Number(t, "SPLIT", 60, 0)) * time.Second
	s := newScene(t, 5, "--keyspaces", cartRules)
	sides := [2][]*harness.Node{s.Nodes[:2], s.Nodes[2:]}
	k := &siblings.Client{Client: stress.Client{Addr: s.Nodes[0].Forward}}
	defer k.Close()
	carts := newCarts(s, k, sides[0])

	heal := s.net.Cut(sides[0], sides[1])
	shop(s, carts, sides, length)
	reportEdits(t, carts)
	heal()
	// Half of the carts are edited while the hints are delivered. The other half keep the siblings of the split.
	resting := carts[cartCount/2:]
	shop(s, carts[:cartCount/2], sides, 2*noticed)
	s.whole()
	for _, n := range s.Nodes {
		s.awaitMetric(n, "rondo_hint_bytes", 0)
	}

	var sum cartFigures
	for i, c := range carts {
		k.Close()
		k.Addr = s.Nodes[i%len(s.Nodes)].Forward
		values := c.settle(t, k, &sum)
		if slices.Contains(resting, c) && min(c.edits[0], c.edits[1]) > 0 && values < 2 {
			t.Errorf("%s was edited on both sides, and has %d values", c.key, values)
		}
	}
	t.Logf("siblings: %d of %d acknowledged items lost; %d carts had siblings, at most %d; clocks of at most %d entries, contexts of at most %d bytes",
		sum.lost, sum.items, sum.conflicts, sum.siblings, sum.clock, sum.context)
	t.Logf("last write wins: %d of %d acknowledged items lost", sum.lostControl, sum.itemsControl)
	if sum.conflicts == 0 || sum.lostControl == 0 {
		t.Error("the split caused no conflict")
	}
}

func newCart(i int) *cart {
	c := &cart{key: fmt.Sprintf("cart:{%d}", i), control: fmt.Sprintf("control:{%d}", i)}
	c.items.Key = c.key
	return c
}

// newCarts makes carts with one item each.
func newCarts(s *scene, k *siblings.Client, small []*harness.Node) (carts []*cart) {
	for i := range cartCount {
		c := newCart(i)
		replicas, err := k.Replicas(c.key)
		harness.Must(s.t, err)
		c.homeless = !slices.ContainsFunc(replicas, func(r siblings.Replica) bool {
			return slices.ContainsFunc(small, func(n *harness.Node) bool { return n.Clients == r.Address })
		})
		harness.Must(s.t, s.load.Insist("", func(w *stress.Worker) error {
			c.add(w, 0)
			return harness.Unless(!w.Failed, "%s cannot be written", c.key)
		}))
		c.edits, c.failed = [2]int{}, 0
		carts = append(carts, c)
	}
	return carts
}

// shop adds items on both sides for a while. A cart has one shopper on each side, so that only the split causes conflicts.
func shop(s *scene, carts []*cart, sides [2][]*harness.Node, length time.Duration) {
	l := stress.New(s.t, s.Ring)
	defer l.Stop()
	for side, nodes := range sides {
		first := slices.Index(s.Nodes, nodes[0])
		for own := range slices.Chunk(carts, len(carts)/cartShoppers) {
			i := 0
			l.Go(stress.Spec{Home: first, Pace: cartPace}, func(w *stress.Worker) {
				own[i%len(own)].add(w, side)
				i++
				w.Home = first + i/len(own)%len(nodes) // each pass through another node
			})
		}
	}
	time.Sleep(length)
}

// startShoppers has a shopper at each node. All shoppers edit the same cart at the same time, which makes siblings without a split too.
func startShoppers(s *scene) {
	const pace = 4 * tick
	var carts []*cart
	for i := range 20 {
		carts = append(carts, newCart(i))
	}
	for i := range s.Nodes {
		s.load.Go(stress.Spec{Group: "carts", Home: i, Pace: pace}, func(w *stress.Worker) { carts[int(s.load.Elapsed()/pace)%len(carts)].add(w, 0) })
	}
	conflicts := 0
	s.load.OnAudit(func() {
		for _, c := range carts {
			s.load.Report("carts", s.load.Insist("", func(w *stress.Worker) error {
				read, err := siblings.ReadOf(siblings.Decode(w.Do("AT", "ALL", "GETCTX", c.key)))
				if len(read.Values) > 1 {
					conflicts++
				}
				if err == nil {
					err = c.items.Judge(siblings.Merge(read.Values...).Items(), ledger.Slack{}) // an item may still be in a hint
				}
				return err
			}))
		}
	})
	s.coverage = append(s.coverage, func() {
		s.require(stress.Filter{Group: "carts", Kind: "SET CTX"}, s.ticks()/2)
		if conflicts == 0 {
			s.t.Error("no cart had siblings")
		}
	})
}

// add puts a new item into the cart and into its control key. It does not repeat a command that failed.
//
// A sloppy read counts a fallback only if it holds a hint for the key. So on a side with too few replicas a key cannot be read until it has been
// written there. The shopper then begins with an empty cart and an empty context.
func (c *cart) add(w *stress.Worker, side int) {
	item, reply := c.items.Send(), w.Do("GETCTX", c.key)
	read, _ := siblings.ReadOf(siblings.Decode(reply)) // empty after a failure
	unread, end := reply.Outcome == ledger.Refused, ledger.Unreached
	if reply.OK() || unread {
		end = w.Run("SET CTX", []string{"SET", c.key, siblings.Merge(read.Values...).Add(item).Value(), "CTX", read.Context}).Outcome
	}
	c.items.End(item, end)
	item, reply = c.controlItems.Send(), w.Do("GET", c.control)
	if old, _ := siblings.Decode(reply); reply.OK() || reply.Outcome == ledger.Refused {
		c.controlItems.End(item, w.Do("SET", c.control, siblings.Merge(old.Str).Add(item).Value()).Outcome)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if unread {
		c.unread++
	}
	if end == ledger.OK {
		c.edits[side]++
	} else {
		c.failed++
	}
}

// reportEdits checks that both sides could edit every cart during the split, also the carts of which they had no replica.
func reportEdits(t *testing.T, carts []*cart) {
	var edits [2]int
	var failed, unread, homeless, homelessEdits int
	for _, c := range carts {
		edits[0], edits[1], failed = edits[0]+c.edits[0], edits[1]+c.edits[1], failed+c.failed
		unread += c.unread
		if c.homeless {
			homeless, homelessEdits = homeless+1, homelessEdits+c.edits[0]
		}
		if min(c.edits[0], c.edits[1]) <= c.unread {
			t.Errorf("%s: acknowledged edits by side: %v, refused reads: %d; without a replica on the small side: %v", c.key, c.edits, c.unread, c.homeless)
		}
	}
	t.Logf("during the split: %d edits acknowledged on the side of 2, %d on the side of 3, %d failed; %d reads refused", edits[0], edits[1], failed, unread)
	t.Logf("%d of %d carts had no replica on the side of 2, and got %d edits there", homeless, len(carts), homelessEdits)
	if homeless == 0 {
		t.Error("every cart has a replica on the small side")
	}
}

// cartFigures are sums and maxima over the carts.
type cartFigures struct {
	items, lost               int
	itemsControl, lostControl int
	conflicts                 int // carts with several values
	siblings, clock, context  int // maxima
}

// settle merges the siblings as an application does, checks the result, and returns how many siblings there were.
func (c *cart) settle(t *testing.T, k *siblings.Client, sum *cartFigures) int {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", c.key, err)
		}
	}
	before, err := siblings.ReadOf(k.Do("AT", "ALL", "GETCTX", c.key))
	must(err)
	_, err = k.Do("AT", "ALL", "SET", c.key, siblings.Merge(before.Values...).Value(), "CTX", before.Context)
	must(err)
	after, err := siblings.ReadOf(k.Do("AT", "ALL", "GETCTX", c.key))
	must(err)
	replicas, err := k.Replicas(c.key)
	must(err)
	control, err := k.Do("AT", "ALL", "GET", c.control)
	must(err)

	merged := siblings.Merge(after.Values...).Items()
	if err := c.items.Judge(merged, ledger.Slack{}); err != nil || len(after.Values) != 1 {
		t.Errorf("%s after the merge: %d values: %v", c.key, len(after.Values), err)
	}
	const mostEntries = 5 // one for each node
	if replicas[0].Clock > mostEntries || len(after.Context) > siblings.ContextLimit(mostEntries) {
		t.Errorf("%s after %v edits by side has a clock of %d entries and a context of %d bytes; without a replica on the small side: %v",
			c.key, c.edits, replicas[0].Clock, len(after.Context), c.homeless)
	}
	sum.items += len(c.items.Missing(nil))
	sum.lost += len(c.items.Missing(merged))
	sum.itemsControl += len(c.controlItems.Missing(nil))
	sum.lostControl += len(c.controlItems.Missing(siblings.Merge(control.Str).Items()))
	if len(before.Values) > 1 {
		sum.conflicts++
	}
	sum.siblings, sum.clock, sum.context = max(sum.siblings, len(before.Values)), max(sum.clock, replicas[0].Clock), max(sum.context, len(after.Context))
	return len(before.Values)
}
