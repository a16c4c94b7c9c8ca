package rows

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// listSearch loads a run with an object.Match.
type listSearch struct{ *places }

// valueIndex spares the later searches of one operation their walks. It is built once they have passed as many elements as the list has.
type valueIndex struct {
	digest uint64 // of the list's ranks. The index is void under another one
	passed int

	hashes []uint32 // of the values, in the order of the list
	starts [][]byte // the sub of the first element of each block
}

// valueBlock is how many elements a search with a valueIndex walks for each match.
const valueBlock = 64

// load reads the matches of a run, and the neighbours of the last match. It notes the result in k.Runs.
func (p listSearch) load(r *object.Run) error {
	k, all := p.key.state, p.key.betweenEdges(p.kind)
	x, err := p.index(all)
	if err != nil {
		return err
	}
	result, have, more := r.BeginSearch(), k.Elements, true
	visit := func(sub []byte, e *object.ElementRow) bool {
		var matches bool
		matches, more = result.Pass(sub, e.Value)
		more = (!matches || p.take(have, sub, e)) && more
		return more
	}
	if x.hashes == nil {
		err = p.each(all.From, all.To, r.Last, visit)
		x.passed += result.Match.Passed
	}
	hash := crc32.ChecksumIEEE(r.Match.Value)
	for i := 0; i < len(x.starts) && more && err == nil; i++ {
		hashes, in := x.block(i, r.Last, all.To)
		if slices.Contains(hashes, hash) || r.Most > 0 && result.Match.Passed+len(hashes) >= r.Most {
			err = p.each(in.Lo, in.Hi, r.Last, visit)
		} else {
			result.Match.Passed += len(hashes)
		}
	}
	sortAdded(k, len(have))
	if found := result.Match.Found; err == nil && len(found) > 0 {
		result.From, result.To, err = p.neighbours(found[len(found)-1].Sub, all)
	}
	k.Runs = append(k.Runs, result)
	return err
}

// block returns the hashes and the range of a block, counted from either end of a list that ends at a sub.
func (x *valueIndex) block(i int, fromLast bool, end []byte) ([]uint32, object.Span) {
	if fromLast {
		i = len(x.starts) - 1 - i
	}
	if i+1 < len(x.starts) {
		end = x.starts[i+1]
	}
	return x.hashes[i*valueBlock : min((i+1)*valueBlock, len(x.hashes))], object.Span{Lo: x.starts[i], Hi: end}
}

// index returns the operation's index of the list, which has no hashes until they pay. all has the live elements.
func (p listSearch) index(all elementcache.Range) (*valueIndex, error) {
	s := p.key.scratch
	x := s.values[p.known]
	if x == nil || x.digest != p.known.digest {
		if s.values == nil {
			s.values = make(map[*ranks]*valueIndex)
		}
		x = &valueIndex{digest: p.known.digest}
		s.values[p.known] = x
	}
	const bytesEach = 5 // with the starts
	if x.hashes != nil || x.passed < p.all || p.key.host.Pending() {
		return x, nil
	}
	if !p.key.budget.Take(bytesEach * p.all) {
		return x, p.key.budget.Err()
	}
	built := valueIndex{digest: x.digest, hashes: make([]uint32, 0, p.all)}
	err := p.each(all.From, all.To, false, func(sub []byte, e *object.ElementRow) bool {
		if len(built.hashes)%valueBlock == 0 {
			built.starts = append(built.starts, bytes.Clone(sub))
		}
		built.hashes = append(built.hashes, crc32.ChecksumIEEE(e.Value))
		return true
	})
	if err == nil {
		*x = built
	}
	return x, err
}

// neighbours reads the element on each side of a sub, within a range that has all live elements. It returns the range that they cover.
func (p listSearch) neighbours(at []byte, all elementcache.Range) (from, to []byte, err error) {
	have := p.key.state.Elements
	from, to = []byte{p.kind}, []byte{p.kind + 1}
	before := p.each(all.From, at, true, func(sub []byte, e *object.ElementRow) bool {
		from = bytes.Clone(sub)
		p.take(have, sub, e)
		return false
	})
	behind := p.each(successor(at), all.To, false, func(sub []byte, e *object.ElementRow) bool {
		to = successor(sub)
		p.take(have, sub, e)
		return false
	})
	sortAdded(p.key.state, len(have))
	return from, to, cmp.Or(before, behind)
}
