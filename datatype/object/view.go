package object

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"
)

// ErrElsewhere is returned by Input.Load for a key in a partition that the operation does not run on.
var ErrElsewhere = errors.New("object: the key is in another partition")

// Input is what Eval may know beside the rows.
type Input struct {
	// Stamp is the operation's own stamp; its HLC is the operation's `now`. A read's has no node.
	Stamp Stamp
	// Rand is 64 random bits.
	Rand uint64
	// Secret is the cluster's secret, which seals the contexts of siblings.
	Secret *Secret
	// Alone says that no other node holds rows: nobody writes at the same time.
	Alone bool
	// First says that this node is the first of the preference list, and that the list is not changing. It is set for writes.
	First bool
	// Ordered says that the write is a transaction, so it sees all earlier transactions, whichever node has run them.
	Ordered bool
	// AtQuorum says that the write level is QUORUM or LINEAR, and not sloppy. See SkipsRedundant.
	AtQuorum bool
	// NewFirst says that a former first node may still write with First, or may have writes that this node lacks.
	NewFirst bool
	// Bypass says that the view may lack a transaction of this node. The write must not continue this node's own sequences.
	Bypass bool
	// MayDiverge says that the write needs no majority while a replica is unreachable. So later writes may miss it for a long time.
	MayDiverge bool
	// Contested is WriteOrder.Contested.
	Contested bool
	// FollowsSpan says that a transaction over several slots has lately changed the partition. See WriteOrder.Spanning.
	FollowsSpan bool
	// LoadsLast says that the evaluation which counts has Load too. So the operation need not read ahead for a later evaluation.
	LoadsLast bool
	// IDTime is the time in ms from which XADD makes ids, if that is not Now. It lets a script get the same ids when it runs again.
	IDTime int64
	// Frequency returns the LFU counter of a key at this node; false if uses are not counted. nil: they never are.
	Frequency func(key KeyRef) (counter int, counted bool)
	// NoPages says that the operation must not convert a string to pages.
	NoPages bool
	// Lifetime returns after how many ms a key expires that is written without an expiry; 0: never. The node applies it after the evaluation,
	// so only a batch needs it, between its members. It may be nil.
	Lifetime func(name []byte) int64
	// Load adds to the view of an operation that is Open. The keys of more are all that the operation has, those of the view first, and its
	// elements only those that are to be added. After an error the operation calls Mutation.ReadMore. nil: nothing can be added.
	Load func(more *ReadSet) error
	// LastValues is set while the change feed wants the last values of expired keys.
	LastValues LastValues
	// Keyspace is set for an operation that has locked all partitions of a standalone node.
	Keyspace Keyspace
}

// ContestMillis is how long the events of a write may take to reach a subscriber's node without losing their order. A node that is silent
// for longer counts as down.
const ContestMillis = 1000

// WriteOrder places the events and messages of a write among those of other writes.
type WriteOrder struct {
	// At ascends with the writes of a key; 0: unknown.
	At HLC
	// Contested says that another node may still have to publish the events of an earlier write.
	Contested bool
	// Spanning says that the write is a transaction over several slots, or may follow one. Such a transaction publishes at its client's node.
	Spanning bool
}

// WriteOrder returns the order of the operation's events. It is zero for a read, and on a standalone node.
func (in *Input) WriteOrder() WriteOrder {
	if in.Alone || in.Stamp.Node == 0 {
		return WriteOrder{}
	}
	return WriteOrder{At: in.Stamp.HLC, Contested: in.Contested, Spanning: in.FollowsSpan}
}

// SkipsRedundant reports whether an addition that changes nothing, such as SADD of an existing member, writes nothing. It then does not
// trigger WATCH, as in Redis. A transaction at QUORUM sees every earlier write of that level, and leaves the rows that it has read on a majority.
//
// Other levels write the element again. A weaker write may have missed an earlier removal, which must not undo the addition. A write at ALL
// or EACH_QUORUM promises the element to more replicas than a transaction reads.
func (in *Input) SkipsRedundant() bool { return in.Alone || in.Ordered && in.AtQuorum }

// Now returns the operation's time in ms since the Unix epoch.
func (in *Input) Now() int64 { return in.Stamp.HLC.UnixMilli() }

