//go:build blackbox

package tiers

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// tieredRing is a cluster whose data is in one bucket. Each node has its own proxy.
type tieredRing struct {
	*harness.Ring
	t       *testing.T
	storage *storage
	proxies []*proxy
	load    *traffic
	spare   []tally // that the load leaves cold
}

const longFields = 600 // of a hash whose reply is streamed

// TestClusterOutage takes a cluster under load through an outage of OUTAGE (default 5m), an outage of one node, damage and a move.
func TestClusterOutage(t *testing.T) {
	if testing.Short() || os.Getenv("TIER") == "directory" {
		t.Skip("it needs SeaweedFS and several minutes: run make tiers")
	}
	outage := harness.Duration(t, "OUTAGE", 5*time.Minute, 0)
	r := startTieredRing(t, outage)
	r.load.start(len(r.Nodes))
	r.sharedOutage(outage)
	r.outageOfOneNode()
	r.repairs("a damaged object", 0, r.storage.damage)
	r.repairs("a missing object", 1, r.storage.remove)
	r.Grow("joiner")
	r.load.report("a node joins")
	r.load.Stop()
	r.raiseAll(r.load.tallies)
	r.raiseAll(r.spare)
	r.checkCopies()
	await(t, "all expired keys are removed", func() bool { return r.settled(0, []string{"SELECT", "1"}, []string{"DBSIZE"}) == ":0\r\n" })
}

func startTieredRing(t *testing.T, outage time.Duration) *tieredRing {
	s := startStorage(t)
	r := &tieredRing{t: t, storage: s, Ring: harness.StartRing(t, 3, s.small("--scrub.rate", "4mb", "--partition.slots", "256"))}
	tallies := make([]tally, 660)
	for i := range tallies {
		tallies[i].id = i
	}
	r.load, r.spare = &traffic{Load: stress.New(t, r.Ring), t: t, data: dataset{prefix: "cold", keys: 2000, valueBytes: 12 << 10}, tallies: tallies[60:]}, tallies[:60]
	r.raiseAll(tallies)
	long, expiring := []string{"HSET", "long"}, [][]string{{"SELECT", "1"}}
	for i := range longFields {
		long = append(long, strconv.Itoa(i), r.load.data.value(i)[:40])
		ttl := 20*time.Second + outage*time.Duration(i)/longFields
		expiring = append(expiring, []string{"SET", fmt.Sprint("expires", i), "v", "PX", fmt.Sprint(ttl.Milliseconds())})
	}
	r.settled(0, long)
	r.settled(0, expiring...)
	r.load.data.load(t, r.Nodes[0].Forward)
	r.Admin("repair", "--watch") // for the reads at ONE
	for i, n := range r.Nodes {
		awaitRemote(t, n, r.load.data.bytes()/2)
		r.proxies = append(r.proxies, startProxy(t, s.s3.Endpoint))
		n.Stop() // the caches in memory have all keys
		r.start(i)
	}
	return r
}

func (r *tieredRing) start(node int) {
	r.Nodes[node].StartWith("--backup.endpoint", r.proxies[node].url)
	r.AwaitAll()
}

// retry repeats a request to a node until it succeeds or names the tier. A busy machine can cause the other errors.
func (r *tieredRing) retry(node int, request func(*stress.Worker) stress.Reply) string {
	r.t.Helper()
	var reply stress.Reply
	must(r.t, r.load.Insist("", func(w *stress.Worker) error {
		w.Node, w.Patience = r.Nodes[node], patience
		reply = request(w)
		return harness.Unless(reply.OK() || strings.Contains(reply.Text, tierError), "%s: %s", w.Node, reply)
	}))
	return reply.Text
}

func (r *tieredRing) settled(node int, commands ...[]string) string {
	return r.retry(node, func(w *stress.Worker) stress.Reply { return inTurn(w, commands...) })
}

func (r *tieredRing) served(node int, request func(*stress.Worker) stress.Reply) {
	r.t.Helper()
	if reply := r.retry(node, request); reply[0] == '-' {
		r.t.Errorf("node %d: %s", node+1, reply)
	}
}

func (r *tieredRing) raiseAll(tallies []tally) {
	r.t.Helper()
	for i := range tallies {
		r.served(i%len(r.Nodes), func(w *stress.Worker) stress.Reply { return tallies[i].raise(w) })
	}
}

// scrubs returns the sums over all nodes.
func (r *tieredRing) scrubs() (sum maintain.Scrub) {
	var status adminapi.ScrubStatus
	await(r.t, "all nodes report their scrub", func() bool {
		page, err := r.Nodes[0].Page("/admin/scrub")
		return err == nil && json.Unmarshal(page, &status) == nil && len(status.Nodes) == len(r.Nodes)
	})
	for _, n := range status.Nodes {
		sum.Running = sum.Running || n.Running
		sum.Found, sum.Healed, sum.Passes = sum.Found+n.Found, sum.Healed+n.Healed, sum.Passes+n.Passes
		sum.Damaged, sum.Lost = sum.Damaged+n.Damaged, sum.Lost+n.Lost
	}
	return sum
}

// scrub begins a scrub on all nodes.
func (r *tieredRing) scrub() { _, _ = r.Nodes[0].Run("admin", "scrub") } // it fails if there is damage

func (r *tieredRing) awaitScrubs() (s maintain.Scrub) {
	r.t.Helper()
	await(r.t, "scrubs and repairs have ended", func() bool {
		<-time.After(time.Second)
		s = r.scrubs()
		return !s.Running && s.Damaged+s.Lost == 0
	})
	return s
}

