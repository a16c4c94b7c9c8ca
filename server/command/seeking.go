package command

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
)

// Seeking is an operation that learns from rows which rows it needs next. Its eval asks a keyRows for them. Where the view lacks any, the
// result is discarded, the rows are loaded, and eval runs again. The read set is what the last run has asked for.
//
// The operation is Open, so a standalone node loads as it goes. In a cluster the coordinator learns the read set from its own rows, and
// the replicas are asked once.
type Seeking struct {
	Defaults
	Tally
	keys []object.KeyRef
	eval func(s *Seeking) resp.Value

	Asked   []object.ElementRef // in loadOrder, if a run of eval has asked for more than manyLoads
	readers []rowReader         // by key, if the type has a reader of its own
	rows    map[namedElement]soughtRow
	round   int // counts the runs of eval

	// Of one run of eval.
	In       *object.Input
	v        *object.View
	Mutation *object.Mutation
	used     []object.ElementRef // the next reads
	lacks    []object.ElementRef // those of used that the view does not have
	ranges   []soughtRange
	Writes   []object.Change
	events   []soughtEvent
	Shown    int // the bytes of the entries in the reply
	inView   runFinder
}

// rowReader keeps a part of the read set of one key.
type rowReader interface {
	Reads(dst []object.ElementRef, key int) []object.ElementRef
}

// soughtRow is what is known of a row by its name.
type soughtRow struct {
	asked   int // the last round that has read it by name
	written int // the last round that has changed it
	write   int // where that change is in writes
}

// soughtRange is a range of which the view has every live row. If it is exact, the view has the deleted rows too.
type soughtRange struct {
	key   int
	span  object.Span
	exact bool
}

type soughtEvent struct {
	key  int
	name string
}

// NewSeeking returns an operation on one key.
func NewSeeking(key []byte, db uint8, eval func(r KeyRows) resp.Value) *Seeking {
	return SeekingKeys([]object.KeyRef{{DB: db, Name: key}}, func(s *Seeking) resp.Value { return eval(KeyRows{Seeking: s}) })
}

// SeekingKeys returns an operation on several keys, no two of them equal.
func SeekingKeys(keys []object.KeyRef, eval func(s *Seeking) resp.Value) *Seeking {
	return &Seeking{keys: keys, eval: eval, rows: make(map[namedElement]soughtRow), round: 1}
}

// Expect puts a row of each key into the first read set.
func (s *Seeking) Expect(sub []byte) *Seeking {
	for key := range s.keys {
		s.rows[namedElement{key, string(sub)}] = soughtRow{asked: s.round}
		s.Asked = append(s.Asked, object.ElementRef{Key: key, Sub: sub})
	}
	return s
}

// AppendReaders appends the rows that the readers of all keys need.
func (s *Seeking) AppendReaders(dst []object.ElementRef) []object.ElementRef {
	for key := range s.readers {
		dst = s.readers[key].Reads(dst, key)
	}
	return dst
}

// Traits has SharesRows, because the commands on a key begin at the same rows.
func (*Seeking) Traits() Traits { return Traits{SharesRows: true} }

// Lookups returns the tally, which is no closer than Defaults.
func (s *Seeking) Lookups() *Tally { return &s.Tally }

// Reads implements Op.
func (s *Seeking) Reads() object.ReadSet {
	return object.ReadSet{Keys: s.keys, Elements: s.Asked, Open: true, Confined: true}
}

// Eval implements Op.
func (s *Seeking) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	s.BeginLookups()
	for i := range v.Keys {
		s.AddLookup(&v.Keys[i])
	}
	s.In, s.v, s.Mutation = in, v, m
	defer func() { s.In, s.v, s.Mutation, s.Writes = nil, nil, nil, nil }()
	var tries object.ProgressGuard
	for {
		s.round++
		s.used = make([]object.ElementRef, 0, len(s.Asked)+4) // the driver may still hold reads
		s.lacks, s.ranges, s.Writes, s.events = s.lacks[:0], s.ranges[:0], s.Writes[:0], s.events[:0]
		s.Shown, s.inView = 0, runFinder{}
		reply := s.eval(s)
		if s.Asked = s.AppendReaders(s.used); len(s.Asked) > ManyLoads {
			slices.SortStableFunc(s.Asked, loadOrder)
		}
		if len(s.lacks) == 0 {
			if !reply.IsError() && m.Fits(s.Shown+len(s.Writes)*ChangeCost) {
				s.commit()
			}
			return reply
		}
		if tries.Stuck(&object.ReadSet{Elements: s.Asked}) {
			return stuckReply()
		}
		if in.Load == nil || len(s.lacks) > ManyLoads || in.Load(&object.ReadSet{Keys: s.keys, Elements: s.lacks}) != nil {
			m.ReadMore()
			return resp.Value{}
		}
	}
}

