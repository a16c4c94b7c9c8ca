package corecmd

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Renewal writes again, unchanged, the elements that a pop may have removed on the disk of a dead node. Their new stamps are above that removal, so it
// takes nothing when the node returns.
//
// The pop took its elements from one end. It cannot have missed an element that is older than the pop, but may have missed newer ones. So a renewal
// goes in from that end until it has passed as many older elements as the pop takes.
type Renewal struct {
	command.Defaults
	after object.HLC // the pop was forwarded at this reading
	keys  command.Union
	ends  []popEnd
}

// popEnd is one end of a key from which elements are popped.
type popEnd struct {
	key    int
	sorted bool // of a sorted set, not of a list
	last   bool
	takes  int64

	reads int64 // how many elements are looked at
	ref   object.ElementRef
	part  part
}

// NewRenewal returns the renewal for pops that were forwarded as one operation; nil if they take too many elements. REQUIRES: Pops is true
// for their commands.
func NewRenewal(op command.Op, after object.HLC) *Renewal {
	pops := []command.Op{op}
	if t, ok := command.Inner(op).(*command.Multi); ok {
		pops = t.Ops
	}
	r := &Renewal{after: after}
	for _, pop := range pops {
		reads := pop.Reads()
		for _, e := range reads.Elements {
			if e.Run == nil || !r.add(reads.Keys[e.Key], popEnd{sorted: e.Run.ByScore(), last: e.Run.Last, takes: int64(max(e.Run.Most, 1))}) {
				return nil
			}
		}
	}
	if len(r.ends) == 0 {
		return nil
	}
	return r
}

// add adds what is popped from one end of a key. It returns false if that is too much.
func (r *Renewal) add(key object.KeyRef, e popEnd) bool {
	e.key = int(r.keys.Add(key))
	at := len(r.ends)
	for i := range r.ends {
		if o := &r.ends[i]; o.key == e.key && o.sorted == e.sorted && o.last == e.last {
			at, e.takes = i, e.takes+o.takes
		}
	}
	e.read(e.takes)
	if at == len(r.ends) {
		r.ends = append(r.ends, e)
	}
	r.ends[at] = e
	return e.takes <= maxRecovered
}

func (e *popEnd) read(n int64) {
	if e.reads = n; e.sorted {
		e.part = newPart(fromEnd(n, e.last))
	} else {
		e.ref = e.reach().ref(e.key)
	}
}

func (e *popEnd) reach() reach {
	if e.last {
		return reach{side: object.Tail, n: e.reads}
	}
	return reach{side: object.Head, n: e.reads}
}

// Reads implements Op.
func (r *Renewal) Reads() object.ReadSet {
	reads := object.ReadSet{Keys: r.keys.Keys}
	for i := range r.ends {
		if e := &r.ends[i]; e.sorted {
			reads.Elements = append(reads.Elements, e.part.elements(e.key)...)
		} else {
			reads.Elements = append(reads.Elements, e.ref)
		}
	}
	return reads
}

// Traits implements Op.
func (*Renewal) Traits() command.Traits { return command.Traits{ReadsStamps: true} }

// Eval implements Op.
func (r *Renewal) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	renewed := make([][]command.Element, len(r.ends))
	for i := range r.ends {
		var ok bool
		if renewed[i], ok = r.ends[i].atRisk(&v.Keys[r.ends[i].key], r.after, m); !ok {
			m.ReadMore()
			return resp.Value{}
		}
	}
	for i, elements := range renewed {
		for _, e := range elements {
			m.SetElement(r.ends[i].key, e.Name, e.Value)
		}
	}
	return resp.OK()
}

// atRisk returns the elements that the pop may have removed, each named by its sub. It returns false if more have to be read.
func (e *popEnd) atRisk(k *object.KeyState, after object.HLC, m *object.Mutation) ([]command.Element, bool) {
	found, ok := e.outermost(k, m)
	if !ok {
		return nil, false
	}
	older := int64(0)
	for i := range found {
		if at, there := k.FindElement(found[i].Name); there && k.Elements[at].Row.Stamp.HLC <= after {
			if older++; older == e.takes {
				return found[:i+1], true
			}
		}
	}
	if int64(len(found)) < e.reads {
		return found, true
	}
	e.read(8 * e.reads)
	return nil, false
}

func (e *popEnd) outermost(k *object.KeyState, m *object.Mutation) (found []command.Element, ok bool) {
	switch {
	case !e.sorted && k.Type() == object.TypeList:
		return e.reach().of(k, &e.ref, m)
	case !e.sorted || k.Type() != object.TypeSortedSet:
		return nil, true
	}
	members, ok := e.part.members(k)
	for _, member := range members {
		found = append(found, command.Element{Name: object.Ranked(member.name), Value: object.AppendScore(nil, member.score)})
	}
	return found, ok
}

// Flags of an end in a body.
const (
	endSorted = 1 << iota
	endLast
)

// AppendBody appends the operation for another node.
func (r *Renewal) AppendBody(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, command.BodyVersion, command.BodyRenewal), uint64(r.after))
	dst = binary.AppendUvarint(dst, uint64(len(r.ends)))
	for i := range r.ends {
		e, flags := &r.ends[i], byte(0)
		if e.sorted {
			flags |= endSorted
		}
		if e.last {
			flags |= endLast
		}
		dst = binary.BigEndian.AppendUint64(append(command.AppendKey(dst, r.keys.Keys[e.key]), flags), uint64(e.takes))
	}
	return dst
}

var errTakes = errors.New("a pop of no elements, or of too many")

func readRenewal(r *command.BodyReader) command.Op {
	op := &Renewal{after: object.HLC(r.Uint64())}
	for range r.Count(2+1+8, math.MaxInt) {
		key, flags, takes := r.Key(), r.Uint8(), r.Uint64()
		if takes == 0 || takes > maxRecovered || !op.add(key, popEnd{sorted: flags&endSorted != 0, last: flags&endLast != 0, takes: int64(takes)}) {
			r.Fail(errTakes)
		}
	}
	return op
}