// View is the state of each key of a read set, in its order, at one instant.
type View struct {
	Keys []KeyState
}

// KeyState is one key as an operation sees it.
type KeyState struct {
	Row      KeyRow
	Database Stamp // the tombstone of the key's database
	Clear    Stamp // the effective clear at the operation's now

	now     HLC    // of Look
	keyHash uint64 // 0: not computed yet
	// Forgotten is up to which reading all replicas have agreed to forget what is dead: digests speak of nothing that has gone, or may go,
	// because of something stamped up to there.
	Forgotten HLC
	// Window is how long the windows of Row.Dead are, see WindowEnd; 0: on a node that is alone no tombstone is kept.
	Window uint8

	// Elements are those of the key's element rows that the operation asked for, sorted by Sub, dead ones and tombstones
	// among them. AllElements says that there are no others. Apply changes the slice in place.
	Elements []ElementState
	// Secret keys the hashes of elements. Where it is set the row's summaries follow every change of an element, for which the view
	// must hold the element as it is stored.
	Secret *Secret
	// Arena is where summaries and elements get their memory; it may be nil.
	Arena       *Arena
	AllElements bool
	// LiveOnly qualifies AllElements: the view may lack deleted elements.
	LiveOnly bool
	// Long says that the elements are too many to be in the view: whoever runs the operation reads them from its store as it is now.
	Long bool
	// Bulk has the stored elements that were alive when ElementRef.Bulk was loaded; nil if they are in Elements. See Contents.
	Bulk *Bulk
	// Fill has changed elements that are not in Elements; nil for none.
	Fill *Fill
	// Runs are the ranges of which the view has every element that is stored.
	Runs []Run
	// Scope is what the digest speaks of beside the key row.
	Scope Scope

	rankChange [rankSlots]uint64 // how the digests of the summaries have changed
	lapses     []Lapse           // how the expiries of the fields have changed
	unlisted   bool              // lapses may lack expiries that the summary counts, or have some that a clear has ended
	ranked     Stamp             // the floor of the sorted set's summary as it is stored: under it the scores are in the index
	reindex    bool              // the index may have members at scores that they do not show: see Reindex
	// KeepsSiblings says that the key has the rule "conflict: siblings" on this node. Apply then turns writes of a string, and its deletion, into
	// updates that replace the siblings in Row and no others.
	KeepsSiblings bool
	// IgnoresExpiry shows the key although its expiry has passed. The only change that may be stored then is a deletion of the whole key.
	IgnoresExpiry bool
	// Lender is set for a key that its primary has lent to another node (lend.go). It is a stamp that the primary has issued for the loan, and
	// names the next actor among siblings, so that the primary can continue that actor. Increments continue the primary's totals.
	Lender *Stamp
	// Unread says that the stored row was left unread, so Row began empty. Only an overwrite may be applied or merged: see deferred.go.
	Unread bool
	// Track says that the view notes which elements change: see Changes.
	Track   bool
	changes []ElementChange

	passed      bool // the expiry has passed at now
	dirty       bool // the key row was changed by Apply
	lacksPages  bool // see LackingPages
	lacksString bool // likewise
	bare        bool // Apply has cleared every element that is stored
}

// ElementState is one element as an operation sees it.
type ElementState struct {
	Sub   []byte
	Row   ElementRow
	dirty bool
	// Of a dirty member of a sorted set: the stored score, nil for none, and whether that version was alive. Of a dirty element that is ranked by its sub, only the latter.
	score []byte
	lived bool
}

// Dirty reports whether Apply changed the element.
func (e *ElementState) Dirty() bool { return e.dirty }

// Look sets what depends on the time: the effective clear at now. That is the latest of the database's tombstone, the key's tombstone,
// and an expiry that has passed and is younger than the database's tombstone. Call it after Row or Database was set.
func (k *KeyState) Look(now HLC) {
	k.now = now
	k.Clear = MaxOf(k.Database, k.Row.Tombstone)
	k.passed = k.Row.Expiry.At != 0 && k.Row.expiredAt(now) && k.Database.Before(k.Row.Expiry.Stamp) && !k.IgnoresExpiry
	if k.passed {
		k.Clear = MaxOf(k.Clear, k.Row.Expiry.Clear())
	}
}

