//go:build blackbox

package siblings

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/harness"
)

const (
	sharedKey = "cart:shared"
	tooMany   = "TOOMANYSIBLINGS"

	ballotsMetric = "rondo_core_ballots_total"
	mostContests  = 10 // ballots that the return of a primary may cost
)

// TestWriters: in each of four waves, every writer adds one item to the same cart by GETCTX, merge and SET CTX. The cart's primary is killed
// during the second wave, and started during the third. No item is lost, the siblings stay limited, and the clock has an entry for each
// process that ran writes, however many clients there are. Only a contest for the ballot adds more.
func TestWriters(t *testing.T) {
	size := 5
	if testing.Short() {
		size = 3
	}
	s := newScene(t, size, rule)
	writers := make([]*Client, harness.Number(t, "WRITERS", 1000, 100))
	for i := range writers {
		writers[i] = &Client{}
		defer writers[i].Close()
	}
	replicas, err := s.client().Replicas(sharedKey)
	harness.Must(s.t, err)
	primary := s.Find(replicas[0].Address)
	// A replica that was cut off from a write may have filled the key by itself, and merges are exempt from the limit.
	mostSiblings, mostEntries := object.MaxSiblings*len(replicas), len(replicas)+1
	var all Cart
	for number, event := range []struct {
		name   string
		happen func()
	}{
		{"all nodes up", func() {}},
		{"primary killed", func() { s.kill(primary) }},
		{"primary started", s.revive},
		{"all nodes up again", func() {}},
	} {
		w := &wave{t: t, first: number * len(writers), replies: map[string]int{}, quarter: make(chan struct{})}
		began, nodes, ballots := time.Now(), s.Running(), s.Sum(ballotsMetric)
		w.run(writers, nodes, event.happen)
		took := time.Since(began)
		if len(s.Running()) > len(nodes) {
			// The returning primary and its stand-in may take the ballot from each other. Each lost ballot ends an actor.
			contests := max(0, int(s.Sum(ballotsMetric)-ballots)-1)
			t.Logf("%s: %d further ballots", event.name, contests)
			mostEntries += min(contests, mostContests)
		}
		for i := range writers {
			all.Add(w.first + i)
		}
		last, err := ReadOf(s.try("GETCTX", sharedKey))
		harness.Must(s.t, err)
		t.Logf("%s: %d writers in %v, at most %d siblings, contexts of at most %d bytes; replies %v", event.name, len(writers),
			took.Round(time.Millisecond), w.siblings, w.context, w.replies)
		if cart := Merge(last.Values...); cart.Value() != all.Value() {
			t.Fatalf("%s: the cart lacks the items %v, and has the foreign items %v", event.name, all.Without(cart), cart.Without(&all))
		}
		if w.siblings > mostSiblings || w.context > ContextLimit(mostEntries) {
			t.Errorf("%s: the limits are %d siblings and a context of %d bytes", event.name, mostSiblings, ContextLimit(mostEntries))
		}
		// On a busy machine, other errors may come before the limit is reached.
		if number == 0 && len(writers) > object.MaxSiblings && len(w.replies) == 1 {
			t.Errorf("%s: %d writers with the same context met no %s", event.name, len(writers), tooMany)
		}
	}

	last, err := ReadOf(s.try("AT", "ALL", "GETCTX", sharedKey))
	harness.Must(s.t, err)
	s.do("SET", sharedKey, Merge(last.Values...).Value(), "CTX", last.Context)
	context := s.shows(sharedKey, all.Value())
	s.awaitSiblings([]planted{{name: sharedKey}}, 1)
	replicas, err = s.client().Replicas(sharedKey)
	harness.Must(s.t, err)
	t.Logf("merged: 1 value, a clock of %d entries, a context of %d bytes", replicas[0].Clock, len(context))
	for _, r := range replicas {
		if r.Clock < 2 || r.Clock > mostEntries {
			t.Errorf("the clock on %s has %d entries, expected 2 to %d", r.Address, r.Clock, mostEntries)
		}
	}
}

// wave is one item from every writer.
type wave struct {
	t       *testing.T
	first   int           // the item of the first writer
	quarter chan struct{} // closed when a quarter of the writers are done

	mu       sync.Mutex
	done     int
	siblings int            // the most in a reply
	context  int            // the longest, in bytes
	replies  map[string]int // of SET, and errors of GETCTX, by Code
}

// run spreads the writers over the nodes, and calls happen when a quarter of them are done. All writers read before the first one writes,
// which is the worst case for the number of siblings.
func (w *wave) run(writers []*Client, nodes []*harness.Node, happen func()) {
	var haveRead, writing sync.WaitGroup
	defer writing.Wait()
	haveRead.Add(len(writers))
	end := time.Now().Add(3 * patience)
	for i, c := range writers {
		writing.Go(func() {
			defer w.finish(len(writers))
			together := sync.OnceFunc(func() { haveRead.Done(); haveRead.Wait() })
			defer together()
			for at, attempt := i, 0; ; attempt++ {
				if addr := nodes[at%len(nodes)].Forward; addr != c.Addr {
					c.Close()
					c.Addr = addr
				}
				read, err := ReadOf(c.Do("GETCTX", sharedKey))
				together()
				if err == nil {
					_, err = c.Do("SET", sharedKey, Merge(read.Values...).Add(w.first+i).Value(), "CTX", read.Context)
				}
				w.note(read, err)
				switch {
				case err == nil:
					return
				case time.Now().After(end), Code(err) != tooMany && !Refused(err) && !Unknown(err):
					w.t.Errorf("writer %d, attempt %d: %v", i, attempt+1, err)
					return
				case Code(err) == Broken:
					at++
				}
				<-time.After(rand.N(20 * time.Millisecond << min(attempt, 6)))
			}
		})
	}
	<-w.quarter
	happen()
}

func (w *wave) note(r Read, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.siblings, w.context = max(w.siblings, len(r.Values)), max(w.context, len(r.Context))
	w.replies[Code(err)]++
}

func (w *wave) finish(writers int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done++; w.done == writers/4+1 {
		close(w.quarter)
	}
}
