package compare

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/migrate/selection"
)

// Options are those of a comparison. Each may be left out. Run calls the functions on its caller's goroutine.
type Options struct {
	// CatchUp returns when the target has all that the source had at the call.
	CatchUp func(context.Context) error
	// Progress is called after every few hundred keys. Each key is counted twice, once for each side. total is an estimate.
	Progress func(done, total int64)
	// Differs is called for every key that the report counts as differing or changing.
	Differs func(db int, key string)
	// Strict also compares the state of consumer groups that DUMP carries and replication does not, except the times of consumers.
	Strict bool

	// Selection limits the comparison, and says where the target has each database. Reports have the source's numbers.
	Selection selection.Selection
	// Merged says that the target has other sources too. Its extra libraries are ignored, and so are its extra keys, unless Imported is set.
	Merged bool
	// Imported reports whether a key in a database of the target came from this source. It is called concurrently.
	Imported func(db int, key string) (bool, error)
	// Skip is called for each key of an unsupported type that the target lacks. Without Skip, such a key differs.
	Skip func(selection.Unsupported)
}

// Run compares all databases and the function libraries. After an error the report has what was found until then.
func Run(ctx context.Context, source, target *endpoint.Server, o Options) (Report, error) {
	r := run{Options: o}
	err := r.all(ctx, source, target)
	if err == nil {
		err = endpoint.Retry(ctx, func() error { return source.CheckMaster(ctx) })
	}
	if ctx.Err() != nil && err != nil {
		err = context.Cause(ctx)
	}
	return r.report, err
}

type run struct {
	Options
	report      Report
	done, total int64

	pair         pair
	suspects     []Difference // of pair's database
	suspectBytes int
}

func (r *run) all(ctx context.Context, source, target *endpoint.Server) error {
	var numbers []int
	route, err := fetch.RouteBetween(ctx, source, target)
	if err != nil {
		return err
	}
	r.pair = pair{strict: r.Strict, skipUnsupported: r.Skip != nil, route: route, seed: maphash.MakeSeed()}
	for i, server := range []*endpoint.Server{source, target} {
		s := &r.pair.sides[i]
		s.name = [...]string{"source", "target"}[i]
		if s.Server, err = fetch.Open(ctx, server); err != nil {
			return s.blame(err)
		}
		used, keys, err := s.Databases(ctx)
		if err != nil {
			return s.blame(err)
		}
		for _, db := range used {
			if i == 0 {
				numbers = append(numbers, db)
			} else if from, selected := r.Selection.Source(db); selected {
				numbers = append(numbers, from)
			}
		}
		if i == 0 || r.findsExtras() {
			r.total += keys
		}
	}
	drawn, err := r.pair.sides[0].RandomKeys(ctx, drawnKeys)
	if err != nil {
		return r.pair.sides[0].blame(err)
	}
	numbers = slices.AppendSeq(numbers, maps.Keys(drawn))
	slices.Sort(numbers)
	for _, db := range slices.Compact(numbers) {
		err := r.database(ctx, db, newUnlisted(r.selected(drawn[db])))
		if err != nil {
			return err
		}
	}
	return r.libraries(ctx)
}

func (r *run) findsExtras() bool { return !r.Merged || r.Imported != nil }

// page is the result for some keys.
type page struct {
	listed, keys int // by SCAN; of these, the keys that were compared
	skipped      []selection.Unsupported
	differences  []Difference
}

func (r *run) database(ctx context.Context, db int, drawn unlisted) error {
	target, selected := r.Selection.Target(db)
	if !selected {
		return nil
	}
	p := &r.pair
	p.db, p.sample = db, new(plainSample)
	for i, db := range []int{db, target} {
		has, err := p.sides[i].HasDatabase(ctx, db)
		if err != nil {
			return p.sides[i].blame(err)
		}
		p.sides[i].db, p.sides[i].lacksDatabase = db, !has
	}
	for i, check := range []func(context.Context, []string) (page, error){r.compareSelected, r.extrasOfSource} {
		s := p.sides[i]
		if s.lacksDatabase || i == 1 && !r.findsExtras() {
			continue
		}
		scan := func(ctx context.Context, hand func([]string) error) error {
			return s.blame(s.Scan(ctx, s.db, func(keys []string) error {
				if i == 0 {
					drawn.remove(keys)
				}
				return hand(keys)
			}))
		}
		err := fetch.Spread(ctx, scan, check, func(found page) error {
			if i == 0 {
				r.report.Keys += int64(found.keys)
			}
			for _, key := range found.skipped {
				r.Skip(key)
			}
			if r.done += int64(found.listed); r.Progress != nil {
				r.Progress(r.done, max(r.done, r.total))
			}
			return r.suspect(ctx, found.differences)
		})
		if err != nil {
			return err
		}
	}
	err := r.compareUnlisted(ctx, drawn)
	if err != nil {
		return err
	}
	return r.settle(ctx)
}

