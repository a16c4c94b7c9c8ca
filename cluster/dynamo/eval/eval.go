package eval

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Run runs the operation on the view of its request. Of one that writes it returns the stamp, which has a node only if
// anything changed.
func Run(r *request.Call, en *local.Env, reads *object.ReadSet) (object.Stamp, error) {
	prepare(r, en, reads)
	// The step runs even so, since it learns which pages the operation touches.
	r.Exec.Void = !en.Single && !reads.Blind && raiseForPages(r, en)
	r.Exec.In.Bypass = false
	if !en.Alone && en.Disowned != 0 && r.Write {
		disown(r, en)
	}
	if !r.Write {
		r.Exec.Step(r.Op, object.Stamp{HLC: en.Host.Now()}, en.Host.Random())
		if err := r.WantsMore(); err != nil {
			return object.Stamp{}, err
		}
		if err := checkPages(r, en, reads); err != nil {
			return object.Stamp{}, err
		}
		if err := checkMissing(r, en); err != nil {
			return object.Stamp{}, err
		}
		return object.Stamp{}, CheckKeyLevels(en.Opts, r, reads, false)
	}
	hlc, ok := en.Host.Tick(r.Exec.Latest(), max(reads.Ticks, 1))
	if !ok {
		return object.Stamp{}, request.ErrClockCeiling
	}
	stamp := object.Stamp{HLC: hlc, Node: en.Opts.ID, Inc: en.Opts.Inc}
	r.Exec.In.Alone, r.Exec.In.First = en.Alone, en.Place.First && !r.Exec.In.Bypass
	r.Exec.In.MayDiverge = !en.Single && !en.Place.NeedsPermission(r) && !allAlive(en)
	r.Exec.In.NewFirst = en.Place.NewFirst()
	r.Exec.In.Ordered = r.InRegister() && !r.Exec.In.Bypass
	r.Exec.In.Contested = en.Contested(r, hlc)
	r.Exec.In.FollowsSpan = en.FollowsSpan(hlc)
	changed := r.Exec.Step(r.Op, stamp, en.Host.Random())
	if err := r.WantsMore(); err != nil {
		return object.Stamp{}, err
	}
	if err := CheckKeyLevels(en.Opts, r, reads, changed); err != nil {
		return object.Stamp{}, err
	}
	if changed {
		keys := reads.Keys
		if reads.Open {
			keys = r.Op.Reads().Keys // it has found more
		}
		r.Exec.Limit(keys, en.Opts.Lifetime, stamp)
	}
	if !changed && reads.Flush == nil &&
		(en.Single && !r.Repeats() || !r.NeedsEntry()) {
		return object.Stamp{}, nil
	}
	if err := (local.Reserve{Env: en}).Admit(r, !r.Exec.AddsData()); err != nil {
		return object.Stamp{}, err
	}
	if changed || reads.Flush != nil {
		if err := makeRecord(r, en, reads.Flushed(), stamp); err != nil {
			return object.Stamp{}, err
		}
	}
	return stamp, r.AdmitWrite(reads, !en.Single || en.Opts.Outbox.Archives()) // a record for the archive is like a message
}

// makeRecord sets the record of an evaluated write that has events for the feed. An error refuses the write.
func makeRecord(r *request.Call, en *local.Env, flush object.DBSet, stamp object.Stamp) error {
	events, err := Events(r, en.Opts)
	if events == nil || err != nil {
		return err
	}
	if first := en.Place.FirstSlot; r.Joint {
		events.AddFlush(flush, 0, object.SlotCount-1)
	} else {
		events.AddFlush(flush, first, first+object.Slot(en.Place.Ring.SlotsPerPartition()-1))
	}
	if len(events.Payload) == 0 {
		return nil
	}
	r.Exec.Record = &wire.Record{Stamp: stamp, Owner: en.Opts.ID, Events: events.Payload}
	en.OrderRecord(r)
	return en.Opts.Outbox.Admit(r.Exec.Record)
}

// eventCopies is how often a node holds the events of a write: encoded, as a row, in the log's batch, in an entry, and in two frames.
const eventCopies = 6

// Events returns the feed's events of an evaluated write; nil while the feed is off.
func Events(r *request.Call, o *local.Options) (*outbox.Events, error) {
	filter := o.Outbox.Filter()
	if filter == nil {
		return nil, nil
	}
	events := &outbox.Events{Filter: filter}
	if source := r.Op.Needs().Events; source != nil {
		source.AddEvents(events)
	}
	r.Exec.Budget.Take(eventCopies * len(events.Payload))
	return events, cmp.Or(events.Err(), r.Exec.Budget.Err())
}