// setAll changes all proxies, and returns how many requests they have had.
func (r *tieredRing) setAll(state condition) (requests int64) {
	for _, p := range r.proxies {
		p.set(state)
		requests += p.requests("")
	}
	return requests
}

func (r *tieredRing) awaitTier() {
	for _, n := range r.Nodes {
		await(r.t, "the outage has ended", func() bool { return figure(r.t, n, "unreachable") == 0 })
	}
}

func (r *tieredRing) logLines() (lines int) {
	for _, n := range r.Nodes {
		lines += n.Logged("\n")
	}
	return lines
}

func (r *tieredRing) sharedOutage(outage time.Duration) {
	r.scrub()
	r.Admin("audit")
	requests, lines, began := r.setAll(hanging), r.logLines(), time.Now()
	for i, state := range []condition{hanging, refusing, unavailable} {
		r.setAll(state)
		if state == refusing {
			r.Nodes[2].Kill()
			r.start(2)
			r.scrub()
		}
		<-time.After(outage / 3)
		r.checkOutage()
		r.load.report([]string{"the tier hangs", "it closes connections, and a node restarts", "it answers 503"}[i])
	}
	requests, lines = r.setAll(healthy)-requests, r.logLines()-lines
	r.t.Logf("the outage took %v, with %d requests and %d log lines", time.Since(began).Round(time.Second), requests, lines)
	if limit := 300 + 3*int(time.Since(began).Seconds()); int(requests) > limit || lines > limit {
		r.t.Errorf("want at most %d of each", limit)
	}
	r.awaitTier()
	if s := r.awaitScrubs(); s.Found != 0 || s.Passes < 3 {
		r.t.Errorf("after the outage: %+v", s)
	}
	r.load.report("the tier is back")
}

// checkOutage checks the replies while no node reaches the tier.
func (r *tieredRing) checkOutage() {
	const tries = 60
	var cold, written int
	for i := range tries {
		cold += strings.Count(r.retry(i%3, func(w *stress.Worker) stress.Reply { return r.load.get(w, "QUORUM", i) }), tierError)
		written += 1 - strings.Count(r.retry(i%3, r.load.writeNew), tierError)
	}
	if cold == 0 || written < tries*2/3 { // a filter can take a new key for a cold key
		r.t.Errorf("of %d keys each, %d old keys were unreachable, and %d new keys were written", tries, cold, written)
	}
	if reply := r.settled(0, []string{"KEYS", "cold:*"}); reply[0] != '-' {
		r.t.Errorf("KEYS = %.40q", reply)
	}
	if reply := r.settled(0, []string{"HKEYS", "long"}); reply[0] != '-' && !strings.HasPrefix(reply, fmt.Sprint("*", longFields)) {
		r.t.Errorf("HKEYS = %.40q", reply)
	}
	if s := r.scrubs(); s.Found+s.Lost+s.Passes != 0 || !s.Running {
		r.t.Errorf("during the outage: %+v", s)
	}
}

func (r *tieredRing) outageOfOneNode() {
	r.proxies[0].set(refusing)
	for i := range 180 {
		r.served(i%3, func(w *stress.Worker) stress.Reply {
			return r.load.get(w, []string{"ONE", "QUORUM", "LINEAR"}[i/3%3], 100+i)
		})
	}
	for i := range r.spare {
		if y := &r.spare[i]; !y.spansSlots() {
			r.served(i%3, func(w *stress.Worker) stress.Reply { return y.raise(w) })
		}
	}
	await(r.t, "the node has noticed its outage", func() bool { return figure(r.t, r.Nodes[0], "unreachable") == 1 })
	await(r.t, "the other nodes avoid the node", func() bool {
		page, _ := r.Nodes[1].Page("/metrics")
		return strings.Contains(string(page), `cause="tier-unreachable"`)
	})
	r.proxies[0].set(healthy)
	r.awaitTier()
	r.Admin("ring", "wait", "--healthy")
	r.load.report("one node lacks its tier")
}

// repairs spoils the largest object of one store, and waits until its rows are replaced.
func (r *tieredRing) repairs(what string, store int, spoil func(key string)) {
	owners := slices.Sorted(maps.Keys(r.storage.objects("owners")))
	sizes, before := r.storage.objects("tables/"+path.Base(owners[store])), r.scrubs()
	spoil(slices.MaxFunc(slices.Collect(maps.Keys(sizes)), func(a, b string) int { return cmp.Compare(sizes[a], sizes[b]) }))
	r.scrub()
	repaired := r.awaitScrubs()
	r.scrub()
	if again := r.awaitScrubs(); repaired.Healed == before.Healed || again.Found != repaired.Found {
		r.t.Errorf("%s: first %+v, then %+v, and after another scrub %+v", what, before, repaired, again)
	}
	r.checkCopies()
	r.load.report(what)
}

// checkCopies reads each node's own copy of all keys of the dataset.
func (r *tieredRing) checkCopies() {
	d := r.load.data
	get := func(i int) ([]string, string) { return []string{"AT", "ONE", "GET", d.key(i)}, d.reply(i) }
	for _, n := range r.Nodes {
		stress.Bulk{Count: d.keys, Command: get, Patience: 10 * time.Second}.Run(r.t, slices.Repeat([]string{n.Forward}, 4)...)
	}
}
