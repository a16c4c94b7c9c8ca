package corecmd

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// elementScan is HSCAN, SSCAN and ZSCAN: https://redis.io/commands/hscan
//
// A scan keeps no state between its calls. It goes through the elements by a hash of their names, and the cursor is the hash at which
// the next call goes on. So an element that is there from the first call to the last is returned, whatever is added and removed beside
// it, and on whichever node each call runs.
type elementScan struct {
	sampling
	command.Tally
	count int
	limit command.PackLimit
	match []byte     // nil for every name
	names bool       // NOVALUES or NOSCORES
	bad   resp.Error // what is wrong with the options: told only of a key that is there
}

const (
	scanCount    = 10      // without COUNT
	scanMaxCount = 1 << 30 // COUNT is a wish
	// scanMaxPage is the most elements that one call reads of a long collection, under the lock of its partition.
	scanMaxPage = 10_000
	// scanMaxCalls is about how many calls a scan takes at most where each reads all elements. With any number of calls it would cost the
	// square of them.
	scanMaxCalls = 64
)

func scanning(l command.Limits, t object.Type) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		s := &elementScan{count: scanCount}
		s.limit, _ = l.PackLimit(t)
		cursor, ok := resp.ParseCursor(args[2])
		if !ok {
			return nil, resp.ErrInvalidCursor.Value()
		}
		s.bad = s.parseOptions(t, args[3:])
		s.fill(t, args[1], db, object.Sample{Cursor: cursor, Most: min(s.count, scanMaxPage)})
		return s, resp.Value{}
	}
}

const errNoValues resp.Error = "ERR NOVALUES option can only be used in HSCAN"

func (s *elementScan) parseOptions(t object.Type, args [][]byte) resp.Error {
	for len(args) > 0 {
		used := 2
		switch {
		case t == object.TypeHash && command.IsWord(args[0], "novalues"), t == object.TypeSortedSet && command.IsWord(args[0], "noscores"):
			s.names, used = true, 1
		case command.IsWord(args[0], "novalues"):
			return errNoValues
		case len(args) >= 2 && command.IsWord(args[0], "count"):
			n, ok := resp.ParseInt(args[1])
			switch {
			case !ok:
				return resp.ErrNotInteger
			case n < 1:
				return resp.ErrSyntax
			}
			s.count = int(min(n, scanMaxCount))
		case len(args) >= 2 && command.IsWord(args[0], "match"):
			s.match = args[1]
			if string(s.match) == "*" { // which resp.Match holds against the empty name
				s.match = nil
			}
		default:
			return resp.ErrSyntax
		}
		args = args[used:]
	}
	return ""
}

// Eval implements Op. It answers with the next cursor and the elements, those of a hash with their values, those of a sorted set with their
// scores. As in Redis a small collection comes whole, whatever COUNT says.
func (s *elementScan) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	s.LookUp(k)
	if err := command.Mismatch(k, s.shows); err != "" {
		return err.Value()
	}
	if s.bad != "" && k.Exists() {
		return s.bad.Value()
	}
	if !k.SeesAll() && s.sample.Cursor == 0 && s.elements[0].Sample != nil && s.limit.MayPack(k) {
		s.elements[0].Sample = nil
		m.ReadMore()
		return resp.Value{}
	}
	all, next, t := command.LiveElements(k, s.shows), uint64(0), typeOf(s.shows)
	packed := k.SeesAll() && s.limit.Packs(all)
	switch {
	case packed && s.sample.Cursor == 0:
		t.Arrange(all)
	case k.SeesAll():
		all, next = s.page(all, max(s.count, len(all)/scanMaxCalls), object.HashEnd)
	default:
		all, next = s.page(all, s.count, s.sample.End)
	}
	shown := make([]resp.Value, 0, 2*len(all))
	for _, e := range all {
		if s.match != nil && !resp.Match(s.match, e.Name, false) {
			continue
		}
		if shown = append(shown, resp.Bulk(e.Name)); !s.names {
			shown = t.Scanned(shown, e.Value, packed)
		}
	}
	return resp.Array(resp.BulkString(strconv.FormatUint(next, 10)), resp.Array(shown...))
}

type scannedElement struct {
	hash uint64
	command.Element
}

// page returns the elements that one call answers with and the cursor of the next call, 0 at the end. It sorts about as many elements as
// it returns. Elements from the hash end on are left to later calls.
func (s *elementScan) page(all []command.Element, count int, end uint64) (page []command.Element, next uint64) {
	room := 2 * max(count, scanCount)
	var first []scannedElement
	for _, e := range all {
		h := object.NameHash(e.Name)
		if h < s.sample.Cursor || h >= end {
			continue
		}
		if first = append(first, scannedElement{h, e}); len(first) == room {
			first, end = firstByHash(first, count, end)
			room = max(room, 2*len(first))
		}
	}
	first, end = firstByHash(first, count, end)
	page = make([]command.Element, len(first))
	for i := range first {
		page[i] = first[i].Element
	}
	return page, end % object.HashEnd
}

// firstByHash returns the count elements with the least hashes, and the hash of the first that is left out; end when none is. Elements
// of one hash stay together: a cursor cannot point between them.
func firstByHash(page []scannedElement, count int, end uint64) ([]scannedElement, uint64) {
	slices.SortFunc(page, func(a, b scannedElement) int { return cmp.Compare(a.hash, b.hash) })
	for i := count; i < len(page); i++ {
		if page[i].hash != page[i-1].hash {
			return page[:i], page[i].hash
		}
	}
	return page, end
}
