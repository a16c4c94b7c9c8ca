package register

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Acceptor is one owner's register. Its methods return what has to be stored before any reply is sent.
type Acceptor struct {
	first    object.Slot // of the partition
	promised wire.Ballot
	version  wire.RegisterVersion
	linear   bool
	entries  []*wire.Entry

	// In memory only. After a restart all entries are open again, and the floor is the time of the start.
	applied map[object.Stamp]bool // the entries whose rows this node has stored; the other entries are open
	locks   map[lockName]lock     // the keys of the open entries
	floor   object.HLC            // see Missed
	since   object.HLC            // see KnownTo
}

type lockName struct {
	db   uint8
	name string
}

// lock has the open entries of a key. There are several only after a restart, or when rows were late.
type lock []*wire.Entry

// Change is what an acceptor has to store.
type Change struct {
	Writes []object.Write
	Sync   bool // whatever the policy says
}

// NewAcceptor returns the empty register of the partition that begins at a slot.
func NewAcceptor(first object.Slot) *Acceptor {
	return &Acceptor{first: first, applied: map[object.Stamp]bool{}, locks: map[lockName]lock{}}
}

// Promised returns the ballot below which the acceptor refuses.
func (a *Acceptor) Promised() wire.Ballot { return a.promised }

// Version returns the version that the acceptor holds.
func (a *Acceptor) Version() wire.RegisterVersion { return a.version }

// Entries returns the entries of that version. The slice never changes.
func (a *Acceptor) Entries() []*wire.Entry { return a.entries }

// Linear reports whether the register has ever held a LINEAR entry.
func (a *Acceptor) Linear() bool { return a.linear }

// Promise returns the body of the reply to a Prepare.
func (a *Acceptor) Promise() *wire.Promise {
	return &wire.Promise{Promised: a.promised, Version: a.version, Linear: a.linear, Entries: a.entries}
}

// Prepare promises to refuse the ballots below b, unless a higher ballot has the promise.
func (a *Acceptor) Prepare(b wire.Ballot) Change {
	if b.Compare(a.promised) <= 0 {
		return Change{}
	}
	a.promised = b
	return Change{Writes: []object.Write{a.head()}, Sync: true}
}

// Accept takes a version, unless its ballot is too low or a later version is there. It returns the body of the reply.
func (a *Acceptor) Accept(m *wire.Accept) (*wire.Accepted, Change) {
	var c Change
	order := m.Version.Ballot.Compare(a.promised)
	if order >= 0 && m.Version.Compare(a.version) > 0 {
		entries := slices.Clone(m.Entries)
		for _, name := range m.Kept {
			e := a.find(name)
			if e == nil {
				return &wire.Accepted{Status: wire.StatusUnable, Promised: a.promised}, c
			}
			entries = append(entries, e)
		}
		a.promised = m.Version.Ballot
		c.Sync = m.Sync || order > 0 || a.lacksSynced(m.Entries)
		c.Writes = a.replace(m.Version, entries, m.HLC)
	}
	return &wire.Accepted{Promised: a.promised, Number: a.version.Number}, c
}

// lacksSynced reports whether one of the entries must be synced, and is new here. The owner may have missed the version that added it.
func (a *Acceptor) lacksSynced(entries []*wire.Entry) bool {
	return slices.ContainsFunc(entries, func(e *wire.Entry) bool { return e.Synced() && a.find(e.Stamp) == nil })
}

// Copy takes the promise and the version of an old owner, where they are higher. A new owner does that before it copies the owner's rows.
func (a *Acceptor) Copy(m *wire.Promise) Change {
	if m.Promised.Compare(a.promised) > 0 {
		a.promised = m.Promised
	}
	a.linear = a.linear || m.Linear
	if m.Version.Compare(a.version) > 0 {
		return Change{Writes: a.replace(m.Version, m.Entries, m.HLC), Sync: true}
	}
	return a.Touch()
}

// Touch returns a change that stores nothing new, and syncs all that was stored before.
func (a *Acceptor) Touch() Change { return Change{Writes: []object.Write{a.head()}, Sync: true} }

