//go:build blackbox

package tiers

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// bill is what a node has used of its tier.
type bill struct{ gets, puts, down, up int64 }

func billOf(t *testing.T, n *harness.Node) bill {
	return bill{figure(t, n, "gets_total"), figure(t, n, "puts_total"), figure(t, n, "read_bytes_total"), figure(t, n, "written_bytes_total")}
}

func (b bill) minus(c bill) bill {
	return bill{b.gets - c.gets, b.puts - c.puts, b.down - c.down, b.up - c.up}
}

func (b bill) String() string {
	return fmt.Sprintf("%d GETs, %d uploads, %d MB down, %d MB up", b.gets, b.puts, b.down/1e6, b.up/1e6)
}

// perGB scales the bill for so many bytes of values to 1 GB.
func (b bill) perGB(bytes int64) bill {
	scale := func(n int64) int64 { return int64(float64(n) * 1e9 / float64(bytes)) }
	return bill{scale(b.gets), scale(b.puts), scale(b.down), scale(b.up)}
}

// awaitQuiet waits until no node has moved a megabyte for longer than the pause between two searches for dead rows.
func awaitQuiet(t *testing.T, nodes ...*harness.Node) {
	var seen int64
	since := time.Now()
	harness.Until(t, 5*patience, "the traffic has ended", func() bool {
		<-time.After(time.Second)
		var moved int64
		for _, n := range nodes {
			moved += figure(t, n, "read_bytes_total") + figure(t, n, "written_bytes_total")
		}
		if moved-seen > 1e6 {
			seen, since = moved, time.Now()
		}
		return time.Since(since) > 12*time.Second
	})
}

// expiredKeys returns how many keys some nodes have removed since their start.
func expiredKeys(t *testing.T, nodes ...*harness.Node) (sum int) {
	for _, n := range nodes {
		_, rest, _ := strings.Cut(harness.Dial(t, n.Clients).Do("INFO", "stats"), "\nexpired_keys:")
		var keys int
		_, err := fmt.Sscan(rest, &keys)
		must(t, err)
		sum += keys
	}
	return sum
}

// awaitSize waits until database 0 has so many keys.
func awaitSize(t *testing.T, n *harness.Node, keys int) {
	c := harness.Dial(t, n.Forward)
	await(t, "the expired keys are removed", func() bool { return c.Do("DBSIZE") == ":"+strconv.Itoa(keys)+"\r\n" })
}

// startBilled returns DATA_MB of keys, and the options of a node that keeps a quarter of them.
func startBilled(t *testing.T) (dataset, harness.Options) {
	if testing.Short() {
		t.Skip("it takes minutes: run make tiers")
	}
	d := dataset{prefix: "billed", valueBytes: harness.Number(t, "VALUE", 1000, 0)}
	d.keys = harness.Number(t, "DATA_MB", 100, 0) * 1_000_000 / d.valueBytes
	directory := new(storage).another(t) // it gets the same reads and uploads as a bucket
	return d, directory.options(strconv.FormatInt(d.bytes()/4, 10), "--memory.limit", "1gb", "--operation-timeout", "20s",
		"--repair.interval", "10s") // in a cluster, only a round frees the rows of elements
}

// TestCostOfWrites prints the traffic of new and of overwritten keys.
func TestCostOfWrites(t *testing.T) {
	d, o := startBilled(t)
	n := harness.StartRondo(t, o)
	for _, work := range []string{"written", "overwritten"} {
		d.version++
		d.load(t, n.Forward)
		awaitQuiet(t, n)
		t.Logf("for each GB %s: %v", work, billOf(t, n).perGB(d.bytes()))
		n.Stop() // empties the caches in memory, and the bill
		n.Start()
	}
	d.sample(t, n.Forward, 1000, 8)
}

// TestCostOfExpiry lets keys expire in the order of their writes, after LEAD and during SPREAD. A hash has FIELDS fields.
func TestCostOfExpiry(t *testing.T) {
	for kind, fields := range map[string]int{"strings": 0, "hashes": harness.Number(t, "FIELDS", 10, 0)} {
		t.Run(kind, func(t *testing.T) {
			t.Run("standalone", func(t *testing.T) {
				t.Parallel()
				d, o := startBilled(t)
				d.fields = fields
				checkCostOfExpiry(t, d, harness.StartRondo(t, o))
			})
			t.Run("cluster", func(t *testing.T) {
				t.Parallel()
				d, o := startBilled(t)
				d.fields = fields
				checkCostOfExpiry(t, d, harness.StartRing(t, 3, o).Nodes...)
			})
		})
	}
}

func checkCostOfExpiry(t *testing.T, d dataset, nodes ...*harness.Node) {
	d.expires, d.spread = time.Now().Add(harness.Duration(t, "LEAD", 2*time.Minute, 0)), harness.Duration(t, "SPREAD", time.Minute, 0)
	d.load(t, nodes[0].Forward)
	for _, n := range nodes {
		n.Stop() // empties the caches in memory
		n.Start()
	}
	<-time.After(time.Until(d.expires))
	before, remote := make([]bill, len(nodes)), make([]int64, len(nodes))
	for i, n := range nodes {
		before[i], remote[i] = billOf(t, n), figure(t, n, "remote_bytes")
		if remote[i] < d.bytes()/2 {
			t.Fatalf("only %d bytes were remote when the keys began to expire: raise LEAD", remote[i])
		}
	}
	<-time.After(d.spread)
	awaitSize(t, nodes[0], 0)
	for _, n := range nodes {
		await(t, "the space is free", func() bool { return figure(t, n, "remote_bytes") < d.bytes()/5 })
	}
	awaitQuiet(t, nodes...)
	if got := expiredKeys(t, nodes...); got != d.keys {
		t.Errorf("%d expiries were reported for %d keys", got, d.keys)
	}
	for i, n := range nodes {
		b := billOf(t, n).minus(before[i])
		t.Logf("for each GB expired: %v; %d MB were remote, and %d MB stay", b.perGB(d.bytes()), remote[i]/1e6, figure(t, n, "remote_bytes")/1e6)
		if b.down > d.bytes()*3/2 {
			t.Errorf("%d bytes have expired, and %d were downloaded", d.bytes(), b.down)
		}
	}
}
