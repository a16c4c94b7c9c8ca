package keyspace

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Client is the connection for which a Reader works. Its methods are called on the goroutine that calls the Reader.
type Client interface {
	// Slot returns the slot of a key. A Reader does not call it.
	Slot(key object.KeyRef) object.Slot
	// ReadTypes reads keys at the Reader's level, and sets the Type of each; TypeNone if the key does not exist.
	ReadTypes(db uint8, keys []*Listed) error
	// Stopped returns an error once nobody waits for the result any more.
	Stopped() error
}

// Reader counts and lists the keys that reads at a consistency level find. It fails if a partition in the scope has too few replicas
// for the level. A key that is created or deleted during a call may be included or not.
type Reader struct {
	keys   *Keyspace
	level  quorum.Choice
	client Client // nil only at ONE, where no replicas are compared

	oldMap *ClientMap // nil unless For was called; the pointer keeps Reader comparable
}

// At returns the Reader for a client at a level.
func (k *Keyspace) At(level quorum.Choice, client Client) Reader {
	return Reader{keys: k, level: level, client: client}
}

// For returns the Reader for a client whose slot map may lack primaries. Keys and Size move their slots to the stand-ins.
// Scan and RandomKey add their slots at every node. Scan needs the map only for the first page.
func (r Reader) For(m ClientMap) Reader {
	r.oldMap = &m
	return r
}

func (r Reader) clientMap() ClientMap {
	if r.oldMap == nil {
		return ClientMap{}
	}
	return *r.oldMap
}

// Scan calls fn for about count living keys from cursor on, and returns the next cursor, 0 at the end. A key that exists from the first Scan to the
// last is returned at least once. name is valid during fn only.
//
// In the scopes Own and OwnInDatacenter, that holds for the scans of all nodes together. While a node is down, and after the ring has
// changed, a scan also lists slots of other nodes.
func (r Reader) Scan(scope Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error) {
	position, b := splitCursor(cursor)
	x := extent{db: db, cursor: position, end: object.SlotCount, count: count}
	// A standalone node may be the last node of a cluster, or become the first, during the scan.
	if position < broadCursor && (scope != All || r.keys.standalone()) {
		return r.scanInTurn(scope, x, b, fn)
	}
	return r.scan(r.coverageOf(All), x, nil, fn)
}

// scan lists one page of an extent. ahead may be nil.
func (r Reader) scan(covers coverage, x extent, ahead *readAhead, fn func(name []byte, t object.Type)) (next uint64, err error) {
	if r.keys.standalone() {
		s := r.keys.newScan(x.db, x.count, fn)
		s.gaps = x.gaps
		return s.local(x.cursor, x.end)
	}
	for began := time.Now(); ; time.Sleep(retryPause) {
		w := newWalk(r, covers, x, ahead)
		found, err := w.run()
		if r.keys.o.Ring() != w.electorate.Ring { // a node may have answered for a partition that it has given away
			err = errors.Join(errNotNow, &quorum.UnavailableError{Count: quorum.Count{Need: 1, Of: w.electorate.Replicas()}})
		}
		if err == nil {
			for _, k := range found {
				fn(k.Name, k.Type)
			}
			return w.next(), nil
		}
		if !r.retries(err, began) {
			return 0, err
		}
		*w.pages = nil // they may begin after the cursor
	}
}

// keysChunk is how many keys Keys asks of a node at a time.
const keysChunk = 1000

// Keys calls fn with every living key until fn returns false. name is valid during fn only.
func (r Reader) Keys(scope Scope, db uint8, fn func(name []byte) bool) error {
	return r.each(scope, extent{db: db, end: object.SlotCount, count: keysChunk}, fn)
}

// each calls fn with every living key up to the end of an extent, until fn returns false.
func (r Reader) each(scope Scope, x extent, fn func(name []byte) bool) (err error) {
	ahead := &readAhead{count: x.count}
	for more := true; ; {
		x.cursor, err = r.scan(r.coverageOf(scope), x, ahead, func(name []byte, _ object.Type) { more = more && fn(name) })
		if r.client != nil {
			err = cmp.Or(err, r.client.Stopped())
		}
		if err != nil || x.cursor == cursorAt(x.end) || !more {
			return err
		}
	}
}

