package keyspace

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// A census asks again for the slots that differ, after pauses that grow fourfold from firstPause to lastPause.
const (
	firstPause = time.Millisecond
	lastPause  = 256 * time.Millisecond
	// keysPerPause is about how many keys can be listed in the time of firstPause. A question counts as that many keys too.
	keysPerPause = 500
)

// census is one DBSIZE in a cluster. It accepts the count of a range of slots once enough replicas have had the same keys there, each at
// any moment of the census. It reads no rows.
type census struct {
	reader     Reader
	electorate *electorate
	db         uint8
	poll       *ask.Poll
	settleBy   time.Time // until when the census waits for deferred writes; zero: it does not wait
	wide       bool      // all replicas are asked at once, because some have differed or were slow

	size      int64 // of the decided ballots
	ballots   []*ballot
	positions map[object.NodeID]uint64
	failures  map[object.NodeID]error
}

// ballot is a range of slots in one partition.
type ballot struct {
	slotRange
	voters   *voters
	asked    replicaSet // in this round
	answered replicaSet // likewise
	most     int64      // the highest count
	decided  bool

	// Replicas mostly agree, so the first state needs no map.
	firstState state
	byFirst    replicaSet
	byOther    map[state]replicaSet
}

func newCensus(r Reader, v view, db uint8) *census {
	return &census{
		reader: r, electorate: newElectorate(r, v), db: db, poll: r.keys.o.Asks.Poll(),
		positions: map[object.NodeID]uint64{}, failures: map[object.NodeID]error{},
	}
}

// run returns the number of keys on which replicas agree, and the slots that are not included. ranges must be in ascending order.
func (c *census) run(ranges []slotRange) (size int64, disputed []slotRange, err error) {
	defer c.poll.Close()
	all := make([]ballot, len(ranges))
	c.ballots = make([]*ballot, len(ranges))
	for i, s := range ranges {
		v, err := c.electorate.of(s.first)
		if err != nil {
			return 0, nil, err
		}
		all[i] = ballot{slotRange: s, voters: v}
		c.ballots[i] = &all[i]
	}
	err = c.round()
	if err == nil && len(c.ballots) > 0 {
		c.split()
		err = c.round()
	}
	for pause := firstPause; err == nil && pause <= lastPause && c.worth(pause); pause *= 4 {
		time.Sleep(pause)
		err = c.round()
	}
	for _, b := range c.ballots {
		if n := len(disputed); n > 0 && disputed[n-1].end == b.first {
			disputed[n-1].end = b.end
		} else {
			disputed = append(disputed, b.slotRange)
		}
	}
	return c.size, disputed, err
}

// split replaces each ballot with one for each of its slots.
func (c *census) split() {
	var slots []*ballot
	for _, b := range c.ballots {
		for slot := b.first; slot < b.end; slot++ {
			slots = append(slots, &ballot{slotRange: slotRange{slot, slot + 1}, voters: b.voters})
		}
	}
	c.ballots = slots
}

// worth reports whether a pause is shorter than a listing of the open ballots.
func (c *census) worth(pause time.Duration) bool {
	cost := int64(0)
	for _, b := range c.ballots {
		cost += keysPerPause + max(b.most, c.reader.keys.o.Counts.stateOf(c.db, b.slotRange).keys)
	}
	return cost >= int64(pause/firstPause)*keysPerPause
}

// round asks the replicas of all open ballots, and removes the ballots that their answers decide.
func (c *census) round() error {
	for began := time.Now(); ; time.Sleep(retryPause) {
		maps.DeleteFunc(c.failures, func(_ object.NodeID, err error) bool {
			return errors.Is(err, ask.ErrOverloaded) || errors.Is(err, ErrSettling)
		})
		err := c.tryRound()
		if errors.Is(err, ErrSettling) && time.Now().Before(c.settleBy) {
			continue
		}
		if !c.reader.retries(err, began) {
			return err
		}
		if errors.Is(err, errSilent) {
			clear(c.failures)
		}
	}
}

func (c *census) tryRound() error {
	c.poll.Close()
	err := c.followRing()
	if err != nil {
		return err
	}
	for _, b := range c.ballots {
		b.asked, b.answered = 0, 0
	}
	if !c.wide {
		c.askWanted()
		c.await(patience)
		c.wide = true
	}
	c.askWanted()
	c.await(ask.Timeout)
	for _, b := range c.ballots {
		if err := b.voters.failure(c.failed(b.voters)); err != nil {
			return err
		}
	}
	return nil
}

