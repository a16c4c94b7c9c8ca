package gossip

import (
	"maps"
	"net"
	"sync"
	"time"
)

// otherKeyFor is how long the result of a join counts. It is longer than the longest pause between two tries.
const otherKeyFor = 2 * tryJoined

// OtherKey reports whether the node at a gossip address has recently answered a join in a form that this node cannot read. The two nodes
// then have no key in common, or only one of them has a key. A join before since does not count.
func (g *Gossip) OtherKey(addr string, since time.Time) bool {
	k := &g.joiner.otherKeys
	k.mu.Lock()
	defer k.mu.Unlock()
	at, found := k.at[addr]
	return found && at.After(since) && time.Since(at) < otherKeyFor
}

// otherKeys has the addresses whose last answer to a join was unreadable.
type otherKeys struct {
	mu sync.Mutex
	at map[string]time.Time // each note deletes the entries that are older than otherKeyFor
}

func (k *otherKeys) note(addr string, unreadable bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.at, func(other string, at time.Time) bool { return other == addr || time.Since(at) >= otherKeyFor })
	if !unreadable {
		return
	}
	if k.at == nil {
		k.at = map[string]time.Time{}
	}
	k.at[addr] = time.Now()
}

// joinConn records how far a join has come, which memberlist returns only as text. Only the goroutine of the join uses it.
type joinConn struct {
	net.Conn
	dialErr  error
	answered bool // the other node has sent bytes
	broken   bool // a read has failed
}

// Read implements net.Conn.
func (c *joinConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.answered = c.answered || n > 0
	c.broken = c.broken || err != nil
	return n, err
}