// KeyHash returns the key hash of the key's name, which it computes only once.
func (k *KeyState) KeyHash(s *Secret, name []byte) uint64 {
	if k.keyHash == 0 {
		k.keyHash = s.KeyHash(name)
	}
	return k.keyHash
}

// Exists reports whether anything of the key is alive, as far as the elements in the view tell.
func (k *KeyState) Exists() bool {
	shown, _ := k.elementType()
	return shown != TypeNone || k.Row.aliveAt(k.Clear)
}

// Stored reports whether the key holds something that only an expiry may hide: like KeyRow.Stored, and as far as the
// elements in the view tell.
func (k *KeyState) Stored() bool {
	clear := MaxOf(k.Database, k.Row.Tombstone)
	return k.Row.Stored(k.Database) || slices.ContainsFunc(k.Elements, func(e ElementState) bool { return e.Row.stored(clear) })
}

// HidesExpired reports whether the key holds something that only its own expiry hides: it has expired, and nothing has cleared it since.
func (k *KeyState) HidesExpired() bool { return k.passed && !k.Exists() && k.Stored() }

// Type returns the type that the key shows. Of two types, left by writes on two sides of a split, the one with the
// greatest stamp shows.
func (k *KeyState) Type() Type {
	text := k.textStamp()
	shown, latest := k.elementType()
	switch {
	case text.IsZero():
		return shown
	case shown == TypeNone || latest.Before(text):
		return TypeString
	}
	return shown
}

// textStamp returns the greatest stamp of what makes up the key's string; zero when none is alive.
func (k *KeyState) textStamp() Stamp {
	text := k.plainShown()
	if v := k.siblingShown(); v != nil {
		text = MaxOf(text, v.Stamp)
	}
	return text
}

// plainShown returns the greatest stamp of the live value and the live totals; zero for none.
func (k *KeyState) plainShown() Stamp {
	latest := k.Row.totalsShown(k.Clear)
	if v := &k.Row.Value; v.Kind != ValueNone && k.Clear.Before(v.Stamp) {
		latest = MaxOf(latest, v.Stamp)
	}
	return latest
}

func (k *KeyState) siblingShown() *Sibling {
	if k.Row.Siblings == nil {
		return nil
	}
	if i := k.Row.Siblings.shown(k.Clear); i >= 0 {
		return &k.Row.Siblings.Values[i]
	}
	return nil
}

// FindElement returns where an element is among those in the view, or belongs, and whether it is there.
func (k *KeyState) FindElement(sub []byte) (int, bool) { return FindElement(k.Elements, sub) }