// ApplyOptions gives the node's options and the request's level to the next evaluation of the request.
func ApplyOptions(r *request.Call, o *local.Options) {
	x := &r.Exec
	x.In.Frequency, x.In.Secret = o.Frequency, &o.Secret
	x.In.NoPages = false
	level := r.WriteLevel
	x.In.AtQuorum = !level.Sloppy && (level.Level == quorum.Quorum || level.Level == quorum.Linear)
	x.MayFill, x.In.LastValues = fillAllowed, nil
	if f := o.Outbox.Filter(); f != nil && f.ValueBytes > 0 {
		x.In.LastValues = f
	}
	r.LimitMemory(o.HasRoom)
}

// prepare is ApplyOptions without the row forms that the request's level rules out.
func prepare(r *request.Call, en *local.Env, reads *object.ReadSet) {
	ApplyOptions(r, en.Opts)
	r.Exec.In.NoPages, r.Exec.MayFill = !mayPage(r, en), mayFill(r, en, reads)
}

// mayFill returns object.Mutation.MayFill for a write. A fill is never kept as hints.
func mayFill(r *request.Call, en *local.Env, reads *object.ReadSet) func() bool {
	if !en.Alone && (reads.Blind || r.WriteLevel.Sloppy || r.WriteLevel.Level == quorum.Any) {
		return nil
	}
	return fillAllowed
}

func fillAllowed() bool { return true }

// disown keeps a write from taking a number that an entry has taken whose rows this node may lack. The write continues no total and no actor
// from before. A weak write does not gather such rows, so it is a stream's second writer until every replica has them.
func disown(r *request.Call, en *local.Env) {
	for i := range r.Exec.View.Keys {
		object.Disown(&r.Exec.View.Keys[i], en.Disowned)
	}
	r.Exec.In.Bypass = !en.Place.NeedsPermission(r) && en.Disowned >= en.Purged()
}

// CheckKeyLevels refuses an evaluated request if one of its keys does not allow its level. Only the evaluation shows which keys a script
// touches, and which keys an operation changes.
//
// A cache's key cannot be linearizable: a replica that was down for long can bring it back after its deletion.
func CheckKeyLevels(o *local.Options, r *request.Call, reads *object.ReadSet, changed bool) error {
	linear := r.Linear()
	if !linear && (!changed || r.Aside) {
		return nil
	}
	keys := reads.Keys
	if reads.Open {
		keys = r.Op.Reads().Keys
	}
	for i, key := range keys {
		if linear && o.Lifetime(key.Name) != 0 || !linear && o.LinearOnly(key.Name) && r.Exec.Wrote(i) {
			return &request.KeyLevelError{Key: string(key.Name), Cache: linear}
		}
	}
	return nil
}

// A collection can have more elements than a node should load with the partition locked. An operation that can do without them says so
// (object.ElementRef.Long). It is evaluated on their number, replicas compare the digest of all, and the driver reads the elements from a
// snapshot, which is taken together with the view:
//
//	the replicas agree, or differ in a few recent changes ── Eval describes the reply ── the driver reads Request.Snapshot
//	they differ in many ── all elements are loaded and merged ── Eval makes the reply
//
// The driver also does the walk that a scan or a random pick may need first: see rows.Unwalked. It completes a peer's operation too: see LongOp.

// Load loads the view of an operation, without the elements of long collections where the driver can read them.
func Load(r *request.Call, en *local.Env, reads *object.ReadSet, from local.Source) error {
	r.LimitMemory(en.Opts.HasRoom)
	r.Steps.MayLong = r.ReadsLong && (!r.Write || en.Single)
	// The driver of a local request can begin it again only while it waits for the first step.
	r.Steps.MayWalk = r.ReadsLong && (r.From.Node != 0 || en.Out.Current.Req == r)
	if reads.Heads && r.Op.Needs().RemovesKey {
		r.Steps.Clears.HLC = en.Host.Now()
	}
	err := en.LoadView(&r.Exec, &r.Steps, r.Slot, reads, from)
	r.Steps.MayLong, r.Steps.MayWalk, r.Steps.Clears.HLC = false, false, 0
	if err == nil && r.Steps.Long || request.Unwalked(err) != nil {
		r.CloseSnapshot()
		r.Snapshot = en.Opts.Snapshot(r.Request)
		for i := range reads.Keys {
			if k := &r.Exec.View.Keys[i]; k.Long && err == nil {
				r.Snapshot, err = en.Store.Key(k, r.Slot, reads.Keys[i]).SkipGaps(r.Snapshot)
			}
		}
	}
	return err
}

// A script finds out as it runs which keys and elements it has to see (object.ReadSet.Open). On a node that is alone they are loaded into
// its view on the way, and it runs once. On a ring of several it first runs on this node's own rows, and nothing of that counts. Then all that
// it has touched is gathered as for any other operation, and it runs again. Where that takes it to other keys, both happen once more.
// A transaction that writes needs less: see txn/summaries.go.

