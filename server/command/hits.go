package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Hits is how a command's reply tells how many keys it found and missed, for keyspace_hits and keyspace_misses. Redis counts the
// keys whose value a command was sent for, also where it writes too (GETDEL), and not those that it only writes.
type Hits uint8

const (
	HitNone         Hits = iota // nothing is counted
	HitUnlessNil                // GET: nil when there is no key
	HitWithGet                  // SET: as HitUnlessNil, if the argument GET is there
	HitEach                     // MGET: an element each, nil for none
	HitCount                    // EXISTS: how many there are
	HitUnlessMinus2             // TTL: -2 for none
	HitUnlessNone               // TYPE: none
	HitIfValues                 // GETCTX: no values for none
	HitSeen                     // STRLEN: the reply does not tell, so the operation must have a tally
)

// Tally is how many keys an operation looked up, for Found. Its Eval fills it, since a reply does not tell everything: an empty string
// may stand for a missing key, and MGET answers nil for a hash.
type Tally struct {
	noted        bool // another node may have run the operation: then nothing was
	hits, misses int64
}

// Lookups returns the tally itself. An operation embeds it at a lesser depth than Defaults.
func (t *Tally) Lookups() *Tally { return t }

// notedBy returns the tally that an operation has filled at this node, or nil. op may be nil.
func notedBy(op Op) *Tally {
	if op == nil {
		return nil
	}
	if t := Inner(op).Lookups(); t != nil && t.noted {
		return t
	}
	return nil
}

// BeginLookups forgets an earlier evaluation.
func (t *Tally) BeginLookups() { *t = Tally{noted: true} }

// AddLookup counts a key as found or missed.
func (t *Tally) AddLookup(k *object.KeyState) {
	if k.Exists() {
		t.hits++
	} else {
		t.misses++
	}
}

// LookUp notes the only key of an operation.
func (t *Tally) LookUp(k *object.KeyState) {
	t.BeginLookups()
	t.AddLookup(k)
}

// Found tells how many keys a command found and missed. op is nil where the command ran in parts.
func (h Hits) Found(op Op, args [][]byte, v *resp.Value) (hits, misses int64) {
	if h == HitNone || h == HitWithGet && !asksForOld(args) {
		return 0, 0
	}
	if t := notedBy(op); t != nil {
		return t.hits, t.misses
	}
	there := true
	switch {
	case v.IsError():
		if v.Str != string(resp.ErrWrongType) {
			return 0, 0
		}
	case h == HitSeen:
		there = v.Int != 0 || v.Str != "" || len(v.Elems) > 0
	case h == HitUnlessNil, h == HitWithGet:
		there = v.Kind != resp.KindNil
	case h == HitEach:
		for i := range v.Elems {
			if v.Elems[i].IsNil() {
				misses++
			}
		}
		return int64(len(v.Elems)) - misses, misses
	case h == HitCount:
		return v.Int, int64(len(args)) - 1 - v.Int
	case h == HitUnlessMinus2:
		there = v.Int != -2
	case h == HitIfValues:
		there = len(v.Elems) == 2 && len(v.Elems[1].Elems) > 0
	case h == HitUnlessNone:
		there = v.Str != "none"
	}
	if there {
		return 1, 0
	}
	return 0, 1
}

// asksForOld tells whether a SET that was understood has the option GET.
func asksForOld(args [][]byte) bool {
	for i := 3; i < len(args); i++ {
		switch {
		case resp.EqualFold(args[i], "get"):
			return true
		case resp.EqualFold(args[i], "ex"), resp.EqualFold(args[i], "px"), resp.EqualFold(args[i], "exat"), resp.EqualFold(args[i], "pxat"),
			resp.EqualFold(args[i], "ifeq"), resp.EqualFold(args[i], "ifne"):
			i++
		}
	}
	return false
}