// suspect keeps differences for settle. When they take 16 MB, they are settled at once, and the scan waits.
func (r *run) suspect(ctx context.Context, found []Difference) error {
	const limit, overhead = 16 << 20, 64
	for _, d := range found {
		if r.CatchUp == nil {
			r.conclude(d, true)
			continue
		}
		r.suspects, r.suspectBytes = append(r.suspects, d), r.suspectBytes+len(d.Key)+len(d.Detail)+overhead
	}
	if r.suspectBytes < limit {
		return nil
	}
	return r.settle(ctx)
}

const (
	rounds = 6
	// steadyRounds is how often a difference must come back unchanged. One round would prove it, unless the key changed and changed back.
	steadyRounds = 2
)

// settle compares the suspects again until each is equal or steady, or the rounds are over.
func (r *run) settle(ctx context.Context) error {
	type history struct {
		last   Difference
		steady int
	}
	open := map[string]history{}
	for _, d := range r.suspects {
		open[d.Key] = history{last: d}
	}
	r.suspects, r.suspectBytes = nil, 0
	for round := 1; len(open) > 0; round++ {
		if err := r.CatchUp(ctx); err != nil {
			return err
		}
		keys, still := slices.Sorted(maps.Keys(open)), map[string]history{}
		pages := func(_ context.Context, hand func([]string) error) error {
			for some := range slices.Chunk(keys, 200) {
				if err := hand(some); err != nil {
					return err
				}
			}
			return nil
		}
		err := fetch.Spread(ctx, pages, r.pair.compare, func(found page) error {
			for _, d := range found.differences {
				h := history{last: d}
				if before := open[d.Key]; before.last == d {
					h.steady = before.steady + 1
				}
				if h.steady == steadyRounds || round == rounds {
					r.conclude(d, h.steady == steadyRounds)
				} else {
					still[d.Key] = h
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		open = still
	}
	return nil
}

func (r *run) conclude(d Difference, steady bool) {
	n, first := &r.report.Changing, &r.report.ChangingKeys
	if steady {
		n, first = &r.report.Differing, &r.report.Differences
		r.report.ByCause[d.Cause]++
	}
	if *n++; len(*first) < Listed {
		*first = append(*first, d)
	}
	if r.Differs != nil {
		r.Differs(d.DB, d.Key)
	}
}

func (r *run) libraries(ctx context.Context) error {
	for round := 0; ; round++ {
		var shards [2][]map[string]string
		for i, s := range r.pair.sides {
			var err error
			if shards[i], err = s.Libraries(ctx); errors.Is(err, fetch.ErrNoFunctions) {
				r.report.Notes = append(r.report.Notes, fmt.Sprintf("Function libraries were not compared: the %s refuses FUNCTION LIST.", s.name))
				return nil
			} else if err != nil {
				return s.blame(err)
			}
		}
		r.report.Libraries, r.report.LibraryDifferences = diffLibraries(shards[0], shards[1], r.Merged)
		if len(r.report.LibraryDifferences) == 0 || r.CatchUp == nil || round == steadyRounds {
			return nil
		}
		if err := r.CatchUp(ctx); err != nil {
			return err
		}
	}
}

// diffLibraries expects every library of any shard of the source at every shard of the target.
func diffLibraries(source, target []map[string]string, merged bool) (libraries int, lines []string) {
	names := map[string]bool{}
	for _, s := range source {
		for name, code := range s {
			names[name] = true
			for _, t := range target {
				if other, found := t[name]; !found {
					lines = append(lines, only(short(name), true))
				} else if other != code {
					lines = append(lines, short(name)+" has other code at the target")
				}
			}
		}
	}
	for _, t := range target {
		for name := range t {
			if !names[name] && !merged {
				lines = append(lines, only(short(name), false))
			}
		}
	}
	slices.Sort(lines)
	return len(names), slices.Compact(lines)
}
