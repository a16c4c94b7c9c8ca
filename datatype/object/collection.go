package object

import (
	"iter"
	"slices"

	"github.com/dchest/siphash"
)

// Scope is what the digest of a key speaks of beside its key row. Replicas that digest a key in one scope agree on all that an
// operation of that scope shows.
type Scope uint8

// The scopes.
const (
	ScopeElements Scope = iota // the elements in the view: HGET, HSET
	ScopeType                  // of which types there are living elements: TYPE, EXISTS, DEL
	ScopeCount                 // all elements, by their number and digest: HLEN
)

// ElementHash returns the keyed hash of one version of an element, as summaries add it up.
func (s *Secret) ElementHash(sub []byte, stamp Stamp) uint64 {
	var room [96]byte
	return siphash.Hash(s.K0, ^s.K1, append(appendStamp(room[:0], stamp), sub...))
}

// holdElements notes that element rows are stored under the key; kind is that of the first.
func (k *KeyState) holdElements(kind byte) {
	r := &k.Row
	if r.HasElements {
		return
	}
	r.HasElements, r.Packed, k.dirty = true, Pack{}, true
	if k.Secret != nil {
		r.Summaries = k.Arena.newSummaries(1)
		r.Summaries[0] = Summary{Kind: kind, Floor: k.Clear}
	}
}

// summarize changes the summaries for an element that has changed. was is nil or zero where there was none.
func (k *KeyState) summarize(sub []byte, was, now *ElementRow) {
	k.copySummaries()
	k.summarizeInPlace(sub, was, now)
}

// keepsSummaries reports whether the summaries follow each change. Otherwise they are not kept, or have to be counted.
func (k *KeyState) keepsSummaries() bool { return k.Secret != nil && len(k.Row.Summaries) > 0 }

// copySummaries gives the row its own summaries, since copies of the row share the old ones.
func (k *KeyState) copySummaries() {
	if k.keepsSummaries() {
		k.Row.Summaries = append(k.Arena.newSummaries(len(k.Row.Summaries))[:0], k.Row.Summaries...)
	}
}

// summarizeInPlace is summarize for one of many changes. REQUIRES: the row was not copied since copySummaries.
func (k *KeyState) summarizeInPlace(sub []byte, was, now *ElementRow) {
	if !k.keepsSummaries() {
		return
	}
	k.dirty = true
	all := k.Row.Summaries
	for i := range all {
		s, ok := &all[i], true
		if s.Floor != k.Clear {
			*s, ok = s.Under(k.Clear)
			k.unlisted = k.unlisted || len(k.lapses) > 0
		}
		if !ok || s.countedAhead(k.now) || k.outlivedBy(now) {
			k.Row.Summaries = nil
			return
		}
		if s.Latest.IsZero() {
			k.Row.Dead = k.Row.Dead.without(s.Kind) // a clear covers all
		}
	}
	k.Row.Summaries = k.putInto(all, sub, was, now)
	if k.Fill == nil { // the clear of a fill voids any Timetable
		k.noteLapses(sub, was, now)
	}
}

// putInto puts one version of an element where another was, into the summary of its type, and returns all with that.
func (k *KeyState) putInto(all []Summary, sub []byte, was, now *ElementRow) []Summary {
	at := 0
	for at < len(all) && all[at].Kind < sub[0] {
		at++
	}
	if at == len(all) || all[at].Kind != sub[0] {
		all = slices.Insert(all, at, Summary{Kind: sub[0], Floor: k.Clear})
	}
	var wasHash, nowHash uint64
	if was != nil && !was.IsZero() {
		wasHash = k.Secret.hashElement(sub, was, k.Clear)
	} else {
		was = nil
	}
	if now != nil && now.IsZero() {
		now = nil
	}
	if now != nil {
		nowHash = k.Secret.hashElement(sub, now, k.Clear)
	}
	k.tellDead(sub, all[at].Floor, was, wasHash)
	k.tellDead(sub, all[at].Floor, now, nowHash)
	if s := &all[at]; len(k.Row.Packed) == 0 {
		s.Bytes += s.Weight(sub, now, k.now) - s.Weight(sub, was, k.now)
	}
	all[at].Replace(was, now, wasHash, nowHash, k.now)
	if was != nil && was.gone(k.Forgotten) {
		wasHash = 0
	}
	if now != nil && now.gone(k.Forgotten) {
		nowHash = 0
	}
	k.rankChange[kinds[sub[0]].slot] ^= wasHash ^ nowHash
	if k.Track {
		k.changes = append(k.changes, ElementChange{sub, wasHash, nowHash})
	}
	return all
}

