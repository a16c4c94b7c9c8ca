package rows

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// Load reads what rs asks for into keys, which has an empty state for each of rs.Keys. A row that cannot be read is an error, not an absent row.
func (st *Store) Load(keys []object.KeyState, s *Scratch, slot object.Slot, rs *object.ReadSet) (err error) {
	s.Begin(rs)
	room := s.Rows[:0]
	for i := range rs.Keys {
		keys[i].Scope = object.ScopeType
		if room, err = st.Key(&keys[i], slot, rs.Keys[i]).LoadRow(s, room, i == 0); err != nil {
			return err
		}
	}
	if len(rs.Elements) > 0 {
		if err := st.LoadElements(keys, s, slot, rs); err != nil {
			return err
		}
	}
	for i := range rs.Keys {
		if err := st.Key(&keys[i], slot, rs.Keys[i]).Ready(); err != nil {
			return err
		}
	}
	return nil
}

// LoadRow reads the key row, into room if it fits, and returns what is left of room. first says that it is the first key since s.Begin.
func (key Key) LoadRow(s *Scratch, room []byte, first bool) ([]byte, error) {
	k := key.state
	s.key = key.appendRowKey(s.key[:0])
	var fromHead, detached bool
	k.Unread = key.leavesUnread(s)
	if !k.Unread {
		room, fromHead, detached = key.readStringHead(s, room)
	}
	exists := true
	if !fromHead && !k.Unread {
		var err error
		if room, exists, err = key.readRow(&k.Row, s, room, first); err != nil {
			return room, fmt.Errorf("read key: %w", err)
		}
		detached = k.Row.Value.Unloaded != 0
	}
	k.Database, k.KeepsSiblings = key.host.Database(key.ref.DB), key.keepsSiblings()
	k.Forgotten, k.Window = key.host.Purged(key.ref.Name)
	if k.Row.Dead == nil && key.host.Standalone() {
		k.Window = 0 // only a key from the node's time in a cluster keeps its tombstones by windows
	}
	if !s.ReadOnly {
		unsound := invariants.Enabled && !lacksPack(&k.Row) && !packIsSound(&k.Row, object.Stamp{})
		s.loaded = append(s.loaded, loadedRow{
			presence: PresenceOf(k), stamps: stampsOf(&k.Row), expiry: k.Row.Expiry.At, exists: exists, unsound: unsound,
			detached: detached, short: k.Row.Value.Len() < object.MinHeadString,
		})
	}
	if key.loadsString(s) {
		return key.readString(s, room, first)
	}
	return room, nil
}

// LoadElements reads rs.Elements. REQUIRES: the key rows are loaded.
func (st *Store) LoadElements(keys []object.KeyState, s *Scratch, slot object.Slot, rs *object.ReadSet) error {
	for _, e := range rs.Elements {
		k := &keys[e.Key]
		key := st.Key(k, slot, rs.Keys[e.Key])
		key.budget = s.budget()
		if e.Sample != nil { // its result decides the scope
			if err := key.loadSample(s, e.Sample); err != nil {
				return err
			}
		}
		widenScope(k, e)
		var err error
		switch {
		case e.Bulk && !k.AllElements:
			err = key.loadBulk()
		case e.Long && !e.InView && s.MayLong && !k.AllElements:
			err = key.loadLong(s)
		case e.Long && !k.AllElements, e.Whole() && !e.Long && !hasAllRows(k):
			err = key.loadWhole(e.Long)
		}
		if err != nil {
			return err
		}
	}
	for _, e := range rs.Elements {
		key := st.Key(&keys[e.Key], slot, rs.Keys[e.Key])
		key.budget, key.scratch = s.budget(), s
		var err error
		switch {
		case e.IsString():
			err = key.LoadString(s)
		case e.Transient:
			err = key.loadTransient(s, e.Sub)
		case e.Run == nil && len(e.Sub) > 0 && !hasAllRows(key.state):
			err = key.loadElement(s, e.Sub)
		case e.Run == nil, key.state.AllElements:
		case e.Run.BitCounts != nil:
			err = key.loadBitCounts(e.Run)
		case indexOf(e.Run) != nil:
			err = indexOf(e.Run).load(key, e.Run)
		default:
			err = key.loadRun(e.Run)
		}
		if err != nil {
			return err
		}
	}
	return s.budget().Err()
}

// widenScope makes the digest of a key cover what e asks for.
func widenScope(k *object.KeyState, e object.ElementRef) {
	switch {
	case e.IsString():
	case e.Count, e.Long, e.Sample != nil && !e.Sample.Named():
		k.Scope = object.ScopeCount
	case k.Scope != object.ScopeCount:
		k.Scope = object.ScopeElements
	}
}

