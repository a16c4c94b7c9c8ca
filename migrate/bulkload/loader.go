package bulkload

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
)

const (
	workerCount = 4
	workerDepth = 2 // jobs that wait in a worker; Add blocks when it is full
	batchKeys   = 1000
	batchBytes  = 256 << 10
)

// Options change how a Loader writes. Its functions are called by Add, except Differs.
type Options struct {
	// Selection drops keys and renumbers databases. The Loader's methods take the numbers of the source.
	Selection selection.Selection
	// Ledger, if set, protects the target's other keys and libraries. Writing one of them is ErrTaken, and deleting one does nothing.
	Ledger *ledger.Ledger
	// KeepExisting writes only the keys that the target lacks. It excludes Ledger.
	KeepExisting bool
	// Siblings, if set, returns the values of a string, newest first, or nil if it has only one value. It excludes Ledger, and needs a Rondo.
	Siblings func(db int, key []byte) ([][]byte, error)
	// Differs, if set, gets a phrase that names each key in Counts.Differing, and says why. It is called concurrently.
	Differs func(text string)
	// Expiry, if set, maps every expiry of a key or a field, in ms since the Unix epoch.
	Expiry func(ms int64) int64
	// Notice, if set, gets a sentence for the user about data that was left out.
	Notice func(text string)
	// TempDir is where large streams are kept while they load; empty for the system's directory.
	TempDir string
}

// Counts say what the target has acknowledged.
type Counts struct {
	Keys      int64 // written
	Expired   int64 // keys that were deleted because they had expired
	Deleted   int64 // keys that were deleted for a nil payload
	Kept      int64 // keys that were skipped because of KeepExisting
	Differing int64 // of the kept and written keys, those whose data the target lacks, wholly or in part
	Libraries int64
	Scripts   int64
	Notices   int64
}

// Loader writes records. Only Counts may be called concurrently with other methods. After the first error all methods return that error.
type Loader struct {
	ctx     context.Context
	fail    context.CancelCauseFunc
	target  endpoint.Shard
	options Options

	seed    maphash.Seed
	workers [workerCount]worker
	running sync.WaitGroup
	jobs    sync.WaitGroup // queued or running
	large   *largeKey      // whose next part is expected
	staged  *stagedKey     // writes large, with KeepExisting
	skip    bool           // the next parts are those of a key that has expired, or was written with its siblings
	closed  bool

	stringLen int // of the parts of the large string so far
	bulkLimit int // the target's proto-max-bulk-len when it was last read

	keys, expired, deleted, kept, differing, libraries, scripts, notices atomic.Int64
}

// worker runs jobs one after the other.
type worker struct {
	queue chan func()
	// open has the writes that are not queued yet, in one batch for each database. An export of Rondo changes its database in each slot.
	open       []batch
	keys, size int // of open
}

// New returns a Loader, which the caller closes. Cancelling ctx ends the load.
func New(ctx context.Context, target endpoint.Shard, o Options) *Loader {
	l := &Loader{target: target, options: o, seed: maphash.MakeSeed()}
	l.ctx, l.fail = context.WithCancelCause(ctx)
	for i := range l.workers {
		queue := make(chan func(), workerDepth)
		l.workers[i].queue = queue
		l.running.Go(func() {
			for job := range queue {
				job()
				l.jobs.Done()
			}
		})
	}
	return l
}

// Add takes over a record and writes it soon. A key replaces the target's key. The parts of a key come in their order, with nothing between
// them. The error may be that of an earlier record.
func (l *Loader) Add(r rdb.Record) error {
	if err := l.err(); err != nil {
		return err
	}
	if r.Kind == rdb.KindKey || r.Key != nil {
		db, selected := l.options.Selection.Place(r.DB, string(r.Key))
		if !selected {
			return nil
		}
		r.DB = db
	}
	if continues := r.Kind == rdb.KindKey && !r.First; continues != (l.large != nil || l.skip) {
		return l.stop(fmt.Errorf("%s: the parts of a key are incomplete", name{r.DB, r.Key}))
	}
	switch r.Kind {
	case rdb.KindKey:
		l.addKey(r)
	case rdb.KindLibrary:
		l.addLibrary(r.Source)
	case rdb.KindScript:
		l.addCode(&l.scripts, r.Source, "SCRIPT", "LOAD")
	}
	if r.Notice != "" {
		l.notice(name{r.DB, r.Key}, r.Notice)
	}
	return l.err()
}

// AddPayload is Add for a payload of DUMP. A nil payload deletes the key. expiresAt is in ms since the Unix epoch, or 0 for never.
// The Loader keeps key, but not payload.
func (l *Loader) AddPayload(db int, key, payload []byte, expiresAt int64) error {
	if key == nil {
		key = []byte{}
	}
	target, selected := l.options.Selection.Place(db, string(key))
	if payload == nil || !selected {
		if selected && l.hasDatabase(name{target, key}) {
			l.write(target, write{key: key, count: &l.deleted})
		}
		return l.err()
	}
	for r, err := range rdb.Parts(payload) {
		if err != nil {
			return l.stop(name{db, key}.explain(err))
		}
		r.DB, r.Key, r.ExpiresAt = db, key, expiresAt
		if err := l.Add(r); err != nil {
			return err
		}
	}
	return nil
}

// Flush returns when the target has acknowledged every key that was added completely.
func (l *Loader) Flush() error {
	for i := range l.workers {
		l.submit(&l.workers[i])
	}
	l.jobs.Wait()
	return l.err()
}