// Uncounted reports whether the key's elements have to be counted before it can be said what the key shows. Look comes first.
func (k *KeyState) Uncounted() bool {
	if !k.Row.HasElements {
		return false
	}
	for i := range k.Row.Summaries {
		s := &k.Row.Summaries[i]
		if s.countedAhead(k.now) && k.Clear.Before(s.Latest) {
			return true
		}
		if s.Floor != k.Clear {
			if _, ok := s.Under(k.Clear); !ok {
				return true
			}
		}
	}
	return len(k.Row.Summaries) == 0
}

// Stale reports whether a field may have expired since the elements were counted: Count may be too great then. Look comes first.
func (k *KeyState) Stale() bool {
	for i := range k.Row.Summaries {
		if k.Row.Summaries[i].Expires == 0 {
			continue
		}
		if s, ok := k.Row.Summaries[i].Under(k.Clear); ok && expiryPassed(s.Expires, k.now) {
			return true
		}
	}
	return false
}

// Recount makes the summaries anew. stored yields the element rows of the key as they are stored; those in the view count in their
// place. REQUIRES: Secret is set.
func (k *KeyState) Recount(stored iter.Seq2[[]byte, *ElementRow]) {
	if outliving := k.count(stored); !outliving.IsZero() { // the new summaries may hide that stamp
		k.Row.Summaries = []Summary{{Kind: SubHashField, Floor: k.Clear, Oldest: outliving, Latest: outliving}}
		k.Look(k.now)
		k.count(stored)
	}
	if k.passed && !k.Row.expiredAt(k.now) { // only the old summaries showed a write after the expiry
		k.Look(k.now)
		k.count(stored)
	}
}

// count makes the summaries for the key's clear. It returns the stamp of an element that has outlived the key's expiry unnoticed, or zero.
func (k *KeyState) count(stored iter.Seq2[[]byte, *ElementRow]) (outliving Stamp) {
	k.Track, k.changes = false, nil // it changes none
	k.unlisted = true
	if k.Row.Dead = nil; k.Window != 0 && k.Row.Packed == nil {
		k.Row.Dead = Dead{}
	}
	k.reindex = k.reindex || k.Clear.Before(k.rankedFloor())
	var all []Summary
	k.eachElement(stored, func(sub []byte, e *ElementRow) {
		if k.outlivedBy(e) {
			outliving = e.Stamp
		}
		k.reindex = k.reindex || sub[0] == SubZSetMember && e.Key != nil
		all = k.putInto(all, sub, nil, e)
	})
	if all == nil {
		all = []Summary{{Kind: SubHashField, Floor: k.Clear}} // none of any type
	}
	k.Row.Summaries = all
	return outliving
}

// eachElement calls add for the stored elements that the view lacks, and then for the elements of the view.
func (k *KeyState) eachElement(stored iter.Seq2[[]byte, *ElementRow], add func(sub []byte, e *ElementRow)) {
	for sub, e := range stored {
		if _, ok := k.FindElement(sub); !ok {
			add(sub, e)
		}
	}
	for i := range k.Elements {
		if e := &k.Elements[i]; !e.Row.IsZero() {
			add(e.Sub, &e.Row)
		}
	}
	if k.Fill != nil {
		k.Fill.each(add)
	}
}