// LongElements is the number of elements up to which a collection is always loaded for a reply that shows all of them. The driver
// reads longer collections from a snapshot, without the partition's lock.
const LongElements = 512

// loadLong reads the living elements of a key, unless they are so many that the driver has to.
func (key Key) loadLong(s *Scratch) error {
	k := key.state
	if err := key.Count(); err != nil {
		return err
	}
	if !onlyInRows(k) || !key.isLong() {
		return key.loadWhole(true)
	}
	k.Long, s.Long = true, true
	return nil
}

// loadWhole reads all elements of a key. With live it may leave out the deleted ones.
func (key Key) loadWhole(live bool) error {
	if row := &key.state.Row; !live || !row.HasElements || row.Packed != nil {
		return key.LoadAll()
	}
	if err := key.Count(); err != nil {
		return err
	}
	return key.loadLive()
}

// onlyInRows reports whether the elements of a key have rows of their own, and none is loaded.
func onlyInRows(k *object.KeyState) bool {
	return k.Row.HasElements && k.Elements == nil && k.Row.Packed == nil
}

// Ready makes a loaded key ready for its elements to be changed. It counts them where the key row does not know how many there
// are, and reads all where more than one type is alive.
func (key Key) Ready() error {
	k := key.state
	k.Secret = &key.opts.Secret
	if !k.Row.HasElements {
		return nil
	}
	if err := key.Count(); err != nil {
		return err
	}
	if k.Mixed() && !k.AllElements {
		if err := key.LoadAll(); err != nil {
			return err
		}
	}
	k.Settle()
	many := k.Alive() >= key.opts.TellRecent || len(k.Row.Dead) > 0 // a queue is short, and has a tombstone for each job that was done
	k.Track = !key.host.OnlyReplica() && k.Row.Packed == nil && many
	return nil
}

// Merged makes a key ready again after rows of replicas were merged into it. It loads the elements of a collection that is no longer long.
func (key Key) Merged() error {
	if err := key.Count(); err != nil || !key.state.Long || key.isLong() {
		return err
	}
	return key.LoadAll()
}

// MergedFrom is Merged for a state with runs. loadedUnder is the state's Clear before the merge.
//
// The ranks and counts of runs were taken from the store under that clear. A view corrects them for each changed element, but another clear
// removes elements without changing them. So all elements are loaded then.
func (key Key) MergedFrom(loadedUnder object.Stamp) error {
	if err := key.Merged(); err != nil {
		return err
	}
	k := key.state
	if k.LiveOnly && k.Clear.Before(loadedUnder) { // a late PERSIST has brought back elements that the load left out
		return key.LoadAll()
	}
	if k.Bulk != nil && (k.Clear != loadedUnder || k.Mixed()) {
		if err := key.loadBulk(); err != nil {
			return err
		}
	}
	if k.Clear == loadedUnder || k.AllElements || !slices.ContainsFunc(k.Runs, func(r object.Run) bool { return r.OfAll() }) {
		return nil
	}
	return key.LoadAll()
}

func (key Key) isLong() bool { return !key.state.Mixed() && key.state.Alive() > LongElements }

// Count counts the elements of a key where its summaries do not know how many there are: a clear that came from another replica
// may fall among them.
func (key Key) Count() error {
	k := key.state
	k.Look(key.host.Now())
	switch {
	case k.Uncounted():
		return key.Recount()
	case k.Stale():
		return key.countExpired()
	}
	return nil
}

// Recount makes the summaries of a key anew.
func (key Key) Recount() error {
	k := key.state
	k.Secret = &key.opts.Secret
	var err error
	k.Recount(func(yield func([]byte, *object.ElementRow) bool) {
		err = key.eachElement(false, yield)
	})
	return err
}

// DecodeInto adds one row on the wire to the state of its key.
func DecodeInto(k *object.KeyState, r *wire.Row) error {
	if len(r.Sub) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(r.Bytes); err != nil {
			return err
		}
		if object.IsPiece(r.Sub) {
			return object.ReceivePiece(k, &e)
		}
		_, err := k.MergeElement(r.Sub, &e)
		return err
	}
	hasElements := k.Row.HasElements // an element row came first
	k.Row = object.KeyRow{}
	if err := k.Row.DecodeRow(r.Bytes); err != nil {
		return err
	}
	if k.Row.Value.Unloaded != 0 {
		return fmt.Errorf("%w: a row without its detached string", object.ErrCorrupt)
	}
	k.Row.StripLocal()
	k.Row.HasElements = hasElements
	return nil
}
