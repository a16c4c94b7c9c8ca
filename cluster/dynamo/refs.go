package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// fewKeys is the number of keys up to which a linear search is faster than an index.
const fewKeys = 16

// refIndex finds keys in a list that only grows at its end.
type refIndex map[refName]int

type refName struct {
	db   uint8
	name string
}

// find returns the position of ref in refs, which has no key twice; -1 if it is not there.
func (x *refIndex) find(refs []object.KeyRef, ref object.KeyRef) int {
	if len(refs) <= fewKeys {
		return slices.IndexFunc(refs, func(r object.KeyRef) bool { return sameRef(r, ref) })
	}
	if *x == nil {
		*x = make(refIndex)
	}
	for i := len(*x); i < len(refs); i++ {
		(*x)[refName{refs[i].DB, string(refs[i].Name)}] = i
	}
	if i, ok := (*x)[refName{ref.DB, string(ref.Name)}]; ok {
		return i
	}
	return -1
}

// rowRefs returns what to read of the keys of rows on the wire. It is good until the next call.
func (en *env) rowRefs(rows []wire.Row) object.ReadSet {
	reads := object.ReadSet{Keys: en.refs[:0]}
	var index refIndex
	for i := range rows {
		r := &rows[i]
		if r.Database {
			continue
		}
		at := index.find(reads.Keys, r.Ref)
		if at < 0 {
			at = len(reads.Keys)
			reads.Keys = append(reads.Keys, r.Ref)
		}
		if len(r.Sub) > 0 {
			if reads.Elements == nil {
				reads.Elements = make([]object.ElementRef, 0, len(rows)-i)
			}
			reads.Elements = append(reads.Elements, object.ElementRef{Key: at, Sub: r.Sub})
		}
	}
	en.refs = reads.Keys
	return reads
}