// Count returns how many elements of a kind the key shows.
func (k *KeyState) Count(kind byte) int {
	if len(k.Row.Summaries) == 0 || k.AllElements && (k.Stale() || k.countedAhead()) {
		n := 0
		for i := range k.Elements {
			if e := &k.Elements[i]; e.Sub[0] == kind && e.Row.Alive(k.Clear, k.now) {
				n++
			}
		}
		return n
	}
	s, _ := k.Counted(kind)
	return int(s.Count)
}

// shown is Under for after Uncounted was false. Only the clock may have passed an expiry since, between two commands of one
// transaction: the elements count as they did.
func (s *Summary) shown(clear Stamp) Summary {
	if u, ok := s.Under(clear); ok {
		return u
	}
	return *s
}

// living returns how many elements shown counts. A Summary is 100 bytes: most operations ask this several times.
func (s *Summary) living(clear Stamp) uint64 {
	if s.Floor == clear {
		return s.Count
	}
	return s.shown(clear).Count
}

// elementType returns the type of the living elements, and the greatest stamp of one; TypeNone for none. Of two types, left by writes on
// two sides of a split, the one with the greatest stamp shows.
func (k *KeyState) elementType() (shown Type, latest Stamp) {
	several := false
	for i := range k.Row.Summaries {
		if s := &k.Row.Summaries[i]; s.living(k.Clear) > 0 {
			several = several || shown != TypeNone && shown != TypeOfKind(s.Kind)
			if shown == TypeNone || latest.Before(s.Latest) {
				shown, latest = TypeOfKind(s.Kind), s.Latest
			}
		}
	}
	if len(k.Row.Summaries) > 0 && !(k.AllElements && (several || k.Row.aliveAt(k.Clear))) {
		return shown, latest
	}
	shown, latest = TypeNone, Stamp{}
	for i := range k.Elements {
		if e := &k.Elements[i]; latest.Before(e.Row.Stamp) {
			if s := e.Row.shownStamp(k.Clear, k.now); latest.Before(s) {
				shown, latest = TypeOfKind(e.Sub[0]), s
			}
		}
	}
	return shown, latest
}

// Shows reports whether an element of the key shows at the time of Look.
func (k *KeyState) Shows(e *ElementRow) bool { return e.Alive(k.Clear, k.now) }

// ShownStamp returns the stamp by which a living element takes part in Type; zero for a dead element.
func (k *KeyState) ShownStamp(e *ElementRow) Stamp { return e.shownStamp(k.Clear, k.now) }

// Shown returns what an element of the key shows at the time of Look, and when that expires, in ms since the Unix epoch; 0 for never.
func (k *KeyState) Shown(e *ElementState) (value []byte, expireAt int64, ok bool) {
	if value, ok = e.Row.Shown(e.Sub[0], k.Clear, k.now); ok {
		expireAt = e.Row.ExpireAt(k.Clear, k.now)
	}
	return value, expireAt, ok
}

// ElementsExpireAt returns the earliest time at which an element expires that the operation may have seen or counted, in ms since the Unix
// epoch; 0 for never. It may be earlier than needed, and have passed.
func (k *KeyState) ElementsExpireAt() (first int64) {
	take := func(at int64) {
		if at != 0 && (first == 0 || at < first) {
			first = at
		}
	}
	for i := range k.Elements {
		take(k.Elements[i].Row.ExpireAt(k.Clear, k.now))
	}
	for i := range k.Row.Summaries {
		// One that has passed may be of an element that is gone. It is told only where the operation counted by the summary.
		if s := k.Row.Summaries[i].shown(k.Clear); s.Count > 0 && (k.Scope != ScopeElements && !k.AllElements || !expiryPassed(s.Expires, k.now)) {
			take(s.Expires)
		}
	}
	return first
}

