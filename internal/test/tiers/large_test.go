//go:build blackbox && linux

package tiers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/proc"
	"github.com/rondokv/rondo/internal/test/harness"
)

// largeNode is a standalone node whose data is mostly in the tier.
type largeNode struct {
	*harness.Node
	t     *testing.T
	data  dataset
	proxy *proxy
}

// TestLargeNode stores DATA_MB on a node that keeps a tenth of it, behind a delay of 20 ms. It compares SAMPLES keys after a kill.
func TestLargeNode(t *testing.T) {
	s := startStorage(t)
	if s.proxy == nil {
		t.Skip("it needs SeaweedFS: make tiers")
	}
	s.proxy.setDelay(20 * time.Millisecond)
	valueBytes := harness.Number(t, "VALUE", 8000, 0)
	d := dataset{prefix: "large", valueBytes: valueBytes, keys: harness.Number(t, "DATA_MB", 20_000, 0) * 1_000_000 / valueBytes}
	local := d.bytes() / 10
	n := largeNode{harness.StartRondo(t, s.options(strconv.FormatInt(local, 10), "--memory.limit", "1gb")), t, d, s.proxy}
	n.phase("load", func() {
		order := slices.Concat(bySlot(d)...) // in a random order, compactions would send the data through the tier several times
		d.loadInOrder(t, n.Forward, func(i int) int { return order[i] })
		awaitRemote(t, n.Node, d.bytes()-local)
	})
	n.phase("restart", func() {
		n.Kill()
		n.Start()
	})
	samples := harness.Number(t, "SAMPLES", 1_000_000, 0)
	n.phase("keys of random slots", func() { n.sampleSlots(samples) })
	n.phase("scattered keys", func() { d.sample(t, n.Forward, samples/25, 64) })
	await(t, "the tables and the cache are within the limit", func() bool { return n.diskUse("*.sst")+n.diskUse("cache-*") <= local })
	n.phase("single reads", n.countReads)
	n.phase("cached beside cold", n.timeCachedKeys)
}

// bySlot returns the keys of each slot.
func bySlot(d dataset) [][]int {
	slots := make([][]int, 16384)
	for i := range d.keys {
		slot := harness.SlotOf(d.key(i))
		slots[slot] = append(slots[slot], i)
	}
	return slots
}

// sampleSlots compares all keys of random slots, until there are enough. Neighbouring keys share requests, which makes a large sample affordable.
func (n largeNode) sampleSlots(keys int) {
	slots := bySlot(n.data)
	chosen := make(chan int, len(slots))
	for _, slot := range rand.Perm(len(slots)) {
		if keys > 0 {
			chosen <- slot
			keys -= len(slots[slot])
		}
	}
	close(chosen)
	errs := make([]error, 10)
	var readers sync.WaitGroup
	for r := range errs {
		c := harness.Dial(n.t, n.Clients)
		readers.Go(func() {
			for slot := range chosen {
				if errs[r] == nil {
					errs[r] = n.checkSlot(c, slot, len(slots[slot]))
				}
			}
		})
	}
	readers.Wait()
	must(n.t, errors.Join(errs...))
}

// checkSlot lists a slot, and reads its keys in that order.
func (n largeNode) checkSlot(c *harness.Conn, slot, want int) error {
	err := c.Send(harness.AppendCommand(nil, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), strconv.Itoa(want+1)))
	if err != nil {
		return err
	}
	reply, err := c.Receive()
	listing, seen := string(reply), map[int]bool{}
	for line := range strings.FieldsSeq(listing) {
		if i, notKey := strconv.Atoi(strings.TrimPrefix(line, n.data.prefix+":")); notKey == nil && err == nil {
			seen[i], err = true, n.data.get(c, i)
		}
	}
	if err == nil && len(seen) != want {
		return fmt.Errorf("slot %d has %d keys, want %d: %.200q", slot, len(seen), want, listing)
	}
	return err
}

func (n largeNode) phase(name string, work func()) {
	n.t.Helper()
	began, gets := time.Now(), n.proxy.requests(http.MethodGet)
	work()
	resident, err := proc.RSS(n.PID())
	must(n.t, err)
	n.t.Logf("%s: %.0f s, %d remote reads; %d MB in the directory, %d MB remote, %d MB of memory; since the start %.0f s of CPU and %d MB uploaded",
		name, time.Since(began).Seconds(), n.proxy.requests(http.MethodGet)-gets, n.diskUse("*")/1e6, figure(n.t, n.Node, "remote_bytes")/1e6,
		resident/1e6, n.CPU().Seconds(), figure(n.t, n.Node, "written_bytes_total")/1e6)
}

// diskUse returns the disk space of the node's files whose names match a pattern.
func (n largeNode) diskUse(pattern string) (bytes int64) {
	must(n.t, filepath.Walk(n.Dir, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		matches, err := filepath.Match(pattern, info.Name())
		if matches {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return err
	}))
	return bytes
}

// countReads counts at the proxy, one command at a time.
func (n largeNode) countReads() {
	const tries = 500
	c := harness.Dial(n.t, n.Forward)
	count := func(command func(name string)) (reads []int64, sum int64) {
		for i := range tries {
			before := n.proxy.requests(http.MethodGet)
			command("new:" + strconv.Itoa(i))
			reads = append(reads, n.proxy.requests(http.MethodGet)-before)
			sum += reads[i]
		}
		slices.Sort(reads)
		return reads, sum
	}
	expect := func(got, want string) {
		if got != want {
			n.t.Fatalf("got %.100q, want %q", got, want)
		}
	}
	cold, _ := count(func(string) { must(n.t, n.data.get(c, rand.IntN(n.data.keys))) })
	_, absent := count(func(name string) { expect(c.Do("GET", name), "$-1\r\n") })
	_, added := count(func(name string) { expect(c.Do("SET", name+"+", "1"), "+OK\r\n") })
	n.t.Logf("remote reads of a GET: median %d, p99 %d; of %d absent keys %d, of as many new keys %d", cold[tries/2], cold[tries*99/100], tries, absent, added)
	if cold[tries/2] != 1 || max(absent, added) > tries/20 {
		n.t.Error("a cold key must take one remote read, and absent and new keys almost none")
	}
}

// timeCachedKeys reads a few keys again and again, while other connections read random keys.
func (n largeNode) timeCachedKeys() {
	const hotKeys, coldReaders = 200, 16
	c := harness.Dial(n.t, n.Forward)
	for i := range hotKeys {
		must(n.t, n.data.get(c, i))
	}
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithTimeout(n.t.Context(), 15*time.Second)
	defer cancel()
	for range coldReaders {
		cold := harness.Dial(n.t, n.Forward)
		readers.Go(func() {
			var err error
			for err == nil && ctx.Err() == nil {
				err = n.data.get(cold, rand.IntN(n.data.keys))
			}
			if err != nil {
				n.t.Error(err)
			}
		})
	}
	var times []time.Duration
	for tick := time.Tick(time.Millisecond); ctx.Err() == nil; <-tick {
		began := time.Now()
		must(n.t, n.data.get(c, rand.IntN(hotKeys)))
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	n.t.Logf("cached keys beside %d cold readers: p50 %v, p99 %v", coldReaders, times[len(times)/2], times[len(times)*99/100])
}