// askWanted asks the wanted replicas of the open ballots, unless this round has asked them already.
func (c *census) askWanted() {
	members := c.electorate.Members()
	asked := make([][]*ballot, len(members))
	share := len(c.ballots) * c.electorate.Replicas() / len(members)
	for _, b := range c.ballots {
		failed, _ := c.failed(b.voters)
		more := b.voters.wanted(failed, c.wide) &^ b.asked
		b.asked |= more
		for i, member := range b.voters.members {
			if more.has(i) {
				if asked[member] == nil {
					asked[member] = make([]*ballot, 0, share)
				}
				asked[member] = append(asked[member], b)
			}
		}
	}
	var own []*ballot
	for i, ballots := range asked {
		switch node := object.NodeID(members[i].ID); {
		case node == c.electorate.self:
			own = ballots
		case ballots != nil:
			c.ask(node, ballots)
		}
	}
	if self := c.electorate.self; own != nil {
		c.take(self, own, c.reader.keys.report(c.inquiry(self, own)), nil)
	}
}

// followRing begins the open ballots again if the ring has changed, because replicas refuse the old epoch.
func (c *census) followRing() error {
	if c.reader.keys.o.Ring() == c.electorate.Ring {
		return nil
	}
	c.electorate = newElectorate(c.reader, c.reader.keys.view())
	clear(c.positions)
	for i, b := range c.ballots {
		v, err := c.electorate.of(b.first)
		if err != nil {
			return err
		}
		c.ballots[i] = &ballot{slotRange: b.slotRange, voters: v, most: b.most}
	}
	return nil
}

// await takes answers until all ballots are decided. It waits for each answer up to a limit, and only briefly for replicas that the level
// does not need.
func (c *census) await(limit time.Duration) {
	for more := true; more; {
		c.ballots = slices.DeleteFunc(c.ballots, func(b *ballot) bool { return b.decided })
		wait := patience
		if slices.ContainsFunc(c.ballots, func(b *ballot) bool { return !b.voters.enough(b.answered) }) {
			wait = limit
		}
		more = len(c.ballots) > 0 && c.poll.Next(wait)
	}
}

// failed returns the replicas that have failed, and their errors.
func (c *census) failed(v *voters) (failed replicaSet, causes []error) {
	if len(c.failures) == 0 {
		return 0, nil
	}
	for i, id := range v.ids {
		if err := c.failures[object.NodeID(id)]; err != nil {
			failed, causes = failed|1<<i, append(causes, err)
		}
	}
	return failed, causes
}

func (c *census) inquiry(node object.NodeID, ballots []*ballot) inquiry {
	q := inquiry{db: c.db, guard: c.electorate.guard, position: c.positions[node], ranges: make([]slotRange, len(ballots))}
	for i, b := range ballots {
		q.ranges[i] = b.slotRange
	}
	return q
}

func (c *census) ask(node object.NodeID, ballots []*ballot) {
	q := c.inquiry(node, ballots)
	c.poll.Ask(node, ask.Census, q.encode(), func(answer []byte, err error) {
		var r report
		if err == nil {
			r, err = q.decodeReport(answer)
		}
		c.take(node, ballots, r, err)
	})
}

// take counts a node's report on some ballots.
func (c *census) take(node object.NodeID, ballots []*ballot, r report, err error) {
	switch {
	case err != nil:
		c.failures[node] = err
	case r.status == statusCounting:
		c.failures[node] = ErrCounting
	case r.status == statusSettling:
		c.failures[node], c.positions[node] = ErrSettling, r.position
	default:
		c.positions[node] = r.position
		for _, s := range r.states {
			if b := ballots[s.index]; !b.decided {
				c.cast(b, s.state, b.voters.bit(node))
			}
		}
	}
}

// cast counts the vote of one replica.
func (c *census) cast(b *ballot, s state, by replicaSet) {
	b.answered, b.most = b.answered|by, max(b.most, s.keys)
	if b.voters.enough(b.add(s, by)) {
		b.decided, c.size = true, c.size+s.keys
	}
}

// add records that a replica has had a state, and returns all replicas that have had it.
func (b *ballot) add(s state, by replicaSet) replicaSet {
	if b.byFirst == 0 || b.firstState == s {
		b.firstState, b.byFirst = s, b.byFirst|by
		return b.byFirst
	}
	if b.byOther == nil {
		b.byOther = map[state]replicaSet{}
	}
	b.byOther[s] |= by
	return b.byOther[s]
}
