package bench

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/ycsb"
)

// records are those of YCSB at one server, as YCSB's binding for Redis keeps them: each a hash, with its key in a sorted set. All
// workers share them.
type records struct {
	client redis.UniversalClient

	mu      sync.Mutex
	next    int64              // number of the next insert
	present int64              // all records below are there
	early   map[int64]struct{} // there as well, but one below them is not yet
}

func newRecords(c redis.UniversalClient) *records {
	return &records{client: c, early: map[int64]struct{}{}}
}

// count is the number of records that may be asked for.
func (r *records) count() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.present
}

// take returns the number of a new record. The caller inserts it and says so.
func (r *records) take() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next++
	return r.next - 1
}

// inserted makes a record one that may be asked for.
func (r *records) inserted(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.early[n] = struct{}{}
	for {
		if _, there := r.early[r.present]; !there {
			return
		}
		delete(r.early, r.present)
		r.present++
	}
}

// ycsbWorker does the operations of a core workload.
type ycsbWorker struct {
	records *records
	ops     *ycsb.Operations
	values  *load.Values
}

func (w *ycsbWorker) Do(ctx context.Context, n int, b *load.Batch) {
	for range n {
		k, err := load.Reads, error(nil)
		switch op := w.ops.Next(w.records.count()); op.Kind {
		case ycsb.Read:
			err = w.read(ctx, recordKey(op.Record), b)
		case ycsb.Scan:
			err = w.scan(ctx, op, b)
		case ycsb.Update:
			k, err = load.Writes, w.update(ctx, op)
		case ycsb.ReadModifyWrite:
			k, err = load.Writes, w.read(ctx, recordKey(op.Record), b)
			if err == nil {
				err = w.update(ctx, op)
			}
		case ycsb.Insert:
			k, err = load.Writes, w.insert(ctx)
		}
		if err != nil {
			b.Errs = append(b.Errs, err)
		} else {
			b.Done[k]++
		}
	}
}

func recordKey(n int64) string { return string(ycsb.AppendKey(make([]byte, 0, 32), n)) }

func (w *ycsbWorker) read(ctx context.Context, key string, b *load.Batch) error {
	fields, err := w.records.client.HGetAll(ctx, key).Result()
	if err == nil && len(fields) == 0 {
		b.Misses++
	}
	return err
}

// scan finds the keys in the index and reads one record after the other.
func (w *ycsbWorker) scan(ctx context.Context, op ycsb.Operation, b *load.Batch) error {
	from := strconv.FormatFloat(ycsb.Score([]byte(recordKey(op.Record))), 'f', -1, 64)
	by := &redis.ZRangeBy{Min: from, Max: "+inf", Count: int64(op.Length)}
	keys, err := w.records.client.ZRangeByScore(ctx, ycsb.Index, by).Result()
	for _, key := range keys {
		if err == nil {
			err = w.read(ctx, key, b)
		}
	}
	return err
}

func (w *ycsbWorker) update(ctx context.Context, op ycsb.Operation) error {
	return w.records.client.HSet(ctx, recordKey(op.Record), fieldName(op.Field), w.values.Next()).Err()
}

func fieldName(i int) string { return "field" + strconv.Itoa(i) }

func (w *ycsbWorker) insert(ctx context.Context) error {
	n := w.records.take()
	defer w.records.inserted(n) // also when it failed: a read that misses it is counted
	key := recordKey(n)
	if err := w.records.client.HSet(ctx, key, w.fields()...).Err(); err != nil {
		return err
	}
	return w.records.client.ZAdd(ctx, ycsb.Index, indexed(key)).Err()
}

func indexed(key string) redis.Z { return redis.Z{Score: ycsb.Score([]byte(key)), Member: key} }

// fields are names and values of a new record.
func (w *ycsbWorker) fields() []any {
	all := make([]any, 0, 2*ycsb.Fields)
	for i := range ycsb.Fields {
		all = append(all, fieldName(i), w.values.Next())
	}
	return all
}

// ycsbLoader inserts records, many at once.
type ycsbLoader struct{ ycsbWorker }

func newYCSBLoader(r *records, o load.Options, pool []byte, rng *rand.Rand) *ycsbLoader {
	return &ycsbLoader{ycsbWorker{records: r, values: load.NewValues(o, pool, rng)}}
}

func (l *ycsbLoader) Do(ctx context.Context, n int, b *load.Batch) {
	pipe := l.records.client.Pipeline()
	index := make([]redis.Z, n)
	for i := range n {
		r := l.records.take()
		defer l.records.inserted(r)
		key := recordKey(r)
		pipe.HSet(ctx, key, l.fields()...)
		index[i] = indexed(key)
	}
	pipe.ZAdd(ctx, ycsb.Index, index...)
	if _, err := pipe.Exec(ctx); err != nil {
		b.Errs = append(b.Errs, err)
		return
	}
	b.Done[load.Writes] += int64(n)
}
