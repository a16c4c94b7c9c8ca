package command

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/resp"
)

// Use says whether a command is a use of its keys, for LRU and LFU eviction. The rules are those of Redis.
type Use uint8

// The kinds of use.
const (
	UseKeys   Use = iota // GET, SET: it uses each key in its arguments, unless the client has set NO-TOUCH
	UseAlways            // TOUCH: it uses its keys, even with NO-TOUCH
	UseNone              // EXISTS, DEL: it only looks at its keys, or deletes them
	UseAsks              // OBJECT FREQ: like UseNone, and its reply depends on earlier uses
)

// Finished is a command on keys that has its reply.
type Finished struct {
	Facts *resp.Command
	Hits  Hits
	Use   Use
	DB    uint8
	Args  [][]byte
	Op    Op // nil if the command ran in parts
	Reply resp.Value
}

// UseFunc gets a key that a command has used. found says that the key certainly existed. always is true for UseAlways.
type UseFunc func(key object.KeyRef, found, always bool)

// EachUse calls fn for the keys that the command has used. It leaves out the keys that were certainly missing. Report.EachUse is for scripts.
func (f *Finished) EachUse(fn UseFunc) {
	if f.Use != UseKeys && f.Use != UseAlways {
		return
	}
	found, missing := f.existence()
	if missing {
		return
	}
	always := f.Use == UseAlways
	var room [16]resp.KeyRef
	refs, _ := f.Facts.AppendKeyRefs(room[:0], f.Args)                                           // none if the arguments are wrong
	if p := programOf(f.Op); p != nil && !f.Reply.IsError() && len(p.Reads().Keys) > len(refs) { // SORT has found keys by patterns, and does not say which of them exist
		for _, key := range p.Reads().Keys {
			fn(key, true, always)
		}
		return
	}
	each := f.Hits == HitEach && len(f.Reply.Elems) == len(refs)
	for i, ref := range refs {
		if !each || !f.Reply.Elems[i].IsNil() {
			// TOUCH does not say which of its keys exist.
			fn(object.KeyRef{DB: f.DB, Name: f.Args[ref.Pos]}, found || each || always, always)
		}
	}
}

// existence reports whether all keys of the command certainly existed, or were certainly missing and still are.
func (f *Finished) existence() (found, missing bool) {
	if f.Facts.Is(resp.DenyOOM) { // it may have created keys
		return false, false
	}
	hits, misses := f.Hits.Found(f.Op, f.Args, &f.Reply)
	if hits > 0 || misses == 0 {
		return hits > 0 && misses == 0, false
	}
	// Without a tally, the 0 of SISMEMBER looks like a miss.
	return false, f.Hits != HitSeen || notedBy(f.Op) != nil
}

// useList has the keys that the commands of a script have used, in the form in which a Report travels:
//
//	( flags u8 | db u8 | uvarint len | name )*
type useList []byte

const (
	useFound = 1 << iota
	useAlways

	// maxUseList limits the bytes of a useList. Further uses are lost.
	maxUseList = 256 << 10
	// useWindow: a use is left out if it is among the last so many uses, so that a loop does not fill the list.
	useWindow = 4
)

// useRecorder builds a useList.
type useRecorder struct {
	list   useList
	recent [useWindow]struct{ start, end int32 }
	next   uint8 // the oldest of recent
}

func (r *useRecorder) add(key object.KeyRef, found, always bool) {
	start := len(r.list)
	if start+len(key.Name) > maxUseList {
		return
	}
	var flags byte
	if found {
		flags |= useFound
	}
	if always {
		flags |= useAlways
	}
	if r.list == nil {
		r.list = make(useList, 0, 128)
	}
	r.list = append(binary.AppendUvarint(append(r.list, flags, key.DB), uint64(len(key.Name))), key.Name...)
	for _, use := range r.recent {
		if string(r.list[use.start:use.end]) == string(r.list[start:]) {
			r.list = r.list[:start]
			return
		}
	}
	r.recent[r.next].start, r.recent[r.next].end = int32(start), int32(len(r.list))
	r.next = (r.next + 1) % useWindow
}

// EachUse calls fn for the keys that the commands of the script have used. r may be nil.
func (r *Report) EachUse(fn UseFunc) {
	if r == nil {
		return
	}
	for in := codec.NewReader(r.uses.list, errMalformed); in.Len() > 0; {
		flags, key := in.Uint8(), object.KeyRef{DB: in.Uint8(), Name: in.Bytes()}
		if in.Err() != nil || key.DB >= object.DBCount {
			return
		}
		fn(key, flags&useFound != 0, flags&useAlways != 0)
	}
}
