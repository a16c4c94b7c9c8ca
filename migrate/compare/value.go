package compare

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/rondokv/rondo/datatype/hll"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

// The functions of this file describe the first difference of two values, or return "".

// typeName returns the reply of TYPE.
func typeName(t rdb.Type) string {
	return [...]string{
		rdb.TypeString: "string", rdb.TypeList: "list", rdb.TypeSet: "set", rdb.TypeSortedSet: "zset", rdb.TypeHash: "hash", rdb.TypeStream: "stream",
		rdb.TypeJSON: rdb.JSONName, rdb.TypeBloom: rdb.BloomName,
	}[t]
}

// lapses reports whether a value is a hash all of whose fields expire by the horizon.
func (r rules) lapses(v *rdb.Value) bool {
	return v.Type == rdb.TypeHash && !slices.ContainsFunc(v.Elements, func(e rdb.Element) bool { return !r.expired(e.ExpireAt) })
}

// values compares two values of one type.
func (r rules) values(a, b *rdb.Value, counters bool) string {
	switch a.Type {
	case rdb.TypeString:
		return diffStrings(a.String, b.String)
	case rdb.TypeJSON:
		return diffDocuments(a.String, b.String)
	case rdb.TypeBloom:
		return diffFilters(a.String, b.String)
	case rdb.TypeStream:
		return r.streams(a.Stream, b.Stream, counters)
	case rdb.TypeList:
		if len(a.Elements) != len(b.Elements) {
			return contrast("the length", len(a.Elements), len(b.Elements))
		}
		for i, e := range a.Elements {
			if other := b.Elements[i].Value; !bytes.Equal(e.Value, other) {
				return contrast(fmt.Sprintf("element %d", i), short(e.Value), short(other))
			}
		}
		return ""
	}
	for x, y := range zip(a.Elements, b.Elements, func(x, y rdb.Element) int { return bytes.Compare(x.Name, y.Name) }) {
		if found := r.elements(a.Type, x, y); found != "" {
			return found
		}
	}
	return ""
}

// zip pairs the equal items of two sorted slices. An item without a partner is paired with nil.
func zip[T any](a, b []T, order func(x, y T) int) iter.Seq2[*T, *T] {
	return func(yield func(x, y *T) bool) {
		for len(a) > 0 || len(b) > 0 {
			var x, y *T
			switch {
			case len(b) == 0 || len(a) > 0 && order(a[0], b[0]) < 0:
				x, a = &a[0], a[1:]
			case len(a) == 0 || order(a[0], b[0]) > 0:
				y, b = &b[0], b[1:]
			default:
				x, y, a, b = &a[0], &b[0], a[1:], b[1:]
			}
			if !yield(x, y) {
				return
			}
		}
	}
}

// either returns the item of a pair that is not nil.
func either[T any](x, y *T) *T {
	if x != nil {
		return x
	}
	return y
}

// elements compares the members or fields of one name. nil is one that does not exist.
func (r rules) elements(t rdb.Type, x, y *rdb.Element) string {
	gone := func(e *rdb.Element) bool { return e == nil || r.expired(e.ExpireAt) }
	subject := func() string {
		if t == rdb.TypeHash {
			return "field " + short(either(x, y).Name)
		}
		return "member " + short(either(x, y).Name)
	}
	switch {
	case gone(x) && gone(y):
		return ""
	case x == nil || y == nil:
		return only(subject(), x != nil)
	case !bytes.Equal(x.Value, y.Value):
		return contrast(subject(), short(x.Value), short(y.Value))
	case x.Score != y.Score:
		return contrast("the score of "+subject(), x.Score, y.Score)
	case x.ExpireAt != y.ExpireAt:
		return contrastExpiry("the expiry time of "+subject(), fetch.Moment{At: x.ExpireAt}, fetch.Moment{At: y.ExpireAt})
	}
	return ""
}

func diffStrings(a, b []byte) string {
	if bytes.Equal(a, b) {
		return ""
	}
	if x, y := registers(a), registers(b); x != nil && y != nil {
		if *x == *y {
			return ""
		}
		return "the registers of the HyperLogLog differ; " + contrast("its count", x.Count(), y.Count())
	}
	return diffBytes(0, a, b)
}

// diffBytes compares the parts of two strings that begin at an offset.
func diffBytes(offset int64, a, b []byte) string {
	if bytes.Equal(a, b) {
		return ""
	}
	same := 0
	for same < len(a) && same < len(b) && a[same] == b[same] {
		same++
	}
	if offset == 0 && same < 20 {
		return contrast("the value", short(a), short(b))
	}
	return contrast(fmt.Sprintf("the value from byte %d on", offset+int64(same)), short(a[same:]), short(b[same:]))
}

// registers returns a HyperLogLog in a form that does not depend on its encoding, or nil for any other string.
func registers(text []byte) *hll.Sketch {
	const denseLen = 16 + 16384*6/8
	v, ok := hll.Parse(text)
	if !ok {
		return nil
	}
	// A sketch remembers whether a dense value was merged into it. So an empty dense value is merged into each.
	empty, _ := hll.Parse(append([]byte("HYLL"), make([]byte, denseLen-len("HYLL"))...))
	s := new(hll.Sketch)
	if s.Merge(v) != nil || s.Merge(empty) != nil {
		return nil
	}
	return s
}