// ManyLoads is the number of rows from which a new view is cheaper than adding each row to the old view.
const ManyLoads = 64

// loadOrder is the order in which a load mostly appends to the view.
func loadOrder(a, b object.ElementRef) int {
	return cmp.Or(a.Key-b.Key, bytes.Compare(lowestSub(&a), lowestSub(&b)))
}

func lowestSub(e *object.ElementRef) []byte {
	if e.Run != nil {
		return e.Run.From
	}
	return e.Sub
}

func (s *Seeking) commit() {
	for key := range s.keys {
		if k := &s.v.Keys[key]; k.Mixed() && slices.ContainsFunc(s.Writes, func(c object.Change) bool { return c.Key == key }) {
			DropOthers(s.Mutation, key, k)
		}
	}
	s.Mutation.Changes = append(s.Mutation.Changes, s.Writes...)
}

// NotifySought is the notifier of a seeking operation.
func NotifySought(o *Noting, ts []Touch) {
	for i := range ts {
		o.Appear(&ts[i])
	}
	for _, e := range Inner(o.Op).(*Seeking).events {
		o.Add(o.Class, e.name, &ts[e.key])
	}
}

// KeyRows reads and writes the elements of one key of a seeking operation. Reads show the writes before them.
type KeyRows struct {
	*Seeking
	Key int

	earlier int // how many of the lacking rows Lacking ignores
}

// Apart returns the rows for a part of the operation that depends on no earlier read, such as one of many groups. Its Lacking ignores the
// rows that those reads have lacked. Otherwise each run of eval would get only one part further.
func (r KeyRows) Apart() KeyRows {
	r.earlier = len(r.lacks)
	return r
}

// Lacking reports whether the view has lacked rows in this run of eval. What was read since then may be wrong, so eval should return.
func (r KeyRows) Lacking() bool { return len(r.lacks) > r.earlier }

// State returns the key as the view has it, without the writes of the operation.
func (r KeyRows) State() *object.KeyState { return &r.v.Keys[r.Key] }

// Notify adds a keyspace event for the key.
func (r KeyRows) Notify(event string) { r.events = append(r.events, soughtEvent{r.Key, event}) }

// Get returns a live element.
func (r KeyRows) Get(sub []byte) (value []byte, found bool) {
	row := r.rows[namedElement{r.Key, string(sub)}]
	if row.written == r.round {
		c := &r.Writes[row.write]
		return c.Bytes, c.SetElement
	}
	if r.mustAsk(sub, row, false) {
		r.rows[namedElement{r.Key, string(sub)}] = r.ask(sub, row)
	}
	return r.State().Element(sub)
}

// ByName makes get read a row by its name. That saves the search of all ranges, where the row is unlikely to be in any.
func (r KeyRows) ByName(sub []byte) {
	name := namedElement{r.Key, string(sub)}
	if row := r.rows[name]; row.asked != r.round && row.written != r.round {
		r.rows[name] = r.ask(sub, row)
	}
}

// mustAsk reports whether a row is read by its name in this round. A row that the previous round has named stays named, since it may be in
// the view only for that reason. Otherwise two keys could lack their rows in turn, for ever.
func (r KeyRows) mustAsk(sub []byte, row soughtRow, exactly bool) bool {
	return row.asked != r.round && (row.asked == r.round-1 || !r.inRange(sub, exactly))
}

// ask reads a row by its name.
func (r KeyRows) ask(sub []byte, row soughtRow) soughtRow {
	ref := object.ElementRef{Key: r.Key, Sub: sub}
	if r.used = append(r.used, ref); row.asked != r.round-1 {
		r.lacks = append(r.lacks, ref)
	}
	row.asked = r.round
	return row
}

