package register

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// Acceptor is one owner's register. Its methods return what has to be stored before any reply is sent.
type Acceptor struct {
	first    object.Slot // of the partition
	promised wire.Ballot
	version  wire.RegisterVersion
	linear   bool
	entries  []*wire.Entry
	states   []entryState // of entries
	spare    []entryState // for the next version

	// In memory only. After a restart all entries are open again, and the floor is the time of the start.
	open  openSet
	floor object.HLC // see Missed
	since object.HLC // see KnownTo
	moved object.HLC // see MovedAt

	fenced bool // see Fenced
}

// entryState is what an owner knows about an entry of its version.
type entryState struct {
	inline  uint16 // its size in the head; 0: it has a row of its own
	applied bool   // this node has stored its rows
	stays   bool   // within replace: the next version has it too
}

// Change is what an acceptor has to store.
type Change struct {
	Writes []object.Write
	Sync   bool // whatever the policy says
	Adds   bool // the version has a new entry
}

// NewAcceptor returns the empty register of the partition that begins at a slot.
func NewAcceptor(first object.Slot) *Acceptor { return &Acceptor{first: first} }

// Promised returns the ballot below which the acceptor refuses.
func (a *Acceptor) Promised() wire.Ballot { return a.promised }

// Version returns the version that the acceptor holds.
func (a *Acceptor) Version() wire.RegisterVersion { return a.version }

// Entries returns the entries of that version. The slice never changes.
func (a *Acceptor) Entries() []*wire.Entry { return a.entries }

// Linear reports whether the register has ever held a LINEAR entry.
func (a *Acceptor) Linear() bool { return a.linear }

// Fenced reports whether the version came with wire.Accept.Fenced. A restart ends the fence.
func (a *Acceptor) Fenced() bool { return a.fenced }

// Promise returns the body of the reply to a Prepare.
func (a *Acceptor) Promise() *wire.Promise {
	return &wire.Promise{Promised: a.promised, Version: a.version, Linear: a.linear, Entries: a.entries}
}

// Prepare promises to refuse the ballots below b, unless a higher ballot has the promise.
func (a *Acceptor) Prepare(b wire.Ballot) Change {
	if invariants.Enabled {
		defer a.assertSince(a.promised, a.version)
	}
	if b.Compare(a.promised) <= 0 {
		return Change{}
	}
	a.promised = b
	return Change{Writes: []object.Write{a.head()}, Sync: true}
}

// Accept takes a version, unless its ballot is too low or a later version is there. It returns the body of the reply.
func (a *Acceptor) Accept(m *wire.Accept) (*wire.Accepted, Change) {
	reply, c := a.AcceptIn(new(Buffer), m)
	return &reply, c
}

// AcceptIn is Accept with the change in a buffer. The slice Writes is valid until the buffer's next use, and its keys and rows until Reset.
func (a *Acceptor) AcceptIn(b *Buffer, m *wire.Accept) (wire.Accepted, Change) {
	if invariants.Enabled {
		defer a.assertSince(a.promised, a.version)
	}
	var c Change
	order := m.Version.Ballot.Compare(a.promised)
	if order >= 0 && m.Version.Compare(a.version) > 0 {
		entries, old := m.Entries, finder{entries: a.entries}
		if len(m.Kept) > 0 {
			entries = make([]*wire.Entry, 0, len(m.Kept)+len(m.Entries))
			for _, name := range m.Kept {
				i := old.find(name)
				if i < 0 {
					return wire.Accepted{Status: wire.StatusUnable, Promised: a.promised}, c
				}
				entries = append(entries, a.entries[i])
			}
			entries = append(entries, m.Entries...)
		}
		a.promised = m.Version.Ballot
		c = a.replace(b, m.Version, entries, m.HLC)
		a.fenced = m.Fenced
		c.Sync = c.Sync || m.Sync || order > 0
	}
	return wire.Accepted{Promised: a.promised, Number: a.version.Number}, c
}

// Copy takes the promise and the version of an old owner, where they are higher. A new owner does that before it copies the owner's rows.
func (a *Acceptor) Copy(m *wire.Promise) Change {
	if invariants.Enabled {
		defer a.assertSince(a.promised, a.version)
	}
	a.promised = slices.MaxFunc([]wire.Ballot{a.promised, m.Promised, m.Version.Ballot}, wire.Ballot.Compare)
	a.linear = a.linear || m.Linear
	if m.Version.Compare(a.version) > 0 {
		c := a.replace(new(Buffer), m.Version, m.Entries, m.HLC)
		c.Sync = true
		return c
	}
	return a.Touch()
}

// Touch returns a change that stores nothing new, and syncs all that was stored before.
func (a *Acceptor) Touch() Change { return Change{Writes: []object.Write{a.head()}, Sync: true} }

// Erase returns the change that deletes the register, for a node that is no owner any more.
func (a *Acceptor) Erase() Change {
	ws := []object.Write{{Key: headKey(a.first)}}
	for i, e := range a.entries {
		if a.states[i].inline == 0 {
			ws = append(ws, object.Write{Key: entryKey(a.first, e.Stamp)})
		}
	}
	return Change{Writes: ws}
}