// Size returns the number of keys of a database. Expired keys may count until they are removed. It returns ErrCounting if the level
// needs a node that is counting its keys after an unclean stop, and ErrSettling if such a node takes too long for its deferred writes.
func (r Reader) Size(scope Scope, db uint8) (int64, error) {
	if r.keys.standalone() {
		if !r.keys.o.Counts.Complete() {
			return 0, ErrCounting
		}
		if err := r.keys.o.Counts.Deferred.await(); err != nil {
			return 0, err
		}
		return r.keys.o.Counts.Keys(db), nil
	}
	v, covers := r.keys.view(), r.coverageOf(scope)
	partitions := make([]slotRange, 0, v.Partitions())
	for first, size := uint64(0), uint64(v.SlotsPerPartition()); first < object.SlotCount; first += size {
		if covers.has(&v, first) {
			partitions = append(partitions, slotRange{first, first + size})
		}
	}
	c := newCensus(r, v, db)
	c.settleBy = time.Now().Add(settlePatience)
	return r.count(c, partitions)
}

// count adds up the counts on which replicas agree, and lists the keys of the other slots.
func (r Reader) count(c *census, ranges []slotRange) (int64, error) {
	size, disputed, err := c.run(ranges)
	if errors.Is(err, ErrSettling) && c.settleBy.IsZero() {
		size, disputed, err = 0, ranges, nil
	}
	if n := len(disputed); n > 0 && err == nil {
		x := extent{db: c.db, cursor: cursorAt(disputed[0].first), end: disputed[n-1].end, count: keysChunk, gaps: gapsBetween(disputed)}
		err = r.each(All, x, func([]byte) bool {
			size++
			return true
		})
	}
	if err != nil {
		return 0, err
	}
	return size, nil
}

// SlotSize is Size for a slot of database 0. As in Redis, a node that is no replica of the slot has none of its keys.
func (r Reader) SlotSize(slot object.Slot) (int64, error) {
	if r.readsLocally(slot) {
		return r.keys.SlotSize(slot)
	}
	return r.count(newCensus(r, r.keys.view(), 0), []slotRange{{uint64(slot), uint64(slot) + 1}})
}

// SlotKeys returns up to limit living keys of those that SlotSize counts.
func (r Reader) SlotKeys(slot object.Slot, limit int) (names [][]byte, err error) {
	if limit <= 0 || r.readsLocally(slot) {
		return r.keys.SlotKeys(slot, limit)
	}
	x := extent{cursor: cursorAt(uint64(slot)), end: uint64(slot) + 1, count: min(limit, keysChunk)}
	err = r.each(All, x, func(name []byte) bool {
		names = append(names, bytes.Clone(name))
		return len(names) < limit
	})
	return names, err
}

// readsLocally reports whether this node answers for a slot from its own rows. A former owner that still has rows does not.
func (r Reader) readsLocally(slot object.Slot) bool {
	o := &r.keys.o
	if current := o.Ring(); !current.Owns(current.PartitionOf(ring.Slot(slot)), ring.NodeID(o.ID)) {
		return o.Counts.In(slot, 0).Keys == 0
	}
	return r.level.Level == quorum.One || r.keys.standalone()
}

const (
	// A question that has met a ring change, an unfinished transaction or an overloaded node is repeated after retryPause, for up to retryTime.
	retryPause = 10 * time.Millisecond
	retryTime  = 3 * time.Second
	// busyRetryTime replaces retryTime during a large operation. Operations on keys wait as long.
	busyRetryTime = 2 * time.Minute
)

// errSilent says that a replica counts as alive, and has not answered.
var errSilent = errors.New("keyspace: a replica has not answered")

// retries reports whether a failed question is repeated. began is the time of the first try.
//
// A large transaction keeps its entries open for long, and a replica answers nothing about a partition while it stores their rows.
func (r Reader) retries(err error, began time.Time) bool {
	refused := errors.Is(err, errNotNow) || errors.Is(err, ask.ErrOverloaded)
	switch took := time.Since(began); {
	case refused && took <= retryTime:
		return true
	case !refused && !errors.Is(err, errSilent), took > busyRetryTime:
		return false
	default:
		return r.keys.o.Busy(retryTime) && (r.client == nil || r.client.Stopped() == nil)
	}
}
