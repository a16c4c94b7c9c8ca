package stream

import "github.com/rondokv/rondo/datatype/object"

// PurgeRows is how many rows one Purge removes. It limits for how long the operation holds its partition.
const PurgeRows = 500

// Purge is the operation that removes the first rows of a stream's trimmed entries. It is an ordinary write at the key's primary.
type Purge struct {
	key    [1]object.KeyRef
	reader Reader
	more   bool
}

// NewPurge returns the next step of the purge of a key.
func NewPurge(key object.KeyRef) *Purge {
	p := &Purge{key: [1]object.KeyRef{key}}
	p.reader.Expect(Range{To: MaxID(), Most: PurgeRows})
	return p
}

// Reads returns what the operation has to see.
func (p *Purge) Reads() object.ReadSet {
	return object.ReadSet{Keys: p.key[:], Elements: p.reader.Reads(nil, 0)}
}

// Eval adds the removals to m.
func (p *Purge) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	s := Open(in, v, 0)
	rows, ok := p.reader.Stored(s, Range{To: s.Floor, Most: PurgeRows})
	if p.more = len(rows) == PurgeRows; !ok {
		m.ReadMore()
	}
	for i := range rows {
		s.Drop(m, rows[i].ID)
	}
}

// More reports whether the last Eval may have left trimmed rows.
func (p *Purge) More() bool { return p.more }

// News is what the changes of a key mean to the node that stores them. It is zero for a key of another type.
type News struct {
	// Quiet says that they give a waiting reader nothing to do: they add no entry, release no entry and destroy no group.
	Quiet bool
	// Trimmed says that the stream may have rows for a Purge.
	Trimmed bool
}

// NewsOf returns the news of a key that is about to be stored. It looks only at the elements in the view.
func NewsOf(k *object.KeyState) (n News) {
	if len(k.Elements) == 0 || object.TypeOfKind(k.Elements[len(k.Elements)-1].Sub[0]) != object.TypeStream {
		return n
	}
	changed, loud := false, k.Bare()
	first, floor := MaxID(), ID{}
	for i := range k.Elements {
		e := &k.Elements[i]
		shows := k.Shows(&e.Row)
		changed = changed || e.Dirty()
		switch kind := e.Sub[0]; {
		case kind == object.SubStreamEntry && shows:
			first, loud = Earlier(first, IDOf(e.Sub[1:])), loud || e.Dirty()
		case kind != object.SubStreamState:
		case e.Sub[1] == SubGroup:
			loud = loud || e.Dirty() && !shows
		case e.Sub[1] == SubPending:
			loud = loud || e.Dirty() && shows && PendingOf(e.Sub, e.Row.Value).Released
		case e.Sub[1] == SubWriterRows && len(e.Sub) > len(baseSub()) && shows:
			d := decoder{b: e.Row.Value}
			_, _ = d.tally(), d.id()
			floor = Later(floor, d.id())
		}
	}
	return News{Quiet: changed && !loud, Trimmed: !floor.Before(first)}
}
