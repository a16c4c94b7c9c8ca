package elementcache

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// fake is a store that counts how many rows it was asked for.
type fake struct {
	rows  map[string]string
	read  int
	scans int
	err   error // ends each scan after its first row
}

func (f *fake) scan(lo, hi []byte, back bool, fn func(key, row []byte) bool) error {
	f.scans++
	var keys []string
	for k := range f.rows {
		if string(lo) <= k && k < string(hi) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	if back {
		slices.Reverse(keys)
	}
	for _, k := range keys {
		f.read++
		key, row := []byte(k), []byte(f.rows[k])
		goesOn := fn(key, row)
		clear(key) // they were valid during the call only
		clear(row)
		if !goesOn {
			return nil
		}
		if f.err != nil {
			return f.err
		}
	}
	return nil
}

func (f *fake) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return f.scan(lo, hi, false, fn)
}
func (f *fake) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return f.scan(lo, hi, true, fn)
}

func owner(name string) []byte {
	return object.AppendRowKey(nil, object.Secret{}, 7, object.KeyRef{Name: []byte(name)}, nil)
}

// both writes a row to the store and tells the cache.
func both(f *fake, c *Cache, key, row []byte) {
	c.Put(key, row)
	if row == nil {
		delete(f.rows, string(key))
	} else {
		f.rows[string(key)] = string(row)
	}
}