// inRange searches only the latest ranges, because an operation may have one for each of thousands of groups. A row in an earlier range is
// read by its name.
func (r KeyRows) inRange(sub []byte, exactly bool) bool {
	for _, in := range r.ranges[max(len(r.ranges)-ManyLoads, 0):] {
		if in.key != r.Key || !in.span.Has(sub) {
			continue
		}
		if !exactly || in.exact {
			return true
		}
		if _, loaded := r.State().FindElement(sub); loaded {
			return true
		}
	}
	return false
}

// Set writes an element.
func (r KeyRows) Set(sub, value []byte) {
	r.Change(object.Change{Key: r.Key, SetElement: true, Sub: sub, Bytes: value})
}

// Add writes an empty element without reading it. REQUIRES: no other write has used its name, which may therefore depend on the clock.
func (r KeyRows) Add(sub []byte) {
	r.rows[namedElement{r.Key, string(sub)}] = soughtRow{written: r.round, write: len(r.Writes)}
	r.Writes = append(r.Writes, object.Change{Key: r.Key, SetElement: true, Sub: sub})
}

// Drop deletes an element.
func (r KeyRows) Drop(sub []byte) { r.Change(object.Change{Key: r.Key, DropElement: true, Sub: sub}) }

// Change replaces an earlier change of the same row. The stored version is read even if it is deleted, since the key's summary counts it.
func (r KeyRows) Change(c object.Change) {
	name := namedElement{r.Key, string(c.Sub)}
	row := r.rows[name]
	if row.written == r.round {
		r.Writes[row.write] = c
		return
	}
	if r.mustAsk(c.Sub, row, true) {
		row = r.ask(c.Sub, row)
	}
	row.written, row.write = r.round, len(r.Writes)
	r.rows[name], r.Writes = row, append(r.Writes, c)
}

// All returns the live elements of a span.
func (r KeyRows) All(span object.Span) []Element {
	return r.Scan(object.Run{From: span.Lo, To: span.Hi})
}

// Scan returns the live elements of a run, in its order. The name of each is its sub.
func (r KeyRows) Scan(run object.Run) []Element {
	found, ok := r.stored(&run)
	if !ok {
		return nil
	}
	changed := false
	for i := range r.Writes {
		if c := &r.Writes[i]; c.Key == r.Key && run.Holds(c.Sub) {
			found, changed = append(found, Element{Name: c.Sub}), true
		}
	}
	if !changed {
		return found
	}
	slices.SortFunc(found, func(a, b Element) int { return bytes.Compare(a.Name, b.Name) })
	found = slices.CompactFunc(found, func(a, b Element) bool { return bytes.Equal(a.Name, b.Name) })
	live := found[:0]
	for _, e := range found {
		if e.Value, ok = r.Get(e.Name); ok {
			live = append(live, e)
		}
	}
	if run.Last {
		slices.Reverse(live)
	}
	if run.Most > 0 {
		live = live[:min(run.Most, len(live))]
	}
	return live
}

// stored is scan without the operation's own writes. It reads one more element for each that the operation has dropped.
func (r KeyRows) stored(wanted *object.Run) (found []Element, ok bool) {
	if bytes.Compare(wanted.From, wanted.To) >= 0 {
		return nil, true
	}
	run := new(*wanted)
	for i := 0; i < len(r.Writes) && run.Most > 0; i++ {
		if c := &r.Writes[i]; c.DropElement && c.Key == r.Key && run.Holds(c.Sub) {
			run.Most++
		}
	}
	ref := object.ElementRef{Key: r.Key, Run: run}
	r.used = append(r.used, ref)
	k := r.State()
	if r.seesAllOf(run) {
		return r.within(run, &object.Run{From: run.From, To: run.To})
	}
	r.inView.find(k, run, func(have *object.Run) bool {
		found, ok = r.within(run, have)
		return ok
	})
	if ok {
		return found, true
	}
	r.lacks = append(r.lacks, ref)
	return nil, false
}

// Count returns how many elements live in a span, without reading them. It does not see the operation's own writes.
func (r KeyRows) Count(span object.Span) (n int64) {
	k, run := r.State(), &object.Run{From: span.Lo, To: span.Hi, Tally: true}
	ref := object.ElementRef{Key: r.Key, Run: run}
	if r.used = append(r.used, ref); r.seesAllOf(run) {
		for range k.InRun(run) {
			n++
		}
		return n
	}
	counted := r.inView.find(k, run, func(have *object.Run) bool { return sameRun(have, run) })
	if counted == nil {
		r.lacks = append(r.lacks, ref)
		return 0
	}
	n = int64(counted.Live)
	at, _ := k.FindElement(span.Lo)
	for ; at < len(k.Elements) && run.Holds(k.Elements[at].Sub); at++ { // other replicas may have sent newer rows
		switch e := &k.Elements[at]; {
		case !e.Dirty() || e.Lived() == k.Shows(&e.Row):
		case e.Lived():
			n--
		default:
			n++
		}
	}
	return n
}

