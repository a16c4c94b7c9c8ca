//go:build blackbox

package tiers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/harness"
)

// activity is work on the tier at which a kill is aimed.
type activity struct {
	name   string
	method string // of its requests; only long reads count
	query  string // a part of their query
	// A directory has no proxy, so there the kill follows a step of a metric.
	metric string
	step   int64
}

// longRead is more than a command reads at once.
const longRead = 128 << 10

func (a activity) sends(r *http.Request) bool {
	var first, last int64
	_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last) // only reads have a range
	return r.Method == a.method && strings.Contains(r.URL.Path, "/tables/") && strings.Contains(r.URL.RawQuery, a.query) &&
		(r.Method != http.MethodGet || last-first >= longRead)
}

// TestKills kills a node KILLS times while it works on the tier. No acknowledged write is lost, and no object is left over.
func TestKills(t *testing.T) {
	if testing.Short() {
		t.Parallel()
	}
	s := startStorage(t)
	n := harness.StartRondo(t, s.small())
	w := &killLoad{
		// One slot gives tables that are large enough for an upload in parts.
		ledger: dataset{prefix: "{k}ledger", valueBytes: 200},
		churn:  dataset{prefix: "{k}churn", keys: 1200, valueBytes: 16 << 10},
	}
	activities := []activity{
		{"upload", http.MethodPut, "", "written_bytes_total", 64 << 10},
		{"compaction", http.MethodGet, "", "read_bytes_total", 4 << 20},
		{"deletion", http.MethodDelete, "", "deletes_total", 1},
		{"recall", http.MethodGet, "", "read_bytes_total", longRead},
		{"upload in parts", http.MethodPut, "partNumber", "written_bytes_total", 8 << 20},
	}
	hits, unfinished, random := map[string]int{}, 0, rand.New(rand.NewPCG(1, 2))
	for round := range harness.Number(t, "KILLS", 50, 1) {
		a := activities[round%len(activities)]
		written := make(chan error, 1)
		if a.name == "recall" {
			await(t, "all tables have moved, so that no compaction brings them back first", func() bool {
				local := figure(t, n, "local_bytes")
				return 0 < local && local < 2<<20 && figure(t, n, "remote_bytes") >= 4<<20
			})
		}
		busy := s.observe(n, a)
		if a.name == "recall" {
			postTier(t, n, adminapi.TierRecallPath)
		}
		c := harness.Dial(t, n.Forward)
		go func() { written <- w.write(c) }()
		select {
		case <-busy:
		case err := <-written:
			t.Fatalf("the writes have ended before the kill: %v", err)
		case <-time.After(patience):
			t.Fatalf("round %d: the node began no %s", round, a.name)
		}
		time.Sleep(time.Duration(random.IntN(2)*random.IntN(15)) * time.Millisecond) // half of the kills may follow the request's answer
		n.Kill()
		hits[a.name]++
		if s.s3 != nil {
			unfinished += len(s.s3.Unfinished(s.prefix))
		}
		must(t, <-written)
		n.Start()
		postTier(t, n, adminapi.TierResumePath)
		w.checkLatest(t, n, killBatch)
	}
	awaitRemote(t, n, 1)
	s.awaitExact(n)
	objects := len(s.objects("tables"))
	runAdmin(t, n, "tier", "recall") // compares each object with its checksum, and makes the reads quick
	s.awaitExact()
	w.checkLatest(t, n, w.churn.keys-killBatch)
	w.ledger.check(t, n.Forward)
	t.Logf("kills: %v; unfinished multipart uploads after them: %d", hits, unfinished)
	t.Logf("%d acknowledged writes, none lost; %d objects, none left over", 2*w.ledger.keys, objects)
}

// observe returns a channel that receives when the node is seen at an activity.
func (s *storage) observe(n *harness.Node, a activity) <-chan struct{} {
	busy := make(chan struct{}, 1)
	if s.proxy != nil {
		s.proxy.watch(func(r *http.Request) {
			if a.sends(r) {
				select {
				case busy <- struct{}{}:
				default:
				}
			}
		})
		return busy
	}
	goal := float64(figure(s.t, n, a.metric) + a.step)
	go func() {
		for s.t.Context().Err() == nil {
			if value, _ := n.Metric("rondo_tier_"+a.metric, ""); value >= goal {
				close(busy)
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
	}()
	return busy
}

func postTier(t *testing.T, n *harness.Node, route string) {
	t.Helper()
	_, err := adminapi.Client{Addr: n.Admin}.Post(t.Context(), route, adminapi.TierRequest{})
	must(t, err)
}

// awaitExact waits until the tier has exactly the objects that the stubs of some nodes name, and no unfinished upload.
func (s *storage) awaitExact(nodes ...*harness.Node) {
	s.t.Helper()
	// A node that was killed before a wipe never returns to delete its last upload.
	counts := func(key string) bool { return !slices.Contains(s.wiped, path.Base(path.Dir(key))) }
	await(s.t, "the objects equal the stubs", func() bool {
		named, stored := map[string]int64{}, map[string]int64{}
		for _, n := range nodes {
			tables, err := filepath.Glob(filepath.Join(n.Dir, "rows", "*.sst"))
			must(s.t, err)
			for _, name := range tables {
				if stub, is, _ := tier.ReadStub(vfs.Default, name); is { // a compaction may have removed the table
					named[stub.Object.String()] = stub.Size
				}
			}
		}
		for key, size := range s.objects("tables") {
			if counts(key) {
				stored[path.Base(key)] = size
			}
		}
		return maps.Equal(named, stored) && (s.s3 == nil || !slices.ContainsFunc(s.s3.Unfinished(s.prefix), counts))
	})
}

// killLoad writes in numbered steps. Each step overwrites a large key, which keeps compactions busy. It also adds a key to the ledger,
// in which no later write can hide a loss.
type killLoad struct {
	ledger dataset // its keys are the acknowledged steps
	churn  dataset
}

// killBatch is how many steps are in flight.
const killBatch = 16

// overwrite returns the version and the key that a step writes.
func (w *killLoad) overwrite(step int) (d dataset, i int) {
	d = w.churn
	d.version = step / d.keys
	return d, step % d.keys
}

// write continues after the last acknowledged step. It returns nil when the connection breaks.
func (w *killLoad) write(c *harness.Conn) error {
	c.Timeout = patience
	for range time.Tick(20 * time.Millisecond) {
		var batch []byte
		for step := w.ledger.keys; step < w.ledger.keys+killBatch; step++ {
			d, i := w.overwrite(step)
			batch = harness.AppendCommand(batch, "SET", d.key(i), d.value(i))
			batch = harness.AppendCommand(batch, "SET", w.ledger.key(step), w.ledger.value(step))
		}
		_ = c.Send(batch) // Receive fails too
		for reply := range 2 * killBatch {
			got, err := c.Receive()
			if err != nil {
				return nil
			}
			if string(got) != "+OK\r\n" {
				return fmt.Errorf("SET = %q", got)
			}
			w.ledger.keys += reply % 2
		}
	}
	return nil
}

// checkLatest reads the large keys of the last acknowledged steps.
func (w *killLoad) checkLatest(t *testing.T, n *harness.Node, steps int) {
	t.Helper()
	c := harness.Dial(t, n.Forward)
	for step := max(w.ledger.keys-steps, 0); step < w.ledger.keys; step++ {
		d, i := w.overwrite(step)
		must(t, d.get(c, i))
	}
}