// replace makes the acceptor hold another version, which came in a message that was sent at the given time.
func (a *Acceptor) replace(b *Buffer, v wire.RegisterVersion, entries []*wire.Entry, sent object.HLC) (c Change) {
	entries = distinct(entries)
	old, states, room := finder{entries: a.entries}, a.spare[:0], maxInlineBytes
	for _, e := range entries {
		var s entryState
		if i := old.find(e.Stamp); i >= 0 {
			s = a.states[i]
			a.states[i].stays = true
		} else {
			s = a.add(&c, e, room)
		}
		states, room = append(states, s), room-int(s.inline)
	}
	for i, e := range a.entries {
		s := a.states[i]
		if !s.stays && !s.applied {
			a.open.remove(e.Stamp)
			a.floor = max(a.floor, sent)
		}
		if !s.stays && s.inline == 0 {
			c.Writes = append(c.Writes, object.Write{Key: entryKey(a.first, e.Stamp)})
		}
	}
	if v.Ballot != a.version.Ballot {
		a.since = sent
	} else if v.Number > a.version.Number+1 { // the versions in between may have had other entries
		a.floor = max(a.floor, sent)
	}
	if former := a.version.Ballot.Node; former != 0 && former != v.Ballot.Node {
		a.moved = sent
	}
	a.version, a.entries, a.states, a.spare = v, entries, states, a.states
	if c.Writes == nil {
		c.Writes = b.head[:0]
	}
	c.Writes = append(c.Writes, a.headIn(b))
	return c
}

// add opens an entry that is new here, although an earlier version may have had it. The head has room for so many bytes.
func (a *Acceptor) add(c *Change, e *wire.Entry, room int) entryState {
	a.linear = a.linear || e.Linear
	a.open.add(e)
	c.Adds, c.Sync = true, c.Sync || e.Synced()
	if size := e.Size(); size <= room {
		return entryState{inline: uint16(size)}
	}
	c.Writes = append(c.Writes, entryRow(a.first, e))
	return entryState{}
}

// Applied records that this node has stored the rows of an entry. Its keys are free then.
func (a *Acceptor) Applied(name object.Stamp) {
	if invariants.Enabled {
		defer a.assertSince(a.promised, a.version)
	}
	if i := indexOf(a.entries, name); i >= 0 && !a.states[i].applied {
		a.states[i].applied = true
		a.open.remove(name)
	}
}

// Open returns the earliest entry whose rows this node has not stored, and that is not prepared; nil if there is none.
func (a *Acceptor) Open() *wire.Entry {
	if i := slices.IndexFunc(a.open.entries, func(e *wire.Entry) bool { return !e.Prepared() }); i >= 0 {
		return a.open.entries[i]
	}
	return nil
}

// AllApplied reports whether this node has stored the rows of all entries.
func (a *Acceptor) AllApplied() bool { return len(a.open.entries) == 0 }

// OpenStamps names all entries whose rows this node has not stored, including prepared entries.
func (a *Acceptor) OpenStamps() (names []object.Stamp) {
	for _, e := range a.open.entries {
		names = append(names, e.Stamp)
	}
	return names
}

// Locks returns the open entries that have a key. The caller must neither change the slice, nor keep it while the acceptor changes.
func (a *Acceptor) Locks(k object.KeyRef) []*wire.Entry { return a.open.with(k) }

// KnownTo reports whether the sender of a request knew the committed entries of this version when it made the request. That holds for the leader
// of the version, but only after the first Accept of its ballot: an earlier request may precede the adoption of another leader's entries.
// Missed covers the requests from before a restart.
func (a *Acceptor) KnownTo(from object.NodeID, h *wire.Header) bool {
	return a.version.Ballot.Node == from && a.version.Ballot.Inc == h.Asker && h.HLC > a.since
}

// MovedAt returns a reading of the leader's clock from after it took over from another node, or 0. That node may have committed and dropped
// entries that this acceptor has never seen.
func (a *Acceptor) MovedAt() object.HLC { return a.moved }

// MissUpTo makes Missed true for the requests up to a time. It is for an acceptor that does not know its own past.
func (a *Acceptor) MissUpTo(sent object.HLC) { a.floor = max(a.floor, sent) }

// Missed reports whether this node may have dropped an open entry since a request was sent. Its rows must not count for that request then:
//
//	a, b accept T, and its client is answered
//	c    answers a read with its old row, and then stores the rows of T
//	a    drops T, since a and c have the rows
//	b    drops T without having its rows, and answers the same read with its old row
//
// The read's clock has reached c, from there a, and from there b.
func (a *Acceptor) Missed(sent object.HLC) bool { return sent <= a.floor }

// Floor returns the latest time for which Missed is true.
func (a *Acceptor) Floor() object.HLC { return a.floor }

// LocksAny reports whether Locks finds an entry for any key.
func (a *Acceptor) LocksAny() bool { return len(a.open.entries) > 0 }
