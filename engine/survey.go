package engine

import (
	"bytes"
	"context"
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/engine/verify"
)

const (
	// maxSamples limits the rows that a survey reads, whatever the size of the store.
	maxSamples = 512
	// rangeSamples is how many neighbouring samples decide about a range of keys.
	rangeSamples = 32
	// tableCost is what the index of a table counts as, in bytes read.
	tableCost = 1 << 20
)

// survey estimates where the tables hold dead rows, which were deleted or overwritten. Pebble's own estimate misses deletions that are still
// in the write buffer, and small rows that replace large rows, as tombstones do in a cluster.
type survey struct {
	tables *layout.Tables
	buffer *writebuffer.Buffer
	yield  func()
	remote bool // tables in the tier are read too. Otherwise their rows count as live

	samples []sample
	cost    int64 // bytes read
}

// sample stands for the same number of the tables' bytes as every other sample of its survey.
type sample struct {
	key  []byte
	dead bool
}

// deadRange is a range of keys with the share of its bytes that is not dead.
type deadRange struct {
	object.Span
	liveShare float64
}

// take samples one row in every step bytes of the tables. It skips tables that cannot be read, and returns the last such error.
// With a tier, successive surveys sample the same rows of a table, so that the tier's cache has them.
func (v *survey) take(ctx context.Context, tables []layout.Table, step int64) (failed error) {
	tiered := v.tables.Tier != nil
	if tiered {
		step = 1 << bits.Len64(uint64(step-1))
	}
	next := step / 2
	for _, t := range tables {
		if tiered {
			next = int64(rand.NewPCG(t.Number, 0).Uint64() % uint64(step))
		}
		var positions []float64
		for ; next < t.Size; next += step {
			positions = append(positions, float64(next)/float64(t.Size))
		}
		next -= t.Size
		if len(positions) == 0 || ctx.Err() != nil {
			continue
		}
		if !v.remote && v.tables.Remote(t.Name) {
			v.samples = append(v.samples, slices.Repeat([]sample{{key: t.Last}}, len(positions))...)
			continue
		}
		v.cost += tableCost
		f, err := verify.OpenTable(v.tables.FS, t.Name, v.tables.Options)
		if err == nil {
			err = f.Sample(positions, v.add)
			f.Close()
		}
		if err != nil && !isNotExist(err) { // a compaction may have replaced it
			failed = err
		}
	}
	return failed
}

func (v *survey) add(w object.Write) error {
	v.yield()
	v.cost += int64(layout.BlockSize + len(w.Row))
	dead, err := v.isDead(w)
	if err == nil {
		v.samples = append(v.samples, sample{w.Key, dead})
	}
	return err
}

// isDead reports whether a row of a table differs from the present row of its key.
func (v *survey) isDead(w object.Write) (bool, error) {
	if layout.IsBuffered(w.Key) {
		if row, found := v.buffer.Get(nil, w.Key); found != rowbuffer.Unknown {
			return row == nil || !bytes.Equal(row, w.Row), nil
		}
	}
	row, closer, err := v.tables.DB.Get(w.Key)
	if errors.Is(err, pebble.ErrNotFound) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	dead := !bytes.Equal(row, w.Row)
	return dead, closer.Close()
}

// liveShare returns the share of the tables' bytes that is not dead; 0 without a sample.
func (v *survey) liveShare() float64 {
	live := 0
	for _, s := range v.samples {
		if !s.dead {
			live++
		}
	}
	return float64(live) / float64(max(1, len(v.samples)))
}

// ranges divides all keys into ranges of rangeSamples samples or more, in ascending order.
func (v *survey) ranges() (ranges []deadRange) {
	slices.SortFunc(v.samples, func(a, b sample) int { return bytes.Compare(a.key, b.key) })
	lo, all, live := []byte{0}, 0, 0
	for i, s := range v.samples {
		all++
		if !s.dead {
			live++
		}
		hi, rest := []byte{0xff}, v.samples[i+1:]
		if len(rest) > 0 {
			hi = rest[0].key
		}
		if all < rangeSamples || bytes.Equal(hi, s.key) || len(rest) > 0 && len(rest) < rangeSamples {
			continue
		}
		ranges = append(ranges, deadRange{object.Span{Lo: lo, Hi: hi}, float64(live) / float64(all)})
		lo, all, live = hi, 0, 0
	}
	return ranges
}