// Erase returns the change that deletes the register, for a node that is no owner any more.
func (a *Acceptor) Erase() Change {
	ws := []object.Write{{Key: headKey(a.first)}}
	for _, e := range a.entries {
		ws = append(ws, object.Write{Key: entryKey(a.first, e.Stamp)})
	}
	return Change{Writes: ws}
}

func (a *Acceptor) find(name object.Stamp) *wire.Entry {
	if i := slices.IndexFunc(a.entries, func(e *wire.Entry) bool { return e.Stamp == name }); i >= 0 {
		return a.entries[i]
	}
	return nil
}

// replace makes the acceptor hold another version, which came in a message that was sent at the given time.
func (a *Acceptor) replace(v wire.RegisterVersion, entries []*wire.Entry, sent object.HLC) (ws []object.Write) {
	old := make(map[object.Stamp]bool, len(a.entries))
	for _, e := range a.entries {
		old[e.Stamp] = true
	}
	for _, e := range entries {
		if old[e.Stamp] {
			delete(old, e.Stamp)
			continue
		}
		a.linear = a.linear || e.Linear
		a.lock(e)
		ws = append(ws, entryRow(a.first, e))
	}
	for _, e := range a.entries {
		if !old[e.Stamp] {
			continue
		}
		if !a.applied[e.Stamp] {
			a.unlock(e)
			a.floor = max(a.floor, sent)
		}
		delete(a.applied, e.Stamp)
		ws = append(ws, object.Write{Key: entryKey(a.first, e.Stamp)})
	}
	if v.Ballot != a.version.Ballot {
		a.since = sent
	}
	a.version, a.entries = v, entries
	return append(ws, a.head())
}

func (a *Acceptor) lock(e *wire.Entry) {
	for _, k := range e.Keys {
		name := lockName{k.DB, string(k.Name)}
		a.locks[name] = append(a.locks[name], e)
	}
}

func (a *Acceptor) unlock(e *wire.Entry) {
	for _, k := range e.Keys {
		name := lockName{k.DB, string(k.Name)}
		if a.locks[name] = slices.DeleteFunc(a.locks[name], func(o *wire.Entry) bool { return o.Stamp == e.Stamp }); len(a.locks[name]) == 0 {
			delete(a.locks, name)
		}
	}
}

// Applied records that this node has stored the rows of an entry. Its keys are free then.
func (a *Acceptor) Applied(name object.Stamp) {
	if e := a.find(name); e != nil && !a.applied[name] {
		a.applied[name] = true
		a.unlock(e)
	}
}

// Open returns an entry whose rows this node has not stored, and that is not prepared; nil if there is none.
func (a *Acceptor) Open() *wire.Entry {
	if i := slices.IndexFunc(a.entries, func(e *wire.Entry) bool { return !a.applied[e.Stamp] && !e.Prepared() }); i >= 0 {
		return a.entries[i]
	}
	return nil
}

// OpenStamps names all entries whose rows this node has not stored, including prepared entries.
func (a *Acceptor) OpenStamps() (names []object.Stamp) {
	for _, e := range a.entries {
		if !a.applied[e.Stamp] {
			names = append(names, e.Stamp)
		}
	}
	return names
}

// Locks returns the open entries that have a key. The caller must not change the slice.
func (a *Acceptor) Locks(k object.KeyRef) []*wire.Entry {
	return a.locks[lockName{k.DB, string(k.Name)}]
}

// KnownTo reports whether the sender of a request knew the committed entries of this version when it made the request. That holds for the leader
// of the version, but only after the first Accept of its ballot: an earlier request may precede the adoption of another leader's entries.
// Missed covers the requests from before a restart.
func (a *Acceptor) KnownTo(from object.NodeID, h *wire.Header) bool {
	return a.version.Ballot.Node == from && a.version.Ballot.Inc == h.Asker && h.HLC > a.since
}

// Missed reports whether this node may have dropped an open entry since a request was sent. Its rows must not count for that request then:
//
//	a, b accept T, and its client is answered
//	c    answers a read with its old row, and then stores the rows of T
//	a    drops T, since a and c have the rows
//	b    drops T without having its rows, and answers the same read with its old row
//
// The read's clock has reached c, from there a, and from there b.
func (a *Acceptor) Missed(sent object.HLC) bool { return sent <= a.floor }
