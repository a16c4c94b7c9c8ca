package command

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// No node can lock all keys of a cluster. So a script lists them as a client would, and locks only the keys that it touches. Each page of
// the listing is fetched once and kept for all evaluations. Otherwise a script would find new keys each time, and might never end.
//
// See "Scripts" in docs/design/collections.md.

// Lister lists the keys of a cluster for one program. Its methods wait for other nodes, and are called with no partition locked. An error
// ends the program.
type Lister interface {
	// Page reads about count keys from a cursor on, and returns the keys that match a pattern. A nil pattern matches all keys.
	Page(db uint8, pattern []byte, cursor uint64, count int) (KeyPage, resp.Error)
	// Size returns what DBSIZE replies.
	Size(db uint8) (int64, resp.Error)
	// SlotSizes yields the slots with keys, and about how many keys each has.
	SlotSizes(db uint8) (iter.Seq2[uint64, int64], resp.Error)
}

// KeyPage is a part of a listing.
type KeyPage struct {
	Keys []ListedKey // in the order of their cursors
	Next uint64      // 0 at the end
}

// ListedKey is a key of a KeyPage.
type ListedKey struct {
	Name []byte
	Type object.Type // TypeNone: the replicas disagree, so only a read shows whether the key exists
}

// listing is what a program has fetched from its Lister.
type listing struct {
	lister Lister
	pages  map[pageName]KeyPage
	sizes  map[uint8]int64
	slots  map[uint8]*slotSizes
	ahead  int // how many keys the next page covers at least
	bytes  int
}

type pageName struct {
	db      uint8
	pattern string
	cursor  uint64
}

// clusterKeys is the keySource of one evaluation in a cluster. A key of the footprint is locked, so its draft overrules the listing.
type clusterKeys struct {
	*listing
	s       *Steps
	touched keysBySlot
}

// ClusterKeyspace returns all keys of a cluster; nil if the script may not leave its slot. It ends an evaluation in one slot, and the script
// runs again over all slots. newLister is called at most once for a program.
func (s *Steps) ClusterKeyspace(newLister func() Lister) *Keyspace {
	p := s.p
	switch {
	case p.reach == ReachTry:
		panic(more{})
	case p.reach != ReachRing:
		return nil
	}
	s.LeaveBatch() // if the batch failed later, the kept pages would lack the writes of its earlier members
	if p.listing == nil {
		p.listing = &listing{lister: newLister(), pages: make(map[pageName]KeyPage), sizes: make(map[uint8]int64), slots: make(map[uint8]*slotSizes)}
	}
	if s.keyspace == nil {
		s.keyspace = &Keyspace{s: s, source: &clusterKeys{listing: p.listing, s: s}}
	}
	return s.keyspace
}

func (c *clusterKeys) cursor(key object.KeyRef) uint64 {
	return uint64(c.s.p.layout.Slot(key))<<object.HashBits | c.s.in.Secret.KeyHash(key.Name)
}

func (c *clusterKeys) size(db uint8) (int64, error) {
	if _, ok := c.sizes[db]; !ok {
		c.sizes[db] = await(c.s, db, func() (int64, resp.Error) { return c.lister.Size(db) })
	}
	return c.sizes[db], nil
}

func (c *clusterKeys) slotSizes(db uint8) *slotSizes {
	if c.slots[db] == nil {
		c.slots[db] = collectSlotSizes(await(c.s, db, func() (iter.Seq2[uint64, int64], resp.Error) { return c.lister.SlotSizes(db) }))
	}
	return c.slots[db]
}

// await calls a Lister about a database. The wait does not count as the script's time.
func await[T any](s *Steps, db uint8, ask func() (T, resp.Error)) (result T) {
	if s.p.disputed.Has(db) {
		panic(resp.Disputed(db))
	}
	var bad resp.Error
	s.limiter.Wait(func() { result, bad = ask() })
	if bad != "" {
		panic(bad)
	}
	s.checkStopped()
	return result
}

