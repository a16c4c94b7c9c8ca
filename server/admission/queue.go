package admission

import (
	"cmp"
	"time"
)

// taken counts the places of running tickets, by generation.
type taken [generations]int

func (t *taken) places() (n int) {
	for _, places := range t {
		n += places
	}
	return n
}

// The queues of a user. They get equal parts of the user's places, so no kind of client waits behind all clients of another kind.
const (
	single  = iota // a command on one key that has arrived alone
	few            // under manyPlaces, as in the requests of an application
	many           // bulk loads, and commands on many keys
	bulk           // arguments of bulkBytes or more
	delayed        // the connections whose last work was stuck
	parked         // tickets that have met a write stall or slow work. They return to the front of their queues, and never start from here
	queueCount
)

// queue holds waiting tickets, and counts the places of the tickets that have passed it.
type queue struct {
	first, last *Ticket
	taken       taken
}

func (q *queue) push(t *Ticket) {
	if q.first == nil {
		q.first = t
	} else {
		q.last.next = t
	}
	q.last = t
}

func (q *queue) pop() *Ticket {
	t := q.first
	q.first, t.next = t.next, nil
	if q.first == nil {
		q.last = nil
	}
	return t
}

// prepend moves the tickets of another queue to the front. REQUIRES: it has some.
func (q *queue) prepend(from *queue) {
	from.last.next = q.first
	q.first, q.last = from.first, cmp.Or(q.last, from.last)
	from.first, from.last = nil, nil
}

// user is the part of one user in a Gate. It exists while the user is active.
type user struct {
	name    string
	queues  [queueCount]queue
	taken   taken         // the sum over the queues
	tickets int           // that wait or are held
	waiting int           // tickets in the queues
	served  time.Duration // when a ticket last began to run
	// spent is the node's time that the user's ended work has had, in ns. It starts near Gate.spent, so only differences have a meaning.
	spent float64
}

// usage is spent, plus an estimate of perPlace ns for each running place.
func (u *user) usage(perPlace float64) float64 { return u.spent + float64(u.taken.places())*perPlace }

// placeClock divides the time equally among the running places.
type placeClock struct {
	read time.Duration // the time of the last advance
	each float64       // the ns that a place would have got, had it been running from the start
}

// advance is called before the number of running places changes.
func (c *placeClock) advance(now time.Duration, running int) {
	if now > c.read {
		c.each += float64(now-c.read) / float64(max(running, 1))
		c.read = now
	}
}

// queueFor returns the queue for work of some cost.
func (u *user) queueFor(c Cost, wasStuck bool) *queue {
	switch {
	case c.Bulk():
		return &u.queues[bulk]
	case wasStuck:
		return &u.queues[delayed]
	case c.Places >= manyPlaces:
		return &u.queues[many]
	case c.Places > 1:
		return &u.queues[few]
	}
	return &u.queues[single]
}

// unpark returns the parked tickets to their queues.
func (u *user) unpark() {
	for from := &u.queues[parked]; from.first != nil; {
		var same, others queue
		to := from.first.queue
		for from.first != nil {
			if t := from.pop(); t.queue == to {
				same.push(t)
			} else {
				others.push(t)
			}
		}
		to.prepend(&same)
		*from = others
	}
}

// free gives up the places of one generation.
func (u *user) free(generation int64) {
	u.taken[generation%generations] = 0
	for i := range u.queues {
		u.queues[i].taken[generation%generations] = 0
	}
}
