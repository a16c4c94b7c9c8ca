//go:build blackbox && linux

package tiers

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/test/harness"
)

// largeNode is a standalone node whose data is mostly in the tier.
type largeNode struct {
	*harness.Node
	t     *testing.T
	data  dataset
	proxy *proxy
}

const largeMemory = 1 << 30

// TestLargeNode writes DATA_MB in random order to a node that keeps a tenth of it. A twentieth of the keys is overwritten, and a fifth expires.
// It compares SAMPLES keys after a kill.
func TestLargeNode(t *testing.T) {
	s := startStorage(t)
	if s.proxy == nil {
		t.Skip("it needs SeaweedFS: make tiers")
	}
	size, valueBytes := harness.Number(t, "DATA_MB", 10_000, 0)*1_000_000, harness.Number(t, "VALUE", 8000, 0)
	part := func(prefix string, percent int) dataset {
		return dataset{prefix: prefix, valueBytes: valueBytes, keys: size / valueBytes * percent / 100}
	}
	changed, lasting, expiring := part("changed", 5), part("lasting", 75), part("expiring", 20)
	o := s.options(strconv.Itoa(size/10), "--memory.limit", strconv.Itoa(largeMemory))
	o.Env = s.s3.Env() // the proxy would copy each byte once more
	n := largeNode{harness.StartRondo(t, o), t, lasting, s.proxy}
	n.write(&changed, &expiring)

	n.Kill()
	n.StartWith("--backup.endpoint", s.proxy.url)
	n.phase("expire after a kill", expiring.bytes(), func() {
		<-time.After(time.Until(expiring.expires.Add(expiring.spread)))
		awaitSize(t, n.Node, changed.keys+lasting.keys)
		awaitQuiet(t, n.Node)
	})
	samples := harness.Number(t, "SAMPLES", min(20_000, changed.keys), 0)
	n.phase("compare", 0, func() {
		lasting.sample(t, n.Forward, samples/2, 16)
		changed.sample(t, n.Forward, samples/4, 16)
		n.checkAbsent(expiring, samples/4)
	})
	await(t, "the tables and the cache are within the limit", func() bool { return n.diskUse("*.sst")+n.diskUse("cache-*") <= int64(size/10) })
	n.phase("single reads", 0, n.countReads)
	s.proxy.setDelay(20 * time.Millisecond)
	n.phase("cached beside cold", 0, n.timeCachedKeys)
}

// write stores all keys, and overwrites the oldest. The expiries begin about when it returns.
func (n largeNode) write(changed, expiring *dataset) {
	began := time.Now()
	n.phase("write", changed.bytes()+n.data.bytes()+expiring.bytes(), func() {
		changed.load(n.t, n.Forward)
		n.data.load(n.t, n.Forward)
		expiring.expires, expiring.spread = time.Now().Add(time.Since(began)*2/3+30*time.Second), 30*time.Second
		expiring.load(n.t, n.Forward)
		awaitQuiet(n.t, n.Node)
	})
	changed.version++
	n.phase("overwrite", changed.bytes(), func() { changed.load(n.t, n.Forward) })
	n.t.Logf("%d of %d keys have expired already", expiredKeys(n.t, n.Node), expiring.keys)
}

func (n largeNode) checkAbsent(d dataset, samples int) {
	c := harness.Dial(n.t, n.Forward)
	for i := range samples {
		key := d.key(i * d.keys / samples)
		if got := c.Do("GET", key); got != "$-1\r\n" {
			n.t.Fatalf("GET %s = %.100q after its expiry", key, got)
		}
	}
}

// phase prints the traffic of some work, also for each GB unless bytes is 0, and checks the node's peak memory.
func (n largeNode) phase(name string, bytes int64, work func()) {
	n.t.Helper()
	began, before := time.Now(), billOf(n.t, n.Node)
	ctx, cancel := context.WithCancel(n.t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() { n.showProgress(ctx, name) })
	work()
	usage, err := proc.UsageOf(n.PID())
	must(n.t, err)
	b := billOf(n.t, n.Node).minus(before)
	n.t.Logf("%s: %.0f s, %v; %d MB in the directory, %d MB remote; since the start %.0f s of CPU and at most %d MB of memory",
		name, time.Since(began).Seconds(), b, n.diskUse("*")/1e6, figure(n.t, n.Node, "remote_bytes")/1e6, n.CPU().Seconds(), usage.PeakRSS/1e6)
	if bytes > 0 {
		n.t.Logf("%s, for each GB: %v", name, b.perGB(bytes))
	}
	if usage.PeakRSS > largeMemory {
		n.t.Errorf("%s: the node has exceeded its memory limit", name)
	}
}

func (n largeNode) showProgress(ctx context.Context, phase string) {
	megabytes := func(name string) float64 {
		value, _ := n.Metric("rondo_tier_"+name, "") // the phase fails by itself if the node is down
		return value / 1e6
	}
	for stdx.Sleep(ctx, 20*time.Second) == nil {
		n.t.Logf("  %s: %.0f MB local, %.0f MB remote; since the start %.0f MB down, %.0f MB up",
			phase, megabytes("local_bytes"), megabytes("remote_bytes"), megabytes("read_bytes_total"), megabytes("written_bytes_total"))
	}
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