// Close flushes the Loader and frees it. A large key whose last part has not come is deleted, since it would look complete and never expire.
func (l *Loader) Close() error {
	if l.closed {
		return nil
	}
	err := l.Flush()
	if l.large != nil {
		l.large.abandon()
	}
	l.closed = true
	l.fail(errors.New("the loader is closed"))
	for i := range l.workers {
		close(l.workers[i].queue)
	}
	l.running.Wait()
	return err
}

// Counts returns the present counts.
func (l *Loader) Counts() Counts {
	return Counts{
		Keys: l.keys.Load(), Expired: l.expired.Load(), Deleted: l.deleted.Load(), Kept: l.kept.Load(),
		Differing: l.differing.Load(), Libraries: l.libraries.Load(), Scripts: l.scripts.Load(), Notices: l.notices.Load(),
	}
}

func (l *Loader) err() error {
	if l.ctx.Err() == nil {
		return nil
	}
	return context.Cause(l.ctx)
}

// stop ends the load, and returns its first error.
func (l *Loader) stop(err error) error {
	l.fail(err)
	return l.err()
}

func (l *Loader) notice(key name, text string) {
	if key.key != nil {
		text = key.String() + ": " + text
	}
	if l.notices.Add(1); l.options.Notice != nil {
		l.options.Notice(text)
	}
}

func (l *Loader) hasDatabase(key name) bool {
	if err := l.target.CheckTarget(key.db); err != nil {
		l.fail(fmt.Errorf("%s: %w", key, err))
	}
	return l.err() == nil
}

func (l *Loader) addCode(count *atomic.Int64, source []byte, words ...any) {
	if err := send(l.ctx, l.target.Client(0), []command{append(words, source)}); err != nil {
		l.fail(fmt.Errorf("%s %s of %.60q: %w%s", words[0], words[1], source, err, advice(err)))
		return
	}
	count.Add(1)
}

func (l *Loader) addKey(r rdb.Record) {
	if !l.hasDatabase(name{r.DB, r.Key}) {
		return
	}
	if l.skip {
		l.skip = !r.Last
		return
	}
	if l.options.Expiry != nil {
		for i := range r.Value.Elements {
			l.mapExpiry(&r.Value.Elements[i].ExpireAt)
		}
	}
	if r.First {
		l.mapExpiry(&r.ExpiresAt)
	}
	switch {
	case r.First && r.ExpiresAt != 0 && r.ExpiresAt <= time.Now().UnixMilli():
		l.write(r.DB, write{key: r.Key, count: &l.expired})
		l.skip = !r.Last
	case r.First && l.addSiblings(r):
		l.skip = !r.Last
	case r.Value.Type == rdb.TypeBloom && !l.target.IsRondo():
		l.fail(name{r.DB, r.Key}.explain(rdb.ErrFilter))
	case r.First && r.Last && !l.target.IsRondo() && !portable(r.Value):
		l.addPart(asPart(r))
	case r.First && r.Last:
		l.write(r.DB, wholeKey(r, &l.keys))
	default:
		l.addPart(r)
	}
}

func (l *Loader) mapExpiry(at *int64) {
	if *at != 0 && l.options.Expiry != nil {
		*at = l.options.Expiry(*at)
	}
}

func (l *Loader) workerOf(key []byte) *worker {
	return &l.workers[maphash.Bytes(l.seed, key)%workerCount]
}

func (l *Loader) enqueue(in *worker, job func()) {
	l.jobs.Add(1)
	in.queue <- job // after an error the jobs end at once
}

func (l *Loader) write(db int, w write) {
	if !l.fits(name{db, w.key}, max(len(w.key), len(w.value))) {
		return
	}
	in := l.workerOf(w.key)
	i := slices.IndexFunc(in.open, func(b batch) bool { return b.db == db })
	if i < 0 {
		i = len(in.open)
		in.open = append(in.open, batch{db: db})
	}
	in.open[i].writes = append(in.open[i].writes, w)
	in.keys++
	in.size += len(w.key) + len(w.value)
	if in.keys >= batchKeys || in.size >= batchBytes {
		l.submit(in)
	}
}

// submit queues the open batches of a worker.
func (l *Loader) submit(in *worker) {
	if l.err() != nil {
		return
	}
	for _, b := range in.open {
		l.enqueue(in, func() {
			if err := l.sendClaimed(b); err != nil {
				l.fail(err)
			}
		})
	}
	in.open, in.keys, in.size = nil, 0, 0
}

func (l *Loader) addPart(r rdb.Record) {
	in := l.workerOf(r.Key)
	if r.First {
		l.submit(in)
		l.large, l.stringLen = newLargeKey(l, r), 0
		if l.options.KeepExisting {
			l.staged = stage(l.large, l.seed)
		}
	}
	k, staged := l.large, l.staged
	if l.stringLen += len(r.Value.String); !l.fits(k.name, max(len(r.Key), l.stringLen, longestElement(r.Value))) {
		return
	}
	if r.Last {
		l.large = nil
		if text := lostInParts(r.Value); text != "" {
			l.notice(name{r.DB, r.Key}, text)
		}
	}
	l.enqueue(in, func() {
		if staged != nil {
			staged.load(l, r)
		} else if err := l.addClaimed(k, r); err != nil {
			l.fail(k.explain(err))
			k.abandon()
		} else if r.Last {
			l.keys.Add(1)
		}
	})
}
