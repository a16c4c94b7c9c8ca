package command

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// evalLong is eval for a collection whose elements are not in the view.
//
// To find the elements with the next hashes takes a walk over all. So a call keeps more names than it answers with, under the cursor that it
// gives out, and the next calls take theirs from there. They may do so though other elements have come since: the scan began before the
// names were found, and may leave out what came after that. For the names of another scan that would be wrong. So no two scans get the same
// cursor: of all numbers between the hashes of two elements, which are about 2^38 by the number of elements, each takes one at random.
func (s *elementScan) evalLong(in *object.Input, _ *object.KeyState, long *Long) resp.Value {
	if s.bad != "" {
		return s.bad.Value()
	}
	random, size := in.Rand, long.Count
	long.Answer = func(all Elements, m Memory) (resp.Value, error) { return s.answer(all, m, size, random) }
	return resp.None()
}

func (s *elementScan) answer(all Elements, m Memory, size int, random uint64) (resp.Value, error) {
	names, count := Names{}, s.count
	kept := false
	if s.cursor != 0 {
		names, kept = m.Take(s.cursor)
	}
	if len(names.List) == 0 {
		var err error
		if names, err = walkByHash(all, s.cursor, namesRoom); err != nil {
			return resp.Value{}, err
		}
		if s.cursor != 0 && !kept {
			// Each call may come to another node, which has kept nothing. That must not cost a walk for every few elements.
			count = max(count, size/scanMaxCalls)
		}
	}
	page, next := names.page(count, random)
	if next != 0 {
		m.Keep(next, names) // also none: the next call is known then
	}
	if s.match != nil {
		page = slices.DeleteFunc(page, func(name []byte) bool { return !resp.Match(s.match, name, false) })
	}
	slices.SortFunc(page, bytes.Compare)
	shown := make([]resp.Value, 0, 2*len(page))
	err := all.Get(page, func(i int, e *object.ElementRow) {
		shown = typeOf(s.shows).scanned(append(shown, resp.Bulk(page[i])), bytes.Clone(e.Value), false)
	})
	return resp.Array(resp.BulkString(strconv.FormatUint(next, 10)), resp.Array(shown...)), err
}

// page takes the next names off, count or more where their hashes are equal, and returns a cursor behind them, 0 at the end.
func (n *Names) page(count int, random uint64) (page [][]byte, next uint64) {
	last, end := uint64(0), n.End
	for {
		name, ok := n.first()
		if !ok {
			break
		}
		if h := scanHash(name); len(page) < count || h == last {
			last = h
		} else {
			end = h
			break
		}
		page = append(page, name)
		n.drop()
	}
	if end == 0 {
		return page, 0
	}
	return page, end - uint64(below(int(end-last), random))
}
