package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// extent asks for about count keys of a database from a cursor on, up to slot end, which is excluded.
type extent struct {
	db          uint8
	cursor, end uint64
	count       int
	gaps        gaps // only ask.Page carries them, behind its guard
}

// stepEnd returns the end of the step that begins at a slot. A step lies in one partition, and either inside or outside a gap.
func (x *extent) stepEnd(r *ring.Ring, slot uint64) uint64 {
	_, edge := x.gaps.at(slot)
	return min(partitionEnd(r, slot), edge, x.end)
}

func (x extent) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, x.db), x.cursor)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, uint32(x.end)), uint32(x.count))
}

func readExtent(r *codec.Reader) extent {
	x := extent{db: r.Uint8(), cursor: r.Uint64(), end: min(uint64(r.Uint32()), object.SlotCount), count: int(min(r.Uint32(), maxRemoteCount))}
	r.Require(x.db < object.DBCount)
	return x
}

// page is the keys that one node stores from a cursor on.
type page struct {
	keys []Listed
	last uint64 // the last cursor that it covers
	gaps gaps   // the slots that it does not cover

	full bool  // it ends before its extent, because the node has done the work of a whole SCAN
	dead int   // rows that were read besides those of living keys
	err  error // why the node has no keys to show up to last
}

// endAt sets the end and the gaps of the page of an extent, from the cursor that follows it.
func (p *page) endAt(next uint64, x extent) {
	p.last, p.gaps, p.full = next-1, x.gaps, next != cursorAt(x.end)
}

// The first byte of an answer to ask.Page and ask.Census.
const (
	statusOK = iota
	statusNotNow
	statusCounting
	statusSettling
)

// readPage reads this node's page. Expired keys are in it as TypeNone, since another replica may know that their expiry was removed.
func (k *Keyspace) readPage(x extent, g guard) (*page, error) {
	current, first := k.o.Ring(), x.cursor>>object.HashBits
	partitions := make([]uint64, 0, (max(x.end, first)-first)/uint64(current.SlotsPerPartition())+1)
	for slot := first; slot < x.end; slot = x.stepEnd(current, slot) {
		if !x.gaps.has(slot) {
			partitions = append(partitions, slot)
		}
	}
	unsure := g.awaitTransactions(k.o.Registers, partitions)
	if len(unsure) > 0 {
		return nil, errNotNow
	}
	p := &page{keys: make([]Listed, 0, withSpare(min(x.count, int(max(k.o.Counts.Keys(x.db), 0)))))}
	s := k.newScan(x.db, x.count, nil)
	s.expired, s.gaps = true, x.gaps
	s.emit = func(rk object.RowKey, state *object.KeyState, t object.Type) {
		at := cursorAt(uint64(rk.Slot)) | rk.KeyHash
		p.keys = append(p.keys, Listed{Name: bytes.Clone(rk.Ref.Name), Type: t, at: at, version: k.versionOf(state)})
	}
	next, err := s.local(x.cursor, x.end)
	if err != nil {
		return nil, err
	}
	for _, slot := range partitions {
		if g.fenced(k.o.Ring(), slot) {
			return nil, errNotNow
		}
	}
	p.endAt(next, x)
	p.dead = x.count*scanEffort - s.effort - (x.count - s.left)
	return p, nil
}

// withSpare returns the room for a page of about n keys. A page ends only between two cursors, so it can have a few more keys.
func withSpare(n int) int { return n + n/16 }

// leastListedLen is how many bytes a key takes at least in an answer to ask.Page.
const leastListedLen = 8 + 8 + 1 + 1

// versionOf hashes the latest change of a key and its elements. Two replicas that have each missed a removal differ in it.
func (k *Keyspace) versionOf(state *object.KeyState) uint64 {
	latest, elements := object.MaxOf(state.Row.Version(), state.Row.LatestElement()), uint64(0)
	for i := range state.Row.Summaries {
		elements += state.Row.Summaries[i].Count
	}
	if elements > 0 {
		elements += state.Sum()
	}
	b := make([]byte, 0, 32)
	for _, n := range [...]uint64{uint64(latest.HLC), uint64(latest.Node), uint64(latest.Inc), elements} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return k.o.Secret.KeyHash(b)
}

// answerPage is the handler of ask.Page.
func (k *Keyspace) answerPage(_ object.NodeID, body []byte) ([]byte, error) {
	r := codec.NewReader(body, ask.ErrMalformed)
	x, g := readExtent(&r), readGuard(&r)
	x.gaps = readGaps(&r)
	if r.End() != nil {
		return nil, ask.ErrMalformed
	}
	p, err := k.readPage(x, g)
	if errors.Is(err, errNotNow) {
		return []byte{statusNotNow}, nil
	}
	if err != nil {
		return nil, err
	}
	out := binary.AppendUvarint(binary.BigEndian.AppendUint64([]byte{statusOK}, p.last+1), uint64(p.dead))
	for _, key := range p.keys {
		out = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(out, key.at), key.version)
		out = append(binary.AppendUvarint(append(out, byte(key.Type)), uint64(len(key.Name))), key.Name...)
	}
	return out, nil
}

// readPageEnd reads the cursor that follows the page of an extent, and returns that page without keys.
func readPageEnd(r *codec.Reader, x extent) *page {
	p := new(page)
	p.endAt(r.Uint64(), x)
	r.Require(p.last >= x.cursor && p.last <= cursorAt(x.end)-1)
	return p
}

// decodePage decodes an answer to ask.Page.
func decodePage(answer []byte, x extent) (*page, error) {
	r := codec.NewReader(answer, ask.ErrMalformed)
	status := r.Uint8()
	if status != statusOK {
		return nil, errNotNow
	}
	p := readPageEnd(&r, x)
	p.dead = int(r.Uvarint(math.MaxInt32))
	p.keys = make([]Listed, 0, withSpare(min(x.count, r.Len()/leastListedLen)))
	for r.Len() > 0 {
		p.keys = append(p.keys, Listed{at: r.Uint64(), version: r.Uint64(), Type: object.Type(r.Uint8()), Name: r.Bytes()})
	}
	return p, r.End()
}

var errMisplaced = errors.New("a node stores a key in another slot than this node expects")

// decodeScan decodes an answer to ask.Scan.
func (k *Keyspace) decodeScan(answer []byte, x extent, slotOf func(object.KeyRef) object.Slot) (*page, error) {
	r := codec.NewReader(answer, ask.ErrMalformed)
	p := readPageEnd(&r, x)
	for before := x.cursor; r.Len() > 0; {
		key := Listed{Type: object.Type(r.Uint8()), Name: r.Bytes()}
		key.at = cursorAt(uint64(slotOf(object.KeyRef{DB: x.db, Name: key.Name}))) | k.o.Secret.KeyHash(key.Name)
		if key.at < before || key.at > p.last {
			r.Fail(errMisplaced)
		}
		p.keys, before = append(p.keys, key), key.at
	}
	return p, r.End()
}
