package command

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// sortElements is SORT and SORT_RO: https://redis.io/commands/sort. If a pattern names other keys, patternSort runs it.
type sortElements struct {
	sources
	store, unsorted, descending, alpha bool
	offset, limit                      int64
	by                                 sortPattern
	gets                               []sortPattern // "#" without GET
}

func (l Limits) sorting(name string) Parser {
	readOnly := name == "sort_ro"
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		o := &sortElements{limit: -1}
		var to []byte
		for options := args[2:]; len(options) > 0; options = options[1:] {
			switch {
			case isWord(options[0], "asc"):
				o.descending = false
			case isWord(options[0], "desc"):
				o.descending = true
			case isWord(options[0], "alpha"):
				o.alpha = true
			case len(options) > 2 && isWord(options[0], "limit"):
				var ok bool
				if o.offset, o.limit, ok = parseTwoInts(options[1], options[2]); !ok {
					return nil, resp.ErrNotInteger.Value()
				}
				options = options[2:]
			case !readOnly && len(options) > 1 && isWord(options[0], "store"):
				o.store, to, options = true, options[1], options[1:]
			case len(options) > 1 && isWord(options[0], "by"):
				o.by, options = parseSortPattern(options[1]), options[1:]
				o.unsorted = o.unsorted || !o.by.starred
			case len(options) > 1 && isWord(options[0], "get"):
				o.gets, options = append(o.gets, parseSortPattern(options[1])), options[1:]
			default:
				return nil, resp.ErrSyntax.Value()
			}
		}
		if o.store {
			o.fill([][]byte{to, args[1]}, 1, db)
		} else {
			o.fill(args[1:2], 0, db)
		}
		if o.gets == nil {
			o.gets = []sortPattern{{self: true}}
		}
		if o.by.starred || slices.ContainsFunc(o.gets, func(p sortPattern) bool { return p.starred }) {
			return l.sortProgram(o, name, args), resp.Value{}
		}
		return o, resp.Value{}
	}
}

// Eval implements Op.
func (o *sortElements) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[o.at(o.first)]
	o.lookUp(k)
	all, err := o.sorted(k)
	if err != "" {
		return err.Value()
	}
	shown := plainValues(o.part(all), o.gets)
	if !o.store {
		return sortReply(shown)
	}
	return storeSorted(in, v, m, shown)
}

func sortReply(shown []sortValue) resp.Value {
	replies := make([]resp.Value, len(shown))
	for i := range shown {
		replies[i] = elementValue(shown[i].text, shown[i].found)
	}
	return resp.Array(replies...)
}

// storeSorted makes key 0 a list. A missing value is stored as the empty string.
func storeSorted(in *object.Input, v *object.View, m *object.Mutation, shown []sortValue) resp.Value {
	return storeResult(m, 0, &v.Keys[0], len(shown), func(i int) (sub, value []byte) {
		return object.ListElement(object.Tail, in.Stamp, i), shown[i].text
	})
}

// sortable returns all elements in the order in which their collection keeps them.
func sortable(k *object.KeyState) (all [][]byte, err resp.Error) {
	kind := k.Type()
	switch kind {
	case object.TypeNone:
		return nil, ""
	case object.TypeList, object.TypeSet, object.TypeSortedSet:
	default:
		return nil, resp.ErrWrongType
	}
	elements := liveElements(k, kind)
	typeOf(kind).arrange(elements)
	for _, e := range elements {
		if kind == object.TypeList { // its names are positions
			e.name = e.value
		}
		all = append(all, e.name)
	}
	return all, ""
}

// sorted returns all elements in the order that is asked for, where that does not depend on other keys.
func (o *sortElements) sorted(k *object.KeyState) (all [][]byte, err resp.Error) {
	if all, err = sortable(k); err != "" {
		return nil, err
	}
	kind, alpha := k.Type(), o.alpha
	if o.unsorted {
		if kind != object.TypeSet && o.descending {
			slices.Reverse(all)
		}
		if kind != object.TypeSet || !o.store {
			return all, ""
		}
		alpha = true // the members of a set are in no order, and what is stored must not depend on chance
	}
	if alpha {
		slices.SortFunc(all, bytes.Compare)
	} else if all, err = byNumber(all); err != "" {
		return nil, err
	}
	if o.descending {
		slices.Reverse(all)
	}
	return all, ""
}

// byNumber sorts texts by the numbers that they are, equal ones by their bytes.
func byNumber(all [][]byte) ([][]byte, resp.Error) {
	numbers := make([]zsetMember, len(all))
	for i, text := range all {
		f, ok := numberOf(text)
		if !ok {
			return nil, resp.ErrSortNotDouble
		}
		numbers[i] = zsetMember{text, f}
	}
	slices.SortFunc(numbers, byRank)
	for i := range numbers {
		all[i] = numbers[i].name
	}
	return all, ""
}

// numberOf reads a number as C's strtod does, which says so when one is beyond the range of a double.
func numberOf(text []byte) (float64, bool) {
	f, ok := resp.ParseBound(text)
	if f == 0 || math.IsInf(f, 0) {
		text, _, _ = bytes.Cut(text, []byte{0})
		if text = bytes.TrimLeft(text, " \t\n\v\f\r"); len(text) > 0 {
			_, ok = resp.ParseFloat(text)
		}
	}
	const least = 0x1p-1022 // of those with all digits
	return f, ok && (f == 0 || math.Abs(f) >= least)
}

// part applies LIMIT as Redis does.
func (o *sortElements) part(all [][]byte) [][]byte {
	n := int64(len(all))
	from := min(max(o.offset, 0), n)
	count := min(max(o.limit, -1), n)
	if count < 0 {
		return all[from:]
	}
	return all[from:min(from+count, n)]
}
