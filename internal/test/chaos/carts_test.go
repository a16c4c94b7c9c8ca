//go:build blackbox

package chaos

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/siblings"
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

	mu                  sync.Mutex
	next                int // item
	sent                siblings.Cart
	acked, ackedControl siblings.Cart
	edits               [2]int // acknowledged, by side
	failed              int    // edits
	unread              int    // edits whose GETCTX was refused
}

// TestCarts: two of five nodes lose the others for SPLIT seconds, and both sides add items to the same carts at sloppy quorum. Afterwards the
// merged siblings hold every acknowledged item, while the control keys have lost items.
func TestCarts(t *testing.T) {
	if testing.Short() {
		t.Skip("no short form: make siblings runs it")
	}
	needSplit(t)
	length := time.Duration(harness.Number(t, "SPLIT", 60, 0)) * time.Second
	s := &scene{cluster: startClusterOf(t, 5, func(int) []string { return []string{"--keyspaces", cartRules} })}
	sides := [2][]*node{s.nodes[:2], s.nodes[2:]}
	s.whole()
	k := &siblings.Client{Addr: s.nodes[0].forward}
	defer k.Close()
	carts := newCarts(t, k, sides[0])

	s.cutBothWays(sides[0], s.net.cut)
	shop(t, carts, sides, length)
	reportEdits(t, carts)
	s.cutBothWays(sides[0], s.net.mend)
	// Half of the carts are edited while the hints are delivered. The other half keep the siblings of the split.
	resting := carts[cartCount/2:]
	shop(t, carts[:cartCount/2], sides, 2*noticed)
	s.whole()
	for _, n := range s.nodes {
		s.awaitMetric(n, "rondo_hint_bytes", "", 0)
	}

	var sum cartFigures
	for i, c := range carts {
		k.Close()
		k.Addr = s.nodes[i%len(s.nodes)].forward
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

// newCarts makes carts with one item each.
func newCarts(t *testing.T, k *siblings.Client, small []*node) (carts []*cart) {
	for i := range cartCount {
		c := &cart{key: fmt.Sprintf("cart:{%d}", i), control: fmt.Sprintf("control:{%d}", i)}
		replicas, err := k.Replicas(c.key)
		if err != nil {
			t.Fatal(err)
		}
		c.homeless = !slices.ContainsFunc(replicas, func(r siblings.Replica) bool {
			return slices.ContainsFunc(small, func(n *node) bool { return n.listen == r.Address })
		})
		c.add(t, k, 0)
		c.edits, c.failed = [2]int{}, 0
		carts = append(carts, c)
	}
	return carts
}

// shop adds items on both sides for a while. A cart has one shopper on each side, so that only the split causes conflicts.
func shop(t *testing.T, carts []*cart, sides [2][]*node, length time.Duration) {
	end := time.Now().Add(length)
	var shoppers sync.WaitGroup
	for side, nodes := range sides {
		for own := range slices.Chunk(carts, len(carts)/cartShoppers) {
			shoppers.Go(func() {
				clients := make([]siblings.Client, len(nodes))
				for i, n := range nodes {
					clients[i].Addr = n.forward
					defer clients[i].Close()
				}
				tick := time.NewTicker(cartPace)
				defer tick.Stop()
				for i := 0; time.Now().Before(end); i++ {
					own[i%len(own)].add(t, &clients[(i/len(own))%len(clients)], side) // each pass through another node
					<-tick.C
				}
			})
		}
	}
	shoppers.Wait()
}

// add puts a new item into the cart and into its control key. It does not repeat a command that failed.
//
// A sloppy read counts a fallback only if it holds a hint for the key. So on a side with too few replicas a key cannot be read until it has been
// written there. The shopper then begins with an empty cart and an empty context.
func (c *cart) add(t *testing.T, k *siblings.Client, side int) {
	c.mu.Lock()
	item := c.next
	c.next++
	c.sent.Add(item)
	c.mu.Unlock()

	read, err := siblings.ReadOf(k.Do("GETCTX", c.key))
	unread := siblings.Refused(err)
	if err == nil || unread {
		_, err = k.Do("SET", c.key, siblings.Merge(read.Values...).Add(item).Value(), "CTX", read.Context)
	}
	old, errControl := k.Do("GET", c.control)
	if errControl == nil || siblings.Refused(errControl) {
		_, errControl = k.Do("SET", c.control, siblings.Merge(old.Str).Add(item).Value())
	}
	if err != nil && !siblings.Refused(err) && !siblings.Unknown(err) {
		t.Errorf("%s on side %d: %v", c.key, side, err)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if unread {
		c.unread++
	}
	if errControl == nil {
		c.ackedControl.Add(item)
	}
	if err != nil {
		c.failed++
		return
	}
	c.acked.Add(item)
	c.edits[side]++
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

	merged, none := siblings.Merge(after.Values...), &siblings.Cart{}
	lost, foreign := c.acked.Without(merged), merged.Without(&c.sent)
	if len(after.Values) != 1 || len(lost) > 0 || len(foreign) > 0 {
		t.Errorf("%s after the merge: %d values, lost items %v, foreign items %v", c.key, len(after.Values), lost, foreign)
	}
	const mostEntries = 5 // one for each node
	if replicas[0].Clock > mostEntries || len(after.Context) > siblings.ContextLimit(mostEntries) {
		t.Errorf("%s after %v edits by side has a clock of %d entries and a context of %d bytes; without a replica on the small side: %v",
			c.key, c.edits, replicas[0].Clock, len(after.Context), c.homeless)
	}
	sum.items += len(c.acked.Without(none))
	sum.lost += len(lost)
	sum.itemsControl += len(c.ackedControl.Without(none))
	sum.lostControl += len(c.ackedControl.Without(siblings.Merge(control.Str)))
	if len(before.Values) > 1 {
		sum.conflicts++
	}
	sum.siblings, sum.clock, sum.context = max(sum.siblings, len(before.Values)), max(sum.clock, replicas[0].Clock), max(sum.context, len(after.Context))
	return len(before.Values)
}
