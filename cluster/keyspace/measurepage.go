package keyspace

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// The keys of a slot are sorted by their key hash, which clients cannot choose. So the keys in the first nth of the hashes are a random
// sample of the slot, whatever the names and hash tags are, and one seek finds them. Each stands for n keys. That n is the stride.

const (
	// measureKeys is about how many keys one read takes.
	measureKeys = 1024
	// measureTime is the time after which a page begins no further read. It keeps a slow disk or a tier within ask.Timeout.
	measureTime = 20 * time.Millisecond
	// largeNameBytes is where the name of a LargeKey is cut.
	largeNameBytes = 256
)

var errNoReplica = errors.New("keyspace: this node is no replica of the partition")

// measureCursor is a position among the keys of all databases. It has the order of the rows.
type measureCursor struct {
	Slot    uint64 `json:"slot"`
	DB      uint8  `json:"db"`
	KeyHash uint64 `json:"key_hash"`
}

// nextDatabase returns the position behind the keys of the cursor's database in its slot. Only the first databases may have keys.
func (c measureCursor) nextDatabase(databases int) measureCursor {
	if int(c.DB)+1 >= databases {
		return measureCursor{Slot: c.Slot + 1}
	}
	return measureCursor{Slot: c.Slot, DB: c.DB + 1}
}

// measureRequest is the body of ask.Measure.
type measureRequest struct {
	From     measureCursor         `json:"from"`
	Prefixes [][]byte              `json:"prefixes"`
	Strides  [object.DBCount]int64 `json:"strides"` // 0 is like 1
}

// measurePage is the answer to ask.Measure: the keys from the request's cursor up to Next, all in one partition.
type measurePage struct {
	Footprint
	Next measureCursor `json:"next"`
}

// follows reports whether a page is a possible answer to a request.
func (p *measurePage) follows(r *measureRequest) bool {
	from, next := r.From, p.Next
	advances := cmp.Or(cmp.Compare(next.Slot, from.Slot), cmp.Compare(next.DB, from.DB), cmp.Compare(next.KeyHash, from.KeyHash)) > 0
	tooLong := func(shares []Share) bool { return len(shares) > len(r.Prefixes)+1 }
	return advances && next.Slot <= object.SlotCount && next.DB < object.DBCount && !slices.ContainsFunc(p.Shares[:], tooLong)
}

// answerMeasure is the handler of ask.Measure.
func (k *Keyspace) answerMeasure(_ object.NodeID, body []byte) ([]byte, error) {
	var r measureRequest
	err := json.Unmarshal(body, &r)
	if err != nil || r.From.Slot >= object.SlotCount || r.From.DB >= object.DBCount || r.From.KeyHash > keyHashMask {
		return nil, ask.ErrMalformed
	}
	page, err := k.measure(&r)
	if err != nil {
		return nil, err
	}
	return json.Marshal(page)
}

// measure reads a page of this node's keys.
func (k *Keyspace) measure(r *measureRequest) (*measurePage, error) {
	prefixes := make([]object.PrefixRule[int], len(r.Prefixes), len(r.Prefixes)+1)
	for i, p := range r.Prefixes {
		prefixes[i] = object.PrefixRule[int]{Prefix: string(p), Value: i}
	}
	prefixes = append(prefixes, object.PrefixRule[int]{Value: len(r.Prefixes)})
	w := pageMeter{
		scan:     k.newScan(0, measureKeys, nil),
		prefixes: object.NewPrefixTable(prefixes, func(p object.PrefixRule[int]) (string, int) { return p.Prefix, p.Value }),
		page:     measurePage{Next: r.From},
	}
	w.emit, w.databases = w.count, object.DBCount
	if k.o.Counts.Complete() && k.o.Counts.Deferred.Rows() == 0 {
		w.databases = k.o.Counts.Databases()
	}
	w.partition = func(slot object.Slot) Partition { return undurablePartition{k.o.Partition(slot)} }
	end, began := partitionEnd(k.o.Ring(), r.From.Slot), time.Now()
	for more := true; more; more = w.page.Next.Slot < end && time.Since(began) < measureTime {
		err := w.readSome(r.Strides[w.page.Next.DB])
		if err != nil {
			return nil, err
		}
	}
	// A node deletes a partition's rows only after it has adopted a ring without them.
	if !slices.Contains(k.o.Ring().Lookup(ring.Slot(r.From.Slot)), ring.NodeID(k.o.ID)) {
		return nil, errNoReplica
	}
	return &w.page, nil
}

// undurablePartition spares a scan the wait for the log. Statistics may count a write that a crash undoes.
type undurablePartition struct{ Partition }

func (undurablePartition) AwaitDurable() error { return nil }

// pageMeter makes a measurePage.
type pageMeter struct {
	*scan
	prefixes  object.PrefixTable[int] // the indexes into Footprint.Shares
	page      measurePage
	databases int    // the higher databases have no keys
	rowKey    []byte // scratch memory of count

	// Of the read under way:
	stride  int64
	hashEnd uint64 // the sample has the keys below this key hash
}

// readSome reads keys of one database in one slot, and moves the page's end behind them.
func (w *pageMeter) readSome(stride int64) error {
	at := w.page.Next
	w.db = at.DB
	if w.nextWithKeys(slotRange{at.Slot, at.Slot + 1}) > at.Slot {
		w.page.Next = at.nextDatabase(w.databases)
		return nil
	}
	w.stride = w.strideIn(object.Slot(at.Slot), stride)
	w.hashEnd = (keyHashMask + 1) / uint64(w.stride)
	if w.stride > 1 {
		w.page.Sampled = w.page.Sampled.With(at.DB)
	}
	w.left, w.effort = measureKeys, measureKeys*scanEffort
	next, err := w.read(cursorAt(at.Slot)|at.KeyHash, at.Slot+1)
	if err != nil {
		return err
	}
	w.page.Next.KeyHash = next & keyHashMask
	if next == 0 || w.page.Next.KeyHash >= w.hashEnd {
		w.page.Next = at.nextDatabase(w.databases)
	}
	return nil
}

// strideIn shortens a database's stride in a slot whose keys are larger than the average. So the sample finds a huge collection more often,
// and multiplies it less. That at most doubles the sample.
func (w *pageMeter) strideIn(slot object.Slot, stride int64) int64 {
	counts := w.o.Counts
	in, keys, size := counts.In(slot, w.db), counts.Keys(w.db), counts.bytes[w.db].Load()
	if in.Keys > 0 && keys > 0 && size > 0 {
		heavier := (float64(in.Bytes) / float64(in.Keys)) / (float64(size) / float64(keys))
		stride = int64(float64(stride)/max(heavier, 1) + 0.5)
	}
	return min(max(stride, 1), keyHashMask)
}

// count adds a living key to the page, or ends the read at the first key behind the sample.
func (w *pageMeter) count(rk object.RowKey, state *object.KeyState, t object.Type) {
	if rk.KeyHash >= w.hashEnd {
		w.left = 0
		return
	}
	name := rk.Ref.Name
	w.rowKey = object.AppendRowKey(w.rowKey[:0], w.o.Secret, rk.Slot, rk.Ref, nil)
	size := state.Row.Size(state.Database).Total(len(w.rowKey))
	w.page.Read++
	w.page.addShare(w.db, w.prefixes.Find(name), Share{Keys: w.stride, Bytes: w.stride * size})
	w.page.offer(LargeKey{DB: w.db, Name: name[:min(len(name), largeNameBytes)], NameBytes: len(name), Type: t, Bytes: size})
}
