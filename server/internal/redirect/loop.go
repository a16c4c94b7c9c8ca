package redirect

import "time"

const (
	// A client loops if it has sent nothing but one redirected command, so many times and for so long.
	loopCount = 32
	loopTime  = 200 * time.Millisecond
	// avoidFor is how long the target of a loop is not named again.
	avoidFor = time.Minute
)

// loopBreaker finds the nodes that a connection's client cannot reach. phpredis never dials a node again that it has found dead.
// It sends that node's commands to another node, and follows each MOVED back there, by default forever.
type loopBreaker struct {
	checksum    uint32
	count       int
	first, last time.Duration
	avoided     map[string]time.Duration // by member id: until when
}

// allows records that a command is due for a MOVED to a member, and reports whether to send the MOVED.
func (l *loopBreaker) allows(c Command, member string) bool {
	if c.Now < l.avoided[member] {
		return false
	}
	if c.Batch.Len() != 1 {
		l.reset()
		return true
	}
	checksum := c.Batch.Attempt(c.Slot).Checksum
	if l.count == 0 || checksum != l.checksum || c.Now-l.last > idleAfter {
		l.checksum, l.count, l.first = checksum, 0, c.Now
	}
	l.count, l.last = l.count+1, c.Now
	if l.count < loopCount || c.Now-l.first < loopTime {
		return true
	}
	if l.avoided == nil {
		l.avoided = map[string]time.Duration{}
	}
	l.avoided[member] = c.Now + avoidFor
	return false
}

// reset records that the client is not in a loop.
func (l *loopBreaker) reset() { l.count = 0 }