// ErrLate says that a row was loaded which is stamped above the operation, or has expired since it began. It runs again with a later stamp.
var ErrLate = errors.New("dynamo: a loaded row is later than the operation")

// ExploreTries is how often an operation is run to find out what it reads, before it is gathered.
const ExploreTries = 8

// Explore runs an open operation on this node's own rows, to learn what it reads.
func Explore(r *request.Call, en *local.Env, reads *object.ReadSet) {
	x := &r.Exec
	prepare(r, en, reads)
	x.In.Ordered = r.InRegister() // a large removal reads other elements then
	for range ExploreTries {
		r.Steps.ReadOnly = true
		err := en.LoadView(x, &r.Steps, r.Slot, reads, local.FromData)
		if err == nil {
			if hlc, ok := en.Host.Tick(x.Latest(), max(reads.Ticks, 1)); ok {
				x.In.Load = explorer(r, en)
				x.Step(r.Op, object.Stamp{HLC: hlc, Node: en.Opts.ID, Inc: en.Opts.Inc}, en.Host.Random())
				x.In.Load = nil
			}
		}
		r.Steps.ReadOnly = false
		*reads = r.Reads()
		if err != nil || x.Budget.Err() != nil || !x.Mutation.WantsMore() {
			return // an error comes again when the rows are gathered
		}
	}
}

// explorer is Loader, but stops at a new key in the storage tier if the request may leave for two-phase commit.
func explorer(r *request.Call, en *local.Env) func(*object.ReadSet) error {
	load := Loader(r, en)
	if !LeavesAtColdKey(r, en) {
		return load
	}
	return func(more *object.ReadSet) error {
		if cold := AddsColdKey(r, en.Opts, more); cold {
			return object.ErrColdKey
		}
		return load(more)
	}
}

// LeavesAtColdKey reports whether the node has a tier, and two-phase commit needs no more replicas than a request does. That path fetches
// keys together and at all replicas at once. After a rehearsal, the other replicas would have to fetch all keys within one deadline.
func LeavesAtColdKey(r *request.Call, en *local.Env) bool {
	level := r.ReadLevel
	if r.Write {
		level = r.WriteLevel
	}
	return en.Opts.IsCold != nil && !en.Single && request.IsStrictMajority(level, en.Place.Most())
}

// AddsColdKey reports whether a load would add a key in the storage tier to the view.
func AddsColdKey(r *request.Call, o *local.Options, more *object.ReadSet) bool {
	return slices.ContainsFunc(more.Keys[len(r.Exec.View.Keys):], func(ref object.KeyRef) bool {
		return o.IsCold(object.AppendRowKey(nil, o.Secret, r.Slot, ref, nil))
	})
}

// Loader returns what adds rows of this partition to the view of a request.
func Loader(r *request.Call, en *local.Env) func(*object.ReadSet) error {
	return func(more *object.ReadSet) error {
		return GrowView(r, more, func(int) (*local.Env, object.Slot) { return en, r.Slot })
	}
}

// GrowView adds keys and elements to a view. where says which partition and slot a key is of.
func GrowView(r *request.Call, more *object.ReadSet, where func(key int) (*local.Env, object.Slot)) error {
	x, s := &r.Exec, &r.Steps
	if len(more.Keys) > cap(x.View.Keys) { // states are large, and append would copy them more often
		x.View.Keys = slices.Grow(x.View.Keys, len(more.Keys))
	}
	for i := len(x.View.Keys); i < len(more.Keys); i++ {
		en, slot := where(i)
		x.View.Keys = append(x.View.Keys, object.KeyState{Scope: object.ScopeType})
		if _, err := en.Store.Key(&x.View.Keys[i], slot, more.Keys[i]).LoadRow(s, nil, false); err != nil {
			return err
		}
		if err := settleGrown(r, i, more, where); err != nil {
			return err
		}
	}
	for i, e := range more.Elements {
		en, slot := where(e.Key)
		one := object.ReadSet{Keys: more.Keys, Elements: more.Elements[i : i+1]}
		if err := en.Store.LoadElements(x.View.Keys, s, slot, &one); err != nil {
			return fmt.Errorf("read key: %w", err)
		}
		if err := settleGrown(r, e.Key, more, where); err != nil {
			return err
		}
	}
	return nil
}

// settleGrown makes a key ready to be seen after something of it was loaded.
func settleGrown(r *request.Call, key int, more *object.ReadSet, where func(key int) (*local.Env, object.Slot)) error {
	en, slot := where(key)
	k := &r.Exec.View.Keys[key]
	counts := k.Row.Summaries
	if err := en.Store.Key(k, slot, more.Keys[key]).Ready(); err != nil {
		return err
	}
	now, loadedUnder := r.Exec.In.Stamp.HLC, k.Clear
	k.Look(now)
	// Elements are loaded and counted as of the node's clock, which goes on while a script runs. A key or a field that has expired since the
	// operation's stamp was taken for dead, though the operation sees it alive.
	keyExpired := k.Row.HasElements && k.Clear.Before(loadedUnder)
	fieldsExpired := en.Host.Now() > now.EndOfMilli() && !slices.Equal(counts, k.Row.Summaries) &&
		slices.ContainsFunc(counts, func(s object.Summary) bool { return s.Expires != 0 })
	if keyExpired || fieldsExpired || r.Write && k.Latest().HLC >= now {
		return ErrLate
	}
	return nil
}