// read returns the subs and rows of a scan that wants most of them.
func read(t *testing.T, c *Cache, f *fake, in Range, most int) (got []string) {
	t.Helper()
	var kept [][]byte
	err := c.Scan(f, in, func(sub, row []byte) bool {
		got = append(got, string(sub)+"="+string(row))
		if in.Keep {
			kept = append(kept, sub, row)
		}
		return len(got) < most
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range len(kept) / 2 {
		if is := string(kept[2*i]) + "=" + string(kept[2*i+1]); is != got[i] {
			t.Fatalf("a row that was to be kept was %q and is %q", got[i], is)
		}
	}
	return got
}

// Whatever is written and read, a scan shows what the store has.
func TestCacheIsAsTheStore(t *testing.T) {
	for seed := range testseed.Sample(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		f, c := &fake{rows: map[string]string{}}, New(4<<10)
		sub := func() []byte { return fmt.Appendf(nil, "\x05%02d", r.IntN(90)) }
		if seed%2 == 1 { // a stream has several runs
			c = New(256 << 10)
			sub = func() []byte { return fmt.Appendf(nil, "%c%02d", object.SubStreamEntry+r.IntN(2), r.IntN(45)) }
		}
		for step := range 400 {
			at := owner(fmt.Sprint("key", r.IntN(3)))
			switch r.IntN(6) {
			case 0:
				both(f, c, append(at, sub()...), nil)
			case 1, 2:
				both(f, c, append(at, sub()...), fmt.Appendf(nil, "v%d", step))
			case 3:
				key := append(at, sub()...)
				want, stored := f.rows[string(key)]
				if got, known := c.Get(key); known && (string(got) != want || (got != nil) != stored) {
					t.Fatalf("seed %d, step %d, %q: %q, the store has %q", seed, step, key, got, want)
				}
			default:
				in := Range{Owner: at, From: sub(), To: sub(), Back: r.IntN(2) == 0, Keep: r.IntN(2) == 0, Fill: r.IntN(4) > 0, Edge: r.IntN(2) == 0}
				if bytes.Compare(in.From, in.To) > 0 {
					in.From, in.To = in.To, in.From
				}
				most := 1 + r.IntN(60)
				want := read(t, nil, f, Range{Owner: at, From: in.From, To: in.To, Back: in.Back}, most)
				if got := read(t, c, f, in, most); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d, %+v: %q, the store has %q", seed, step, in, got, want)
				}
			}
		}
	}
}

// A queue is read at one end and written at the other. Its cache moves along.
func TestQueueIsReadOnce(t *testing.T) {
	f, c, at := &fake{rows: map[string]string{}}, New(1<<20), owner("queue")
	sub := func(i int) []byte { return append(slices.Clip(at), fmt.Appendf(nil, "\x05%06d", i)...) }
	const ahead = 100
	for i := range ahead {
		both(f, c, sub(i), []byte("job"))
	}
	const jobs = 3 * maxRows
	for i := range jobs {
		both(f, c, sub(i+ahead), []byte("job"))
		in := Range{Owner: at, From: sub(i)[len(at):], To: []byte{6}, Fill: true}
		if got := read(t, c, f, in, 10); len(got) != 10 {
			t.Fatalf("read %q", got)
		}
		both(f, c, sub(i), []byte("tombstone"))
	}
	if f.read > 2*jobs || f.scans > jobs/aheadRows*2 {
		t.Errorf("%d jobs took %d scans of %d rows", jobs, f.scans, f.read)
	}
	if r := c.shardOf(at).find(at); r == nil || len(r.rows) > maxRows {
		t.Error("the run is as long as the queue ever was")
	}
}

// Other replicas are asked for no more than what one has popped. They read ahead, too.
func TestQueueIsReadAhead(t *testing.T) {
	f, c, at := &fake{rows: map[string]string{}}, New(16<<20), owner("queue")
	sub := func(i int) []byte { return fmt.Appendf(nil, "\x05%06d", i) }
	const jobs = 1000
	for i := range jobs {
		both(f, c, append(slices.Clip(at), sub(i)...), []byte("job"))
	}
	for i := range jobs {
		in := Range{Owner: at, From: sub(i), To: after(sub(i)), Fill: true, Edge: true}
		if got := read(t, c, f, in, 9); len(got) != 1 {
			t.Fatalf("read %q", got)
		}
		both(f, c, append(slices.Clip(at), sub(i)...), []byte("tombstone"))
	}
	if f.read > 2*jobs || f.scans > 2*jobs/aheadRows+2 {
		t.Errorf("%d jobs took %d scans of %d rows", jobs, f.scans, f.read)
	}
}

// What a worker has taken is pushed and popped at one end. It is not looked for in the store each time.
func TestStackIsReadOnce(t *testing.T) {
	for _, back := range []bool{true, false} {
		f, c, at := &fake{rows: map[string]string{}}, New(16<<20), owner("stack")
		last := 0
		for i := range 1000 {
			sub := fmt.Appendf(nil, "\x05%06d", 5000-i)
			in := Range{Owner: at, From: sub, To: []byte{6}, Fill: true, Edge: true}
			if back {
				sub = fmt.Appendf(nil, "\x05%06d", 5000+i)
				in.Back, in.From, in.To = true, []byte{5}, after(sub)
			}
			key := append(slices.Clip(at), sub...)
			both(f, c, key, []byte("job"))
			if got := read(t, c, f, in, 1); len(got) != 1 || got[0] != string(sub)+"=job" {
				t.Fatalf("read %q", got)
			}
			both(f, c, key, []byte("tombstone"))
			if i == 1 {
				last = f.scans
			}
		}
		if f.scans > last {
			t.Errorf("back %v: %d scans, %d of them after the second element", back, f.scans, f.scans-last)
		}
	}
}

func TestRunInUseOutlastsOtherReads(t *testing.T) {
	f, c, at := &fake{rows: map[string]string{}}, New(1<<20), owner("stream")
	entry := func(n int) []byte { return fmt.Appendf(nil, "%c%03d", object.SubStreamEntry, n) }
	state := Range{Owner: at, From: []byte{object.SubStreamState}, To: []byte{object.SubStreamState + 1}, Fill: true}
	both(f, c, append(slices.Clip(at), object.SubStreamState, 'w'), []byte("writer"))
	for n := range 200 {
		both(f, c, append(slices.Clip(at), entry(n)...), []byte("entry"))
	}
	const places = 40
	for i := range places {
		read(t, c, f, state, 2)
		read(t, c, f, Range{Owner: at, From: entry(5 * i), To: state.From, Fill: true}, 2)
	}
	if f.scans != 1+places {
		t.Errorf("%d scans, want one for the state and one for each of %d places", f.scans, places)
	}
}

func TestBounds(t *testing.T) {
	const room = 64 << 10
	f, c := &fake{rows: map[string]string{}}, New(room)
	for k := range 1000 {
		at := owner(fmt.Sprint("key", k))
		for i := range 20 {
			both(f, c, append(slices.Clip(at), 5, byte(i)), make([]byte, 50))
		}
		read(t, c, f, Range{Owner: at, From: []byte{5}, To: []byte{6}, Fill: true}, 30)
	}
	sum, runs := 0, 0
	for i := range c.shards {
		for _, r := range c.shards[i].runs {
			size := 0
			for j := range r.rows {
				size += r.rows[j].size()
			}
			if sum += size; size != r.bytes || size != r.counted {
				t.Errorf("a run of %d bytes counts as %d and %d", size, r.bytes, r.counted)
			}
			runs++
		}
	}
	if sum > room || runs < 10 {
		t.Errorf("%d bytes in %d runs, the bound is %d", sum, runs, room)
	}
}

// Rows that the store refused, or that were written past the cache, are read anew. So is what a failed scan did not reach.
func TestForget(t *testing.T) {
	f, c, at := &fake{rows: map[string]string{}}, New(1<<20), owner("key")
	in := Range{Owner: at, From: []byte{5}, To: []byte{6}, Fill: true}
	for i := range 3 {
		both(f, c, append(slices.Clip(at), 5, byte(i)), []byte("v"))
	}
	f.err = errors.New("disk")
	if err := c.Scan(f, in, func(_, _ []byte) bool { return true }); !errors.Is(err, f.err) {
		t.Fatal(err)
	}
	f.err = nil
	if got := read(t, c, f, in, 9); len(got) != 3 {
		t.Fatalf("after a failed scan %q", got)
	}
	refused := append(slices.Clip(at), 5, 1)
	c.Put(refused, nil)
	c.Forget([]object.Write{{Key: refused}})
	if got := read(t, c, f, in, 9); len(got) != 3 {
		t.Errorf("after a refused write %q", got)
	}
	clear(f.rows)
	c.Clear()
	if got := read(t, c, f, in, 9); len(got) != 0 {
		t.Errorf("after all was removed %q", got)
	}
}

// A consumer of a stream asks for one entry from the next possible id on, which need not be stored.
func TestReadingOnByIDReadsAhead(t *testing.T) {
	const entries = 200
	for _, step := range []int{1, 5} {
		f, c := &fake{rows: map[string]string{}}, New(16<<20)
		sub := func(id int) []byte { return fmt.Appendf([]byte{object.SubStreamEntry}, "%04d", id) }
		for i := range entries {
			both(f, c, append(owner("s"), sub((i+1)*step)...), []byte("row"))
		}
		for i := range entries {
			in := Range{Owner: owner("s"), From: sub(i*step + 1), To: []byte{object.SubStreamEntry + 1}, Fill: true}
			if got, want := read(t, c, f, in, 1), read(t, nil, &fake{rows: f.rows}, in, 1); !slices.Equal(got, want) {
				t.Fatalf("entry %d is %q, want %q", i, got, want)
			}
		}
		if f.scans > 2+entries/aheadRows {
			t.Errorf("ids %d apart: %d entries took %d scans", step, entries, f.scans)
		}
	}
}
