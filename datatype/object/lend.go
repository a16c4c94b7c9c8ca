package object

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// A transaction over several slots is evaluated on one node, on keys that their primaries lend it. A lent key is a whole KeyState, local
// fields included, so an operation sees it as it would at the primary. These bytes are never stored.
//
//	refs    = ref ...
//	ref     = 1 sub | 2 (whole) | 3 (long) | 4 run | 5 sample | 6 (bulk)
//	lent    = flags u8 | scope u8 | window u8 | forgotten | now | database | ranked | own | key row | pack
//	          | count | summary ... | count | element ... | count | run and bit counts ... | count | sample ... | piece ...
//	element = flags u8 | sub | row | score
//
// Counts and numbers are uvarints, and bytes have their length before them.

// ErrGuessed is returned by Input.Load if it has added keys or elements to the view as absent, without asking their primaries. The
// operation goes on, to find more keys, and then runs again. Only an operation with request.Needs.Discovery gets this error.
var ErrGuessed = errors.New("object: the loaded rows are guessed")

const (
	refElement = iota + 1
	refWhole
	refLong
	refRun
	refSample
	refBulk
)

// AppendRef appends what an ElementRef asks for, without its key. A count is left out, since a lent key is always counted.
func AppendRef(dst []byte, e *ElementRef) []byte {
	switch {
	case len(e.Sub) > 0:
		return appendSized(append(dst, refElement), e.Sub)
	case e.Run != nil:
		return appendRun(append(dst, refRun), e.Run)
	case e.Sample != nil:
		return appendSample(append(dst, refSample), e.Sample)
	case e.Count:
		return dst
	case e.Bulk:
		return append(dst, refBulk)
	case e.Long:
		return append(dst, refLong)
	}
	return append(dst, refWhole)
}

// DecodeRefs appends the references of one key that AppendRef has encoded. They point into b.
func DecodeRefs(dst []ElementRef, key int, b []byte) ([]ElementRef, error) {
	d := reader{b: b}
	for len(d.b) > 0 && !d.short {
		e := ElementRef{Key: key}
		switch kind := d.byte(); kind {
		case refElement:
			e.Sub = d.sized()
			d.require(len(e.Sub) > 0)
		case refRun:
			e.Run = new(d.run())
		case refSample:
			e.Sample = new(d.sample())
		default:
			e.Bulk = kind == refBulk
			e.Long, e.InView = e.Bulk || kind == refLong, e.Bulk
			d.require(e.Long || kind == refWhole)
		}
		dst = append(dst, e)
	}
	if d.short {
		return nil, fmt.Errorf("%w: the elements that are asked for", ErrCorrupt)
	}
	return dst, nil
}

// lentUnread is KeyState.Unread in the byte of the scope.
const lentUnread = 0x80

// AppendLent appends a key that was loaded for some references, with the results of their samples.
func AppendLent(dst []byte, k *KeyState, refs []ElementRef) []byte {
	r := &k.Row
	dst = append(dst, packFlags(r.HasElements, r.Indexed, r.Packed != nil, k.AllElements, k.LiveOnly, k.KeepsSiblings, k.dirty, k.reindex))
	dst = append(dst, byte(k.Scope)|packFlags(k.Unread)*lentUnread, k.Window)
	dst = appendNumbers(dst, uint64(k.Forgotten), uint64(k.now))
	dst = appendStamp(appendStamp(appendStamp(dst, k.Database), k.ranked), r.Own)
	wire := r.Wire()
	dst = appendSized(wire.AppendRow(appendNumbers(dst, uint64(wire.EncodedLen()))), r.Packed)
	dst = appendNumbers(dst, uint64(len(r.Summaries)))
	for i := range r.Summaries {
		s := &r.Summaries[i]
		dst = appendNumbers(append(dst, s.Kind, packFlags(s.Partial)), s.Count, s.Digest, uint64(s.Expires), uint64(s.Bytes))
		dst = appendStamp(appendStamp(appendStamp(dst, s.Floor), s.Oldest), s.Latest)
	}
	dst = appendNumbers(dst, uint64(len(k.Elements)))
	for i := range k.Elements {
		e := &k.Elements[i]
		dst = appendSized(append(dst, packFlags(e.dirty, e.lived, e.score != nil, !e.Row.IsZero())), e.Sub)
		if !e.Row.IsZero() {
			dst = e.Row.AppendRow(appendNumbers(dst, uint64(e.Row.EncodedLen())))
		}
		dst = appendSized(dst, e.score)
	}
	dst = appendNumbers(dst, uint64(len(k.Runs)))
	for i := range k.Runs {
		dst = appendRun(dst, &k.Runs[i])
		if c := k.Runs[i].BitCounts; c != nil {
			dst = appendBitCounts(dst, c)
		}
	}
	for _, e := range refs {
		if e.Sample != nil {
			dst = appendSample(dst, e.Sample)
		}
	}
	return appendLentBulk(dst, k)
}

