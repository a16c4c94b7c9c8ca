package acl

import (
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// slicesPerSecond is in how many slices the commands of a second run at least, so that a deep pipeline delays nobody for long.
	slicesPerSecond = 200
	// burstsPerSecond divides the rate into the commands that an idle user may run at once. They also make up for late timers.
	burstsPerSecond = 20
	// patience is the wait in line after which a client may have given up, and repeated its commands at another node.
	patience = time.Second
	// A client that has closed its connection within sendAndClose has done so on purpose, and its commands must run.
	sendAndClose = 250 * time.Millisecond
)

// Limiter holds all connections of one user on this node to the user's rate. Any goroutine may use it.
//
// Only the first connection in line reserves commands. So the connections that leave the line cost the others no time.
type Limiter struct {
	bucket   *rate.Limiter
	slice    int
	line     chan struct{} // holds a token of the first connection; the others wait to send theirs, in the order of arrival
	replaced chan struct{} // closed when the user has another rate, or is deleted
}

func newLimiter(perSecond int) *Limiter {
	return &Limiter{
		bucket: rate.NewLimiter(rate.Limit(perSecond), max(perSecond/burstsPerSecond, 1)), slice: max(perSecond/slicesPerSecond, 1),
		line: make(chan struct{}, 1), replaced: make(chan struct{}),
	}
}

// withLimiter returns the user as it is put in force in place of old. A rate that stays keeps its limiter. Both users may be nil.
func (u *User) withLimiter(old *User) *User {
	if u == nil || u.Rate == 0 {
		return u
	}
	next := *u
	if old != nil && old.Rate == u.Rate {
		next.limiter = old.limiter
	} else {
		next.limiter = newLimiter(u.Rate)
	}
	return &next
}

// Slice returns the most commands that one call of Allow or Wait may ask for.
func (l *Limiter) Slice() int { return l.slice }

// Allow reports whether n commands may run now, and counts them if so.
func (l *Limiter) Allow(n int) bool { return l.bucket.AllowN(time.Now(), n) }

// Waiter is a connection that waits for a Limiter.
type Waiter struct {
	// Killed and Stopping end the wait when they are closed.
	Killed, Stopping <-chan struct{}
	// Closed reports whether the client has closed its side of the connection. Another goroutine calls it.
	Closed func() bool
	// GaveUp reports whether the client has gone. It is called once after a long wait in line, and true ends the wait.
	GaveUp func() bool
}

// Wait waits until n commands may run, and counts them. It returns false if w has ended the wait, or if the user's rate has changed.
func (l *Limiter) Wait(n int, w Waiter) bool {
	began := time.Now()
	entered, stayed := l.enter(w)
	if !entered {
		return false
	}
	defer func() { <-l.line }()
	if stayed && time.Since(began) >= patience && w.GaveUp() {
		return false
	}
	reserved := l.bucket.ReserveN(time.Now(), n)
	due := time.NewTimer(reserved.Delay())
	defer due.Stop()
	select {
	case <-due.C:
		return true
	case <-l.replaced:
	case <-w.Killed:
	case <-w.Stopping:
	}
	reserved.Cancel()
	return false
}

// enter waits until a connection is the first in line. stayed says that its client was still there after sendAndClose.
func (l *Limiter) enter(w Waiter) (entered, stayed bool) {
	var there atomic.Bool
	defer time.AfterFunc(sendAndClose, func() { there.Store(!w.Closed()) }).Stop()
	select {
	case l.line <- struct{}{}:
		return true, there.Load()
	case <-l.replaced:
	case <-w.Killed:
	case <-w.Stopping:
	}
	return false, false
}