// ExpiredBetween reports whether the key, or an element in the view, has expired from one reading on up to another.
func (k *KeyState) ExpiredBetween(from, to HLC) bool {
	passed := func(at int64) bool { return at != 0 && from.UnixMilli() <= at && at < to.UnixMilli() }
	for i := range k.Elements {
		if r := k.Elements[i].Row.Key; r != nil && passed(r.Expiry.At) {
			return true
		}
	}
	return passed(k.Row.Expiry.At)
}

// ShowsElements reports whether any element is alive.
func (k *KeyState) ShowsElements() bool { return k.Row.storesElements(k.Clear) }

// Bare reports whether a clear of this operation covers all elements that are stored: those that live were written after it.
func (k *KeyState) Bare() bool { return k.bare }

// ForgetElements notes that no elements are stored under the key any more.
func (k *KeyState) ForgetElements() {
	k.Row.HasElements, k.Row.Indexed, k.Row.Packed, k.Row.Summaries, k.Row.Dead, k.Elements, k.dirty = false, false, nil, nil, nil, nil, true
}

// DropDead removes what is dead for good at the watermark g of the elements that the view has written: tombstones are no rows at all then.
func (k *KeyState) DropDead(g HLC) {
	for i := range k.Elements {
		if e := &k.Elements[i]; e.dirty && (e.Row.Tombstone || e.Row.Key != nil) {
			k.collectElement(e, g)
		}
	}
}

// collectElement removes from an element of the view what is dead for good at the watermark g, and reports whether that was anything.
func (k *KeyState) collectElement(e *ElementState, g HLC) bool {
	was := e.Row
	if e.Row = was.collect(MaxOf(k.Database, k.Row.Tombstone), g); e.Row.same(&was) {
		return false
	}
	k.summarize(e.Sub, &was, &e.Row)
	return true
}

// Mixed reports whether more than one type is alive. All elements must be in the view then for Type to tell which one shows.
func (k *KeyState) Mixed() bool {
	n, last := 0, TypeNone
	for i := range k.Row.Summaries { // the kinds of one type are neighbours
		if s := &k.Row.Summaries[i]; s.living(k.Clear) > 0 && (n == 0 || TypeOfKind(s.Kind) != last) {
			n, last = n+1, TypeOfKind(s.Kind)
		}
	}
	return n > 1 || n == 1 && k.Row.aliveAt(k.Clear)
}

// storesElements reports whether the summaries count an element above the clear. Where they do not know they say yes, so the answer is
// a function of the row.
func (r *KeyRow) storesElements(clear Stamp) bool {
	for i := range r.Summaries {
		if r.Summaries[i].living(clear) > 0 {
			return true
		}
	}
	return false
}

// oldestElement returns the other bound; zero when it is not known.
func (r *KeyRow) oldestElement() (oldest Stamp) {
	for i := range r.Summaries {
		if o := r.Summaries[i].Oldest; !o.IsZero() && (oldest.IsZero() || o.Before(oldest)) {
			oldest = o
		}
	}
	return oldest
}

// LatestElement returns a bound for the stamps of the key's elements.
func (r *KeyRow) LatestElement() (latest Stamp) {
	for i := range r.Summaries {
		latest = MaxOf(latest, r.Summaries[i].Latest)
	}
	return latest
}

// Live yields the living elements of a kind in the view, sorted by name: a hash's fields and values, a set's members.
func (k *KeyState) Live(kind byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for i := range k.Elements {
			e := &k.Elements[i]
			if e.Sub[0] != kind {
				continue
			}
			if v, ok := e.Row.Shown(kind, k.Clear, k.now); ok && !yield(e.Sub[1:], v) {
				return
			}
		}
	}
}

// Field returns the sub of a hash's field.
func Field(name []byte) []byte { return sub(SubHashField, name) }

// Member returns the sub of a set's member.
func Member(name []byte) []byte { return sub(SubSetMember, name) }

func sub(kind byte, name []byte) []byte {
	return append(append(make([]byte, 0, 1+len(name)), kind), name...)
}