// DecodeLent fills k from the bytes of AppendLent, and sets the results of the samples among refs. k points into b. A small collection
// comes whole, so the operation need not ask again for its other elements.
func DecodeLent(k *KeyState, refs []ElementRef, b []byte) error {
	d := reader{b: b}
	f, scope := d.byte(), d.byte()
	*k = KeyState{
		Scope: Scope(scope &^ lentUnread), Unread: scope&lentUnread != 0, Window: d.byte(), Forgotten: HLC(d.number()), now: HLC(d.number()),
		Database: d.stamp(), ranked: d.stamp(),
	}
	own, r := d.stamp(), &k.Row
	if err := r.DecodeRow(d.sized()); err != nil {
		return err
	}
	packed := false
	unpackFlags(f, &r.HasElements, &r.Indexed, &packed, &k.AllElements, &k.LiveOnly, &k.KeepsSiblings, &k.dirty, &k.reindex)
	r.Own, r.Packed = own, d.optional(packed)
	for n := d.number(); n > 0 && !d.short; n-- {
		s := Summary{Kind: d.byte(), Partial: d.byte() != 0, Count: d.number(), Digest: d.number(), Expires: int64(d.number()), Bytes: int64(d.number())}
		s.Floor, s.Oldest, s.Latest = d.stamp(), d.stamp(), d.stamp()
		r.Summaries = append(r.Summaries, s)
	}
	if err := d.lentElements(k); err != nil {
		return err
	}
	for n := d.number(); n > 0 && !d.short; n-- {
		run := d.run()
		if run.BitCounts != nil {
			d.bitCounts(run.BitCounts)
		}
		k.Runs = append(k.Runs, run)
	}
	for _, e := range refs {
		if e.Sample != nil {
			*e.Sample = d.sample()
		}
	}
	d.lentBulk(k)
	if d.short || len(d.b) > 0 {
		return fmt.Errorf("%w: a lent key", ErrCorrupt)
	}
	if (packed || !r.HasElements) && (!k.AllElements || k.LiveOnly) {
		k.addElements(r.Packed.AppendElements(nil))
		k.AllElements, k.LiveOnly = true, false
	}
	k.Look(k.now)
	return nil
}

func (d *reader) lentElements(k *KeyState) error {
	n := d.number()
	k.Elements = slices.Grow(k.Elements, int(min(n, uint64(len(d.b)/minLentElement))))
	for ; n > 0 && !d.short; n-- {
		var e ElementState
		var scored, stored bool
		unpackFlags(d.byte(), &e.dirty, &e.lived, &scored, &stored)
		e.Sub = d.sized()
		if d.require(len(e.Sub) > 0); stored {
			if err := e.Row.DecodeRow(d.sized()); err != nil {
				return err
			}
		}
		e.score = d.optional(scored)
		k.Elements = append(k.Elements, e)
	}
	return nil
}

const minLentElement = 4

