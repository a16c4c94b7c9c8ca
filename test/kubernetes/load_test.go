//go:build blackbox

package kubernetes

import (
	"bytes"
	"context"
	"crypto/sha3"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/time/rate"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// keys is a series of keys that are each written once. Any goroutine may use it.
type keys struct {
	items      ledger.Items
	valueBytes int
	outcomes   [ledger.Outcomes]atomic.Int64
	lastErrors [ledger.Outcomes]atomic.Pointer[error]
}

func (k *keys) name(item int) string { return fmt.Sprint(k.items.Key, ":", item) }

// value returns bytes that do not compress.
func (k *keys) value(item int) []byte {
	return sha3.SumSHAKE128([]byte(k.name(item)), k.valueBytes)
}

func (k *keys) count(o ledger.Outcome) int { return int(k.outcomes[o].Load()) }

func (k *keys) sent() (sum int) {
	for o := range ledger.Outcomes {
		sum += k.count(o)
	}
	return sum
}

func (k *keys) String() string {
	text := fmt.Sprintf("%s: %d acknowledged", k.items.Key, k.count(ledger.OK))
	for o := ledger.OK + 1; o < ledger.Outcomes; o++ {
		if k.count(o) > 0 {
			text += fmt.Sprintf(", %d %s (%v)", k.count(o), o, *k.lastErrors[o].Load())
		}
	}
	return text
}

func (k *keys) writeNext(c *client) error {
	item := k.items.Send()
	_, err := c.do("SET", k.name(item), k.value(item))
	outcome := outcomeOf(err)
	k.items.End(item, outcome)
	k.lastErrors[outcome].Store(&err)
	k.outcomes[outcome].Add(1)
	return err
}

// readBack compares all keys with the ledger. REQUIRES: no write is under way.
func (k *keys) readBack(c *client) error {
	const batch = 100
	var seen []int
	for first := 0; first < k.sent(); first += batch {
		var names []any
		for i := range batch {
			names = append(names, k.name(first+i))
		}
		var values [][]byte
		err := harness.Retry(time.Minute, func() (err error) {
			values, err = redis.ByteSlices(c.do("MGET", names...))
			return err
		})
		if err != nil {
			return err
		}
		for i, value := range values {
			if bytes.Equal(value, k.value(first+i)) {
				seen = append(seen, first+i)
			} else if value != nil {
				return fmt.Errorf("%s: %w", names[i], ledger.ErrForeign)
			}
		}
	}
	return k.items.Judge(seen, ledger.Slack{})
}

// load is all writes of a scenario. Between start and stop, one client writes through each port.
type load struct {
	*operator
	dialer           *dialer
	forward, cluster *keys
	all              []*keys
	stop             func()
}

func newLoad(o *operator, d *dialer) *load {
	l := &load{operator: o, dialer: d}
	l.forward, l.cluster = l.newKeys("port-7379", 32), l.newKeys("port-6379", 32)
	return l
}

// newKeys returns a series that readBack includes.
func (l *load) newKeys(prefix string, valueBytes int) *keys {
	k := &keys{items: ledger.Items{Key: prefix}, valueBytes: valueBytes}
	l.all = append(l.all, k)
	return k
}

func (l *load) start() {
	l.t.Helper()
	writer := func(k *keys, addr string) func(context.Context) {
		return func(ctx context.Context) {
			c := l.dialer.client(addr)
			defer c.disconnect()
			for pace := rate.NewLimiter(10, 1); pace.Wait(ctx) == nil; {
				_ = k.writeNext(c) // the ledger has the outcome
			}
		}
	}
	l.stop = background(l.t, writer(l.forward, l.dialer.forwardPort()), writer(l.cluster, l.dialer.clusterPort()))
	l.awaitWrites()
}

// background runs jobs until stop is called, or the test ends.
func background(t *testing.T, jobs ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	for _, job := range jobs {
		group.Go(func() { job(ctx) })
	}
	t.Cleanup(group.Wait)
	return func() {
		cancel()
		group.Wait()
	}
}

// awaitWrites waits until both ports have acknowledged some more writes.
func (l *load) awaitWrites() {
	l.t.Helper()
	const more = 30
	forward, cluster := l.forward.count(ledger.OK)+more, l.cluster.count(ledger.OK)+more
	l.await("both ports accept writes", func() error {
		return harness.Unless(l.forward.count(ledger.OK) >= forward && l.cluster.count(ledger.OK) >= cluster, "%v; %v", l.forward, l.cluster)
	})
}

// finish checks that the cluster still accepts writes, stops the load, and reads everything back.
func (l *load) finish() {
	l.t.Helper()
	l.awaitWrites()
	l.stop()
	l.readBack()
}

func (l *load) readBack() {
	l.t.Helper()
	c := l.dialer.client(l.dialer.forwardPort())
	defer c.disconnect()
	for _, k := range l.all {
		l.log("reading back %v", k)
		harness.Must(l.t, k.readBack(c))
		if k.count(ledger.OK) < max(50, k.sent()/5) {
			l.t.Errorf("too few writes were acknowledged to prove anything: %v", k)
		}
	}
}

// expectNoRefusal checks that the keys have had a quorum all the time.
func (l *load) expectNoRefusal() {
	l.t.Helper()
	if l.forward.count(ledger.Refused) > 0 {
		l.t.Errorf("the cluster has refused writes: %v", l.forward)
	}
}
