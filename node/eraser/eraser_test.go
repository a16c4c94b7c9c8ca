package eraser

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/tiertest"
)

// world is a cluster of the nodes 1 to 4 as node 1 sees it. Node 9 is of another cluster. Node n has store n.
type world struct {
	*testing.T
	objects *tiertest.Objects
	state   []byte
	slow    time.Duration // how far the clocks of the other nodes are behind
	doc     *ring.Document
	eraser  *Eraser // nil while node 1 is down
}

func (w *world) LoadState(string) ([]byte, error)   { return w.state, nil }
func (w *world) SaveState(_ string, b []byte) error { w.state = b; return nil }

func (w *world) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func storeID(n int) string { return fmt.Sprintf("%032x", n) }

func (w *world) renew(store, node int) {
	record := fmt.Sprintf("%-256s", fmt.Sprintf(`{"node":%d,"renewed":%q}`, node, time.Now().Add(-w.slow).Format(time.RFC3339)))
	w.check(w.objects.Put(w.Context(), "owners/"+storeID(store), 256, strings.NewReader(record)))
}

func (w *world) keepRunning(node, minutes int) {
	for range minutes {
		w.renew(node, node)
		time.Sleep(time.Minute)
	}
}

func (w *world) start() {
	w.eraser = Start(w.Context(), Options{Objects: w.objects, Self: 1, Store: storeID(1), State: w, Log: slog.New(slog.DiscardHandler)})
	w.eraser.Observe(w.doc)
}

func (w *world) stop() {
	w.eraser.Close()
	w.eraser.EraseOwn(w.Context())
	w.eraser = nil
}

func (w *world) adopt(d *ring.Document, err error) {
	w.Helper()
	w.check(err)
	w.doc = d
	w.eraser.Observe(d)
}

func (w *world) plan(c ring.Change, acceptLoss bool) {
	p, err := w.doc.Propose([]ring.Change{c}, ring.PlanOptions{AcceptLoss: acceptLoss, Alive: func(id ring.NodeID) bool { return id != c.ID || c.Kind == ring.Leave }})
	w.check(err)
	w.adopt(p.Next, nil)
}

func (w *world) finish() {
	for {
		at := w.doc.Epoch
		next, _ := ring.Next(w.doc, func(ring.NodeID) ring.Known { return ring.Known{Alive: true, Adopted: at, Copied: at, Empty: at} })
		if next == nil {
			return
		}
		w.adopt(next, nil)
	}
}

func (w *world) change(c ring.Change) {
	w.plan(c, false)
	w.finish()
}

func (w *world) wantErased(node int) {
	w.Helper()
	for _, n := range []int{1, 2, 3, 4, 9} {
		if erased := len(w.objects.Keys("tables/"+storeID(n))) == 0; erased != (n == node) {
			w.Errorf("store %d: erased is %v", n, erased)
		}
	}
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, objects: tiertest.New()}
	var members []ring.Member
	for _, n := range []int{1, 2, 3, 4, 9} {
		members = append(members, member(n))
		w.renew(n, n)
		w.check(w.objects.Put(t.Context(), "tables/"+storeID(n)+"/"+storeID(7), 1, strings.NewReader("x")))
	}
	w.adopt(ring.Found(ring.Founding{Cluster: storeID(1), Name: "test", Replicas: 3, Slots: 1024, Members: members[:4]}))
	w.start()
	return w
}

func member(n int) ring.Member { return ring.Member{Node: ring.Node{ID: ring.NodeID(n), Weight: 100}} }

func TestStories(t *testing.T) {
	remove := ring.Change{Kind: ring.Remove, ID: 4}
	for _, c := range []struct {
		name   string
		erased int // 0: no store
		story  func(*world)
	}{
		{"removed", 4, func(w *world) { w.change(remove) }},
		{"left", 4, func(w *world) { w.change(ring.Change{Kind: ring.Leave, ID: 4}) }},
		{"this node left", 1, func(w *world) { w.change(ring.Change{Kind: ring.Leave, ID: 1}) }},
		{"replaced", 4, func(w *world) { w.change(ring.Change{Kind: ring.Replace, ID: 4, Member: member(5)}) }},
		{"still copying", 0, func(w *world) { w.plan(remove, false) }},
		{"aborted", 0, func(w *world) { w.plan(remove, false); w.adopt(w.doc.Abort()); w.finish() }},
		{"loss accepted", 0, func(w *world) { w.plan(remove, true); w.finish() }},
		{"recovered", 0, func(w *world) { w.adopt(ring.Recover(w.doc, []ring.NodeID{1, 2}, storeID(2))); w.finish() }},
		{"twin of the removed node", 0, func(w *world) { w.renew(14, 4); w.change(remove) }},
		{"twin of this node", 0, func(w *world) { w.renew(11, 1); w.change(remove) }},
		{"twin with a damaged record", 0, func(w *world) {
			w.objects.Change("owners/"+storeID(14), func([]byte) []byte { return make([]byte, 256) })
			w.change(remove)
		}},
		{"twin whose record is listed but not found", 0, func(w *world) {
			w.renew(14, 4)
			w.objects.Hide(func(key string) bool { return key == "owners/"+storeID(14) })
			w.change(remove)
		}},
		{"a record is damaged for a while", 4, func(w *world) {
			w.objects.Change("owners/"+storeID(9), func([]byte) []byte { return make([]byte, 256) })
			w.change(remove)
			w.keepRunning(2, 10)
			w.renew(9, 9)
		}},
		{"runs for a while", 4, func(w *world) { w.change(remove); w.keepRunning(4, 30); w.wantErased(0) }},
		{"runs with a slow clock", 4, func(w *world) { w.slow = time.Hour; w.change(remove); w.keepRunning(4, 30); w.wantErased(0) }},
		{"runs for hours", 0, func(w *world) { w.change(remove); w.keepRunning(4, 120) }},
		{"missed epochs", 0, func(w *world) {
			e := w.eraser
			w.eraser = nil
			w.plan(remove, true)
			w.finish()
			w.eraser = e
			e.Observe(w.doc)
		}},
		{"outage and restart", 4, func(w *world) {
			w.objects.Fail(tier.ErrUnreachable)
			w.change(remove)
			w.stop()
			w.start()
			time.Sleep(3 * time.Hour)
			w.objects.Fail(nil)
		}},
		{"restored", 0, func(w *world) {
			w.change(remove)
			w.stop()
			w.doc.Cluster = storeID(2)
			w.start()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				c.story(w)
				time.Sleep(10 * time.Minute)
				w.stop()
				w.wantErased(c.erased)
			})
		})
	}
}

// Each read and each listing in turn finds nothing.
func TestOneNegativeAnswerChangesNoVerdict(t *testing.T) {
	for _, twin := range []bool{true, false} {
		for skip, hidden := 0, true; hidden; skip++ {
			synctest.Test(t, func(t *testing.T) {
				w, erased := newWorld(t), 4
				if twin {
					w.renew(14, 4)
					erased = 0
				}
				<-time.After(tier.IdleAfter)
				happened := w.objects.HideOnce(skip)
				w.change(ring.Change{Kind: ring.Remove, ID: 4})
				<-time.After(10 * time.Minute)
				w.stop()
				w.wantErased(erased)
				hidden = happened()
			})
		}
	}
}