// seesAllOf reports whether the view has all elements of the key, and the replicas were asked about a run.
func (r KeyRows) seesAllOf(run *object.Run) bool {
	if !r.State().SeesAll() {
		return false
	}
	asked := r.Asked
	if len(asked) > ManyLoads {
		ref := object.ElementRef{Key: r.Key, Run: run}
		from, _ := slices.BinarySearchFunc(asked, ref, loadOrder)
		asked = asked[from:]
		asked = asked[:sort.Search(len(asked), func(i int) bool { return loadOrder(asked[i], ref) > 0 })]
	}
	return slices.ContainsFunc(asked, func(e object.ElementRef) bool { return e.Key == r.Key && sameRun(e.Run, run) })
}

// Cover reads all rows of a range in which few are expected, so that the rows of needed, a part of it, need not be read by name.
// Concurrent operations may shift needed within the range.
func (r KeyRows) Cover(needed, all object.Span) {
	k := r.State()
	if k.SeesAll() {
		return
	}
	ref := object.ElementRef{Key: r.Key, Run: &object.Run{From: all.Lo, To: all.Hi, Compared: true}}
	r.used = append(r.used, ref)
	for i := range k.Runs {
		if have := &k.Runs[i]; !have.OfAll() && bytes.Compare(have.From, needed.Lo) <= 0 && bytes.Compare(have.To, needed.Hi) >= 0 {
			r.ranges = append(r.ranges, soughtRange{r.Key, needed, have.HasDeleted()})
			return
		}
	}
	r.lacks = append(r.lacks, ref)
}

func sameRun(a, b *object.Run) bool {
	return a != nil && a.Most == b.Most && a.Last == b.Last && a.Tally == b.Tally && bytes.Equal(a.From, b.From) && bytes.Equal(a.To, b.To)
}

// within answers a run from a range that the view has; false if that range is too short.
func (r KeyRows) within(run, have *object.Run) (found []Element, ok bool) {
	begins, ends := bytes.Compare(have.From, run.From) <= 0, bytes.Compare(have.To, run.To) >= 0
	if have.OfAll() || run.Last && !ends || !run.Last && !begins {
		return nil, false
	}
	part := object.Run{From: object.MaxKey(run.From, have.From), To: object.MinKey(run.To, have.To), Last: run.Last}
	ok = begins && ends
	for sub, value := range r.State().InRun(&part) {
		if found = append(found, Element{sub, value}); len(found) != run.Most {
			continue
		}
		if ok = true; run.Last {
			part.From = sub
		} else {
			part.To = append(slices.Clip(sub), 0)
		}
		break
	}
	if ok {
		r.ranges = append(r.ranges, soughtRange{r.Key, object.Span{Lo: part.From, Hi: part.To}, have.HasDeleted()})
	}
	return found, ok
}

// WithEntries lets the operation call keyRows.open and keyRows.entries.
func (s *Seeking) WithEntries() *Seeking {
	s.readers = make([]rowReader, len(s.keys))
	for key := range s.readers {
		s.readers[key] = new(stream.Reader)
	}
	s.Asked = s.AppendReaders(s.Asked)
	return s
}

// EntryReader returns the Reader of a key. REQUIRES: withEntries was called.
func (s *Seeking) EntryReader(key int) *stream.Reader { return s.readers[key].(*stream.Reader) }

// Open returns the key as a stream.
func (r KeyRows) Open() *stream.Stream { return stream.Open(r.In, r.v, r.Key) }

// Entries runs read, which returns false if the view lacks something for the key's Reader.
func (r KeyRows) Entries(read func(*stream.Reader) bool) {
	reader := r.EntryReader(r.Key)
	before := *reader
	if read(reader) {
		return
	}
	runs := func(of *stream.Reader) []object.ElementRef { // a Reader only appends runs
		return slices.DeleteFunc(of.Reads(nil, r.Key), func(e object.ElementRef) bool { return e.Run == nil })
	}
	r.lacks = append(r.lacks, runs(reader)[len(runs(&before)):]...)
}