// Extend adds to a lent key the elements and runs of a later loan of the same key. It returns false if the loans do not fit together,
// because a replica has brought the primary other rows or because something has expired.
func Extend(k, later *KeyState) bool {
	dirty := func(e ElementState) bool { return e.dirty }
	if k.Database != later.Database || k.Clear != later.Clear || !sameRow(&k.Row, &later.Row) || !slices.Equal(k.Row.Summaries, later.Row.Summaries) ||
		slices.ContainsFunc(later.Elements, dirty) {
		return false
	}
	k.Row.Value.TakeBytes(&later.Row.Value)
	k.addElements(later.Elements)
	if later.Bulk != nil {
		k.Bulk = later.Bulk
	}
	if k.Runs = append(k.Runs, later.Runs...); later.AllElements {
		k.AllElements, k.LiveOnly = true, later.LiveOnly
	}
	return true
}

// addElements adds sorted elements to the view. An element that the view has keeps its version.
func (k *KeyState) addElements(more []ElementState) {
	if len(k.Elements) == 0 {
		k.Elements = more
		return
	}
	more = slices.DeleteFunc(more, func(e ElementState) bool {
		_, known := k.FindElement(e.Sub)
		return known
	})
	k.Elements = append(k.Elements, more...)
	SortElements(k.Elements, BySub)
}

// writerOf returns a stamp of the node whose totals and actors a change continues. For a lent key that is its primary.
func (k *KeyState) writerOf(s Stamp) Stamp {
	if k.Lender != nil {
		return *k.Lender
	}
	return s
}

func appendRun(dst []byte, r *Run) []byte {
	dst = append(dst, packFlags(r.Last, r.Tally, r.Compared, r.Low != nil, r.High != nil, r.BitCounts != nil))
	dst = appendNumbers(dst, uint64(r.Most), uint64(r.Skip), uint64(r.Live))
	return appendSized(appendSized(appendSized(appendSized(dst, r.From), r.To), r.Low), r.High)
}

func (d *reader) run() (r Run) {
	var low, high, bitCounts bool
	unpackFlags(d.byte(), &r.Last, &r.Tally, &r.Compared, &low, &high, &bitCounts)
	if bitCounts {
		r.BitCounts = new(BitCounts)
	}
	r.Most, r.Skip, r.Live = int(d.number()), int(d.number()), int(d.number())
	r.From, r.To, r.Low, r.High = d.sized(), d.sized(), d.optional(low), d.optional(high)
	return r
}

func appendSample(dst []byte, s *Sample) []byte {
	dst = appendNumbers(append(dst, s.Kind, packFlags(s.Pick)), s.Cursor, uint64(s.Most), s.End, uint64(len(s.Subs)))
	for _, sub := range s.Subs {
		dst = appendSized(dst, sub)
	}
	return dst
}

func (d *reader) sample() Sample {
	s := Sample{Kind: d.byte()}
	unpackFlags(d.byte(), &s.Pick) // the second flag is reserved
	s.Cursor, s.Most, s.End = d.number(), int(d.number()), d.number()
	for n := d.number(); n > 0 && !d.short; n-- {
		s.Subs = append(s.Subs, d.sized())
	}
	return s
}

func packFlags(flags ...bool) (f byte) {
	for i, set := range flags {
		if set {
			f |= 1 << i
		}
	}
	return f
}

func unpackFlags(f byte, flags ...*bool) {
	for i, flag := range flags {
		*flag = f>>i&1 != 0
	}
}

func appendSized(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func (d *reader) number() uint64 {
	n, width := binary.Uvarint(d.b)
	if d.require(width > 0); d.short {
		return 0
	}
	d.b = d.b[width:]
	return n
}

// optional reads bytes that are nil unless they are present, and may be empty if they are.
func (d *reader) optional(present bool) []byte {
	switch b := d.sized(); {
	case !present:
		return nil
	case len(b) == 0:
		return []byte{}
	default:
		return b
	}
}