// A replica cannot tell a page that it has missed from a page of zeros. So a paged string is read and written at a strict majority, and the
// replicas compare all its pages. Otherwise a page could spread without the pages that its writer saw:
//
//	a    converts a string, and stops before it has sent the pages
//	a    changes one page at QUORUM, and sends that page with the clear of the conversion
//	b c  are a quorum, have lost the plain value, and show zeros around the page
//
// Without a live majority, a read keeps its level if it cannot show such zeros: see checkPages.
//
// See "Replicas" in docs/design/rows.md.

// mayPage reports whether a request may store a string as pages. A write below a majority converts no string, so its key stays usable at that level.
func mayPage(r *request.Call, en *local.Env) bool {
	return en.Single || request.IsStrictMajority(r.WriteLevel, en.Place.Most())
}

// raiseForPages raises the levels and widens the read set of a request whose view has a paged string. It reports whether it has changed
// either: the request then has to begin again.
func raiseForPages(r *request.Call, en *local.Env) (raised bool) {
	for i := range r.Exec.View.Keys {
		k := &r.Exec.View.Keys[i]
		if !object.Paged(k) {
			continue
		}
		if r.Write || !en.Place.Leads() || majorityAlive(en) {
			raised = r.RaiseLevels(en.Place.Most()) || raised
		}
		if k.Scope != object.ScopeCount {
			raised, r.Pages = true, append(r.Pages, object.ElementRef{Key: i, Count: true})
		}
	}
	return raised
}

// allAlive reports whether every replica is thought to be reachable.
func allAlive(en *local.Env) bool {
	for i, id := range en.Place.IDs {
		if i != en.Place.Self && !en.Alive(id) {
			return false
		}
	}
	return true
}

// majorityAlive reports whether enough replicas are thought to be reachable for a read at QUORUM.
func majorityAlive(en *local.Env) bool {
	var t quorum.Tally
	if err := t.Start(quorum.Requirement{Choice: quorum.Choice{Level: quorum.Quorum}, Nodes: en.Place.Looks}); err != nil {
		return false
	}
	for i, id := range en.Place.IDs {
		if i != en.Place.Self && !en.Alive(id) {
			t.Fail(i)
		}
	}
	return t.Check() == nil
}

// checkPages judges an evaluated read that has seen pages below a majority. Its reply may be stale, but must not show zeros that the string
// never had. It returns ErrReadMore if the read has to run again, on all pages or at QUORUM.
func checkPages(r *request.Call, en *local.Env, reads *object.ReadSet) error {
	if en.Single || len(reads.Elements) == 0 || request.IsStrictMajority(r.ReadLevel, en.Place.Most()) {
		return nil
	}
	for i := range r.Exec.View.Keys {
		k := &r.Exec.View.Keys[i]
		if !object.Paged(k) || k.Long || !slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Key == i && !e.Count }) {
			continue
		}
		switch bits := r.Exec.Mutation.ReadsBits(); {
		case !bits && !k.AllElements:
			r.Pages = append(r.Pages, object.ElementRef{Key: i})
			return request.ErrReadMore
		case !object.HasConversion(k), !bits && !object.Gapless(k):
			r.RaiseLevels(en.Place.Most())
			return request.ErrReadMore
		}
	}
	return nil
}

// checkMissing returns ErrReadMore if a read has seen an element without an element that was written before it. A read repair carries only
// the range that was read, and the replicas answer a read at different moments:
//
//	b    answers reader Y, and has no entry of the stream yet
//	a b  store the entries 1 and 2, while c lags
//	c    gets entry 2 by the read repair of reader X, who has read entry 1 before
//	c    answers reader Y, who would skip entry 1
//
// Entry 1 is on a majority by now, so a second read at QUORUM finds it. What that read still misses was deleted, or is late because of a fault.
func checkMissing(r *request.Call, en *local.Env) error {
	if en.Single {
		return nil
	}
	latest := r.AfterMissing
	for i := range r.Exec.View.Keys {
		latest = max(latest, rows.AfterMissing(&r.Exec.View.Keys[i]))
	}
	if latest == r.AfterMissing || !en.Place.Leads() || !majorityAlive(en) {
		return nil
	}
	r.AfterMissing = latest
	r.RaiseLevels(en.Place.Most())
	return request.ErrReadMore
}