func (c *clusterKeys) scan(q keyQuery, fn func(name []byte, t object.Type)) (uint64, error) {
	page, known := c.page(q), &c.s.p.union
	c.s.p.listed += len(page.Keys)
	for _, key := range known.Keys[c.touched.len:] {
		c.touched.add(c.touched.len, key.DB, c.cursor(key))
	}
	var read []object.KeyRef
	for i := range c.touched.between(q.db, q.cursor, page.Next) {
		if q.matches(known.Keys[i].Name) {
			read = append(read, known.Keys[i])
		}
	}
	keys := make([]ListedKey, 0, len(page.Keys))
	for _, k := range page.Keys {
		ref := object.KeyRef{DB: q.db, Name: k.Name}
		switch _, touched := known.find(ref); {
		case touched:
		case k.Type == object.TypeNone:
			read = append(read, ref)
		default:
			keys = append(keys, k)
		}
	}
	for some := range slices.Chunk(read, ScanChunk) {
		keys = c.appendExisting(keys, some)
	}
	if len(read) > 0 {
		c.sort(q.db, keys)
	}
	for _, k := range keys {
		fn(k.Name, k.Type)
	}
	return page.Next, nil
}

// sort gives keys the same order in each evaluation. A script that takes the first key would otherwise take another key each time.
func (c *clusterKeys) sort(db uint8, keys []ListedKey) {
	slices.SortFunc(keys, func(a, b ListedKey) int {
		return cmp.Or(cmp.Compare(c.cursorOf(db, a), c.cursorOf(db, b)), bytes.Compare(a.Name, b.Name))
	})
}

func (c *clusterKeys) cursorOf(db uint8, k ListedKey) uint64 {
	return c.cursor(object.KeyRef{DB: db, Name: k.Name})
}

// page returns about q.count listed keys. A loop of short SCANs fetches longer and longer pages, and takes its keys from these.
func (c *clusterKeys) page(q keyQuery) KeyPage {
	name := pageName{q.db, "*", q.cursor}
	if q.pattern != nil {
		name.pattern = string(q.pattern)
	}
	page, ok := c.pages[name]
	if !ok {
		count := max(q.count, c.ahead)
		page = await(c.s, q.db, func() (KeyPage, resp.Error) { return c.lister.Page(q.db, q.pattern, q.cursor, count) })
		c.ahead = min(2*count, ScanChunk)
		for _, k := range page.Keys {
			c.bytes += ChangeCost + len(k.Name)
		}
		c.keep(name, page)
	}
	for n := q.count; n < len(page.Keys); n++ {
		name.cursor = object.PageStart(c.cursorOf(q.db, page.Keys[n]))
		if name.cursor > c.cursorOf(q.db, page.Keys[n-1]) {
			c.keep(name, KeyPage{page.Keys[n:], page.Next})
			return KeyPage{page.Keys[:n], name.cursor}
		}
	}
	return page
}

// keep adds a page, unless the listing has that page. Pages count like the rows that a script has read.
func (c *clusterKeys) keep(name pageName, page KeyPage) {
	if _, ok := c.pages[name]; ok {
		return
	}
	c.pages[name] = page
	c.bytes += 2*ChangeCost + len(name.pattern)
	c.s.CheckLoad(c.bytes)
}

// appendExisting reads keys as a command of the script would, and appends the keys that exist.
func (c *clusterKeys) appendExisting(dst []ListedKey, keys []object.KeyRef) []ListedKey {
	op := &existingKeys{keys: keys}
	c.s.plain(op, 0)
	return append(dst, op.found...)
}

// existingKeys finds out which keys exist, and their types.
type existingKeys struct {
	Defaults
	keys  []object.KeyRef
	found []ListedKey
}

// Reads implements Op.
func (o *existingKeys) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys} }

// Eval implements Op.
func (o *existingKeys) Eval(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	o.found = o.found[:0]
	for i := range v.Keys {
		if t := v.Keys[i].Type(); t != object.TypeNone {
			o.found = append(o.found, ListedKey{o.keys[i].Name, t})
		}
	}
	return resp.OK()
}
