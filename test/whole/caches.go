package whole

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/ledger"
)

const (
	cacheClients, cachedKeys = 3, 9
	// The manual's longest staleness is "milliseconds" in a healthy cluster, and 2 s while other nodes have faults. The latter begins when
	// the fault is detected. The manual has no limit for a node that is unreachable or misses writes.
	staleWhenCalm, staleWhenSpared = 50 * time.Millisecond, 3 * time.Second
	// pingInterval is how long a node may need to notice that it has lost an invalidation, also after the cluster has become healthy.
	pingInterval = time.Second
)

// Caches is a workload of clients with CLIENT TRACKING. Each client overwrites some keys, and caches all keys. It checks that no cached
// value outlives the client's own write, or another client's write by more than the manual allows.
func Caches(l *Load) {
	keys := make([]cachedKey, cachedKeys)
	for i := range keys {
		keys[i].Key = fmt.Sprint("cached:", i)
	}
	for me := range cacheClients {
		c := &cache{load: l, keys: keys, me: me}
		l.Repeat(fmt.Sprint("cache", me), 100*time.Millisecond, c.step)
	}
}

// cachedKey is a register that remembers when its writes were acknowledged.
type cachedKey struct {
	ledger.Register

	mu           sync.Mutex
	acknowledged []acknowledgment
}

type acknowledgment struct {
	number int
	at     time.Time
}

// floorAt returns the latest write that was acknowledged before a time.
func (k *cachedKey) floorAt(t time.Time) (number int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, a := range k.acknowledged {
		if a.at.Before(t) {
			number = a.number
		}
	}
	return number
}

type cache struct {
	load *Load
	keys []cachedKey
	me   int // it writes the keys whose index has this remainder
	conn *trackingConn
}

func (c *cache) step(client *Client) (outcome ledger.Outcome) {
	if client.conn == nil {
		return c.connect(client)
	}
	i, sent := client.Rand.IntN(len(c.keys)), time.Now()
	k := &c.keys[i]
	_, cached := c.conn.values[k.Key]
	switch {
	case !cached:
		outcome = c.read(client, k)
	case i%cacheClients == c.me:
		outcome = c.write(client, k)
	default: // invalidations arrive no later than the next reply
		_, outcome = client.Do("PING")
	}
	if outcome == ledger.OK {
		c.judge(client, sent)
	}
	return outcome
}

func (c *cache) connect(client *Client) ledger.Outcome {
	client.Wrap = func(conn net.Conn) net.Conn {
		c.conn = &trackingConn{Conn: conn, values: map[string]ledger.State{}}
		return c.conn
	}
	_, outcome := client.Do("HELLO", 3)
	if outcome == ledger.OK {
		_, outcome = client.Do("CLIENT", "TRACKING", "ON")
	}
	return outcome
}

func (c *cache) read(client *Client, k *cachedKey) ledger.Outcome {
	floor := k.Floor()
	reply, outcome := client.Do("GET", k.Key)
	if outcome == ledger.OK {
		c.load.Check(k.Judge(floor, stateOf(reply)))
		c.conn.values[k.Key] = stateOf(reply)
		c.conn.takePushes()
	}
	return outcome
}

func (c *cache) write(client *Client, k *cachedKey) ledger.Outcome {
	number := k.Send(ledger.State{})
	_, outcome := client.Do("SET", k.Key, number)
	c.load.Check(k.End(number, outcome))
	if outcome != ledger.OK {
		return outcome
	}
	k.mu.Lock()
	k.acknowledged = append(k.acknowledged, acknowledgment{number, time.Now()})
	k.mu.Unlock()
	c.conn.takePushes()
	if _, cached := c.conn.values[k.Key]; cached {
		c.load.Failf("%s at %s still caches %s after its own write", client.name, client.Node(), k.Key)
	}
	return outcome
}

// judge checks all cached values, after the reply to a command that was sent at some time. A value counts as a read that began a while ago.
func (c *cache) judge(client *Client, sent time.Time) {
	stale, limited := c.staleLimit(client.Node(), sent)
	if !limited {
		return
	}
	for i := range c.keys {
		k := &c.keys[i]
		value, cached := c.conn.values[k.Key]
		if !cached {
			continue
		}
		if err := k.Judge(k.floorAt(sent.Add(-stale)), value); err != nil {
			c.load.Failf("%s at %s has had a stale value for over %s: %v", client.name, client.Node(), stale, err)
			delete(c.conn.values, k.Key)
		}
	}
}

func (c *cache) staleLimit(m *Machine, now time.Time) (stale time.Duration, limited bool) {
	if c.load.calmSince(now.Add(-pingInterval)) {
		return staleWhenCalm, true
	}
	return staleWhenSpared, c.load.sparedSince(now.Add(-staleWhenSpared), m)
}

// trackingConn speaks RESP3 to a node. It applies invalidations to its values, and passes the replies on in RESP2, which Client reads.
type trackingConn struct {
	net.Conn
	values   map[string]ledger.State
	received []byte
	reply    bytes.Buffer
}

func (t *trackingConn) Read(p []byte) (int, error) {
	for t.reply.Len() == 0 {
		t.takePushes()
		value, n, err := resp.Decode(t.received)
		if err == nil {
			t.reply.Write(value.AppendTo(nil, 2))
			t.received = t.received[n:]
		} else if errors.Is(err, resp.ErrIncomplete) {
			n, err = t.Conn.Read(p)
			t.received = append(t.received, p[:n]...)
		}
		if err != nil {
			return 0, err
		}
	}
	return t.reply.Read(p)
}

// takePushes applies the invalidations that have been received, up to the next reply.
func (t *trackingConn) takePushes() {
	for {
		push, n, err := resp.Decode(t.received)
		if err != nil || push.Kind != resp.KindPush {
			return
		}
		t.received = t.received[n:]
		keys := push.Elems[1]
		if keys.IsNil() {
			clear(t.values)
		}
		for _, key := range keys.Elems {
			delete(t.values, key.Str)
		}
	}
}