// FindElement is KeyState.FindElement for any elements that are sorted by sub.
func FindElement(es []ElementState, sub []byte) (int, bool) {
	lo, hi := 0, len(es)
	for lo < hi { // slices.BinarySearchFunc would copy each element that it looks at
		mid := (lo + hi) / 2
		switch order := bytes.Compare(es[mid].Sub, sub); {
		case order == 0:
			return mid, true
		case order < 0:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return lo, false
}

// InsertElement adds an element without a row to the view, where FindElement says that it belongs.
func (k *KeyState) InsertElement(at int, sub []byte) *ElementState {
	if k.Elements == nil {
		k.Elements = k.Arena.newElements()
	}
	k.Elements = slices.Insert(k.Elements, at, ElementState{Sub: sub})
	return &k.Elements[at]
}

// Element returns the value of a live element in the view.
func (k *KeyState) Element(sub []byte) ([]byte, bool) {
	i, ok := k.FindElement(sub)
	if !ok {
		return nil, false
	}
	return k.Elements[i].Row.Shown(sub[0], k.Clear, k.now)
}

// ElementExpiry returns when a live element in the view expires, in ms since the Unix epoch; 0 for never.
func (k *KeyState) ElementExpiry(sub []byte) int64 {
	i, ok := k.FindElement(sub)
	if !ok {
		return 0
	}
	return k.Elements[i].Row.ExpireAt(k.Clear, k.now)
}

// LiveSiblings returns the live concurrent values, in the order of their dots. A plain value that the key holds from a time
// without siblings comes last, under a dot of its stamp and seq 0.
func (k *KeyState) LiveSiblings() []Sibling {
	var live []Sibling
	if k.Row.Siblings != nil {
		for _, v := range k.Row.Siblings.Values {
			if k.Clear.Before(v.Stamp) {
				live = append(live, v)
			}
		}
	}
	if plain := k.plainShown(); !plain.IsZero() {
		t, _ := k.plainText()
		live = append(live, Sibling{Dot: Dot{Actor: plain}, Stamp: plain, Bytes: t.Slice()})
	}
	return live
}

// Conflicting returns the values of a string that has several, beginning with the value that GET shows. It returns nil for any other key.
func (k *KeyState) Conflicting() []Sibling {
	if k.Row.Siblings == nil || k.Type() != TypeString || Paged(k) {
		return nil
	}
	if live := k.NewestFirst(); len(live) > 1 {
		return live
	}
	return nil
}

// NewestFirst returns the values of a string, beginning with the value that GET shows.
func (k *KeyState) NewestFirst() []Sibling {
	if Paged(k) {
		t, _ := k.Text()
		return []Sibling{{Bytes: t.Bytes}}
	}
	live := k.LiveSiblings()
	slices.SortStableFunc(live, func(a, b Sibling) int {
		// A plain value has seq 0, and wins a tie, as in Text.
		return cmp.Or(b.Stamp.Compare(a.Stamp), cmp.Compare(min(a.Dot.Seq, 1), min(b.Dot.Seq, 1)))
	})
	return live
}

// Context returns what a writer that saw LiveSiblings has seen: what it hands back to replace them.
func (k *KeyState) Context() []Dot {
	var context []Dot
	if k.Row.Siblings != nil {
		context = k.Row.Siblings.Context
	}
	if plain := k.plainShown(); !plain.IsZero() {
		return joined(context, []Dot{{Actor: plain}})
	}
	return slices.Clone(context)
}

// TooManySiblings reports whether a writer of a value with that context would leave more than MaxSiblings, and more than
// it found.
func (k *KeyState) TooManySiblings(context []Dot, hasContext bool) bool {
	if !hasContext || k.Row.Siblings == nil || len(k.Row.Siblings.Values) < MaxSiblings-1 { // a plain value may be one more
		return false
	}
	live := k.LiveSiblings()
	return len(live) >= MaxSiblings && !slices.ContainsFunc(live, func(v Sibling) bool { return covers(context, v.Dot) })
}

// Text is a string value: an integer where the string is a canonical int64, else bytes.
type Text struct {
	IsInt bool
	Int   int64
	Bytes []byte
}

// AppendTo appends the string's bytes.
func (t Text) AppendTo(dst []byte) []byte {
	if t.IsInt {
		return strconv.AppendInt(dst, t.Int, 10)
	}
	return append(dst, t.Bytes...)
}

// Slice returns the string's bytes, which must not be changed.
func (t Text) Slice() []byte {
	if t.IsInt {
		return strconv.AppendInt(make([]byte, 0, 20), t.Int, 10)
	}
	return t.Bytes
}

// Len returns the string's length in bytes.
func (t Text) Len() int {
	if !t.IsInt {
		return len(t.Bytes)
	}
	var b [20]byte
	return len(strconv.AppendInt(b[:0], t.Int, 10))
}

// Text returns the string that the key shows; false when it shows none. Of siblings the one with the greatest stamp shows. For a string
// that is detached or stored as pages, see LackingPages.
func (k *KeyState) Text() (Text, bool) {
	if v := k.siblingShown(); v != nil && k.plainShown().Before(v.Stamp) {
		if n, ok := ParseCanonical(v.Bytes); ok {
			return Text{IsInt: true, Int: n}, true
		}
		return Text{Bytes: v.Bytes}, true
	}
	return k.plainText()
}

func (k *KeyState) plainText() (Text, bool) {
	if t, ok := k.rowText(); ok {
		return t, true
	}
	return k.pagedText()
}

// rowText is plainText for a string that has no pages.
func (k *KeyState) rowText() (Text, bool) {
	r := &k.Row
	base := int64(0)
	if r.Value.Kind != ValueNone && k.Clear.Before(r.Value.Stamp) {
		if r.Value.Kind == ValueBytes {
			if r.Value.Unloaded != 0 {
				k.lacksString = true
			}
			return Text{Bytes: r.Value.Bytes}, true
		}
		base = r.Value.Int
	} else if r.totalsShown(k.Clear).IsZero() {
		return Text{}, false
	}
	return Text{IsInt: true, Int: r.unseenSum(base, k.Clear)}, true
}

// ExpireAt returns when the key expires, ms since the Unix epoch; 0 when never. An expiry that has passed, or that the
// database's tombstone covers, reads as none.
func (k *KeyState) ExpireAt() int64 {
	if k.passed || !k.Database.Before(k.Row.Expiry.Stamp) {
		return 0
	}
	return k.Row.Expiry.At
}

// ExpiresEver reports whether the key has an expiry, passed or not: like Row.Stored it needs no clock.
func (k *KeyState) ExpiresEver() bool {
	return k.Row.Expiry.At != 0 && k.Database.Before(k.Row.Expiry.Stamp)
}

// Version returns what WATCH compares: the latest stamp of the key or of its database; zero for a key that does not
// exist, so that expiring is a change too and clearing what was not there is none. Where fields expire their number is part of it: it is no
// stamp then that anybody has issued. The stamps of all siblings count too, because a sibling can arrive late, with an old stamp.
func (k *KeyState) Version() Stamp {
	if !k.Exists() {
		return Stamp{}
	}
	v := MaxOf(k.Row.Version(), k.Database)
	for i := range k.Elements {
		v = MaxOf(v, k.Elements[i].Row.Stamp)
	}
	v = MaxOf(v, k.Row.LatestElement())
	for i := range k.Row.Summaries {
		if s := &k.Row.Summaries[i]; s.Expires != 0 {
			v.Inc += Incarnation(s.Count)
		}
	}
	for _, sibling := range k.Conflicting() {
		v.Inc += 1 + Incarnation(sibling.Stamp.HLC)
	}
	return v
}

// WatchedVersion is Version with only the WatchedRows of the key's type in place of its elements. It is zero if the view has no such row.
// The stamps of all these rows count, because a row can arrive late, with an old stamp.
func (k *KeyState) WatchedVersion() Stamp {
	rows := k.Type().WatchedRows()
	if rows == nil {
		return Stamp{}
	}
	var latest Stamp
	var sum Incarnation
	for _, e := range k.between(rows.From, rows.To) {
		if k.Shows(&e.Row) {
			latest = MaxOf(latest, e.Row.Stamp)
			sum += Incarnation(e.Row.Stamp.HLC)
		}
	}
	if latest.IsZero() {
		return Stamp{}
	}
	v := MaxOf(latest, MaxOf(k.Row.Version(), k.Database))
	v.Inc += sum
	return v
}

// Latest returns the greatest stamp anywhere in the state, dead things included: what a clock must be raised above.
func (k *KeyState) Latest() Stamp {
	r := &k.Row
	v := MaxOf(r.Version(), k.Database)
	for i := range r.Seen {
		v = MaxOf(v, MaxOf(r.Seen[i].Name, r.Seen[i].Stamp))
	}
	if r.Siblings != nil {
		v = MaxOf(v, r.Siblings.latest())
	}
	for i := range k.Elements {
		v = MaxOf(v, k.Elements[i].Row.Stamp)
	}
	return MaxOf(v, k.Row.LatestElement())
}

// Alive returns how many elements of any type the key shows.
func (k *KeyState) Alive() (n int) {
	for i := range k.Row.Summaries {
		n += int(k.Row.Summaries[i].living(k.Clear))
	}
	return n
}

// Counted returns what the key's summary says of a kind: how many elements it shows, and above which clear and at which time they are these.
// That can be another clear than the one in force, see shown, and an earlier time, see Summary.Expires.
func (k *KeyState) Counted(kind byte) (s Summary, at HLC) {
	for i := range k.Row.Summaries {
		if k.Row.Summaries[i].Kind == kind {
			s = k.Row.Summaries[i].shown(k.Clear)
			return s, s.at(k.now)
		}
	}
	return Summary{Kind: kind, Floor: k.Clear}, k.now
}
