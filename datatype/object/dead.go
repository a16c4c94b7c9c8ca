package object

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// Replicas remove the tombstones of elements after a deletion round, each in its own time. Their digests must agree all the while. So a key row
// also says what tombstones there are in the digest of its summaries, by the time of their stamps: what a round has let go can be left out of the
// digest without a look at the elements. A tombstone that was removed stays in both until its window is dropped.

// Dead are the tombstones among the elements that the summaries of a key cover. Shared, so never changed in place.
type Dead []DeadSum

// DeadSum is the XOR of the hashes of the tombstones of one kind with stamps of one window.
type DeadSum struct {
	Kind   byte
	Window uint32
	Digest uint64
}

const deadSumLen = 1 + 4 + 8

// WindowEnd returns the last reading of the last window that has ended at now; 0 if none has. A window lasts 2^bits units of HLC.Millis.
func WindowEnd(now HLC, bits uint8) HLC { return max(HLCOf(now.Millis()>>bits<<bits), 1) - 1 }

// windowOf numbers the window of a stamp. The era must fit into the number, so the numbers of short windows wrap around within an era.
func windowOf(s Stamp, bits uint8) uint32 {
	era, inEra := uint32(s.HLC.Era()), timeBits-max(bits, 16)
	if s.HLC.narrow() {
		era, inEra = uint32(s.HLC.EraID()), inEra-numberBits
	}
	return era<<inEra | uint32(s.HLC.Millis()>>bits)&(1<<inEra-1)
}

// windowAfter returns the first window that had not ended at g.
func windowAfter(g HLC, bits uint8) uint32 { return windowOf(Stamp{HLC: g + 1}, bits) }

// with returns d with a tombstone added, or taken out if it is there.
func (d Dead) with(kind byte, window uint32, hash uint64) Dead {
	at, ok := slices.BinarySearchFunc(d, DeadSum{Kind: kind, Window: window}, func(a, b DeadSum) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Window, b.Window))
	})
	switch {
	case !ok:
		return slices.Concat(d[:at], Dead{{kind, window, hash}}, d[at:])
	case d[at].Digest == hash:
		return slices.Delete(slices.Clone(d), at, at+1)
	}
	d = slices.Clone(d)
	d[at].Digest ^= hash
	return d
}

// upTo returns the XOR of the tombstones of a kind in the windows that had ended at g.
func (d Dead) upTo(kind byte, g HLC, bits uint8) (sum uint64) {
	for i := range d {
		if d[i].Kind == kind && d[i].Window < windowAfter(g, bits) {
			sum ^= d[i].Digest
		}
	}
	return sum
}

// without returns d without a kind.
func (d Dead) without(kind byte) Dead {
	return slices.DeleteFunc(slices.Clone(d), func(s DeadSum) bool { return s.Kind == kind })
}

// digest returns the digest of a summary without what all replicas have agreed to forget.
func (k *KeyState) digest(s *Summary) uint64 {
	if k.Row.Dead == nil || s.Latest.IsZero() {
		return s.Digest
	}
	return s.Digest ^ k.Row.Dead.upTo(s.Kind, k.Forgotten, k.Window)
}

// tellDead notes in Dead that one version of an element is in the place of another.
func (k *KeyState) tellDead(sub []byte, floor Stamp, e *ElementRow, hash uint64) {
	if k.Row.Dead != nil && e != nil && e.Key == nil && e.Tombstone && floor.Before(e.Stamp) {
		k.Row.Dead = k.Row.Dead.with(sub[0], windowOf(e.Stamp, k.Window), hash)
	}
}

// DropWindows takes the tombstones out of the summaries that all replicas had agreed to forget by g. It reports whether there were any.
func (k *KeyState) DropWindows(g HLC) bool {
	if len(k.Row.Dead) == 0 {
		return false
	}
	ss, some := slices.Clone(k.Row.Summaries), false
	for i := range ss {
		if gone := k.Row.Dead.upTo(ss[i].Kind, g, k.Window); gone != 0 {
			ss[i].Digest, some = ss[i].Digest^gone, true
		}
	}
	if !some {
		return false
	}
	k.Row.Summaries = ss
	k.Row.Dead = slices.DeleteFunc(slices.Clone(k.Row.Dead), func(s DeadSum) bool { return s.Window < windowAfter(g, k.Window) })
	k.dirty = true
	return true
}

// OnlyForgotten reports whether all that is stored of the key's elements may go: none lives, and all replicas have agreed to forget the rest.
func (k *KeyState) OnlyForgotten() bool {
	for i := range k.Row.Summaries {
		if s := k.Row.Summaries[i].shown(k.Clear); s.Count > 0 || k.digest(&s) != 0 {
			return false
		}
	}
	return len(k.Row.Summaries) > 0 && (k.Row.Dead != nil || k.Row.Packed != nil)
}

// longDead and a count of 4 bytes replace the count of 2 bytes where that is too small, as after 99 days of deletions without a purge.
// No shorter list begins with these bytes: they stand for one sum of no tombstones.
const longDead = "\x00\x01" + "\xff" + "\xff\xff\xff\xff" + "\x00\x00\x00\x00\x00\x00\x00\x00"

func (d Dead) encodedLen() int {
	if d == nil {
		return 0
	}
	if len(d) > math.MaxUint16 {
		return len(longDead) + 4 + deadSumLen*len(d)
	}
	return 2 + deadSumLen*len(d)
}

func (d Dead) append(dst []byte) []byte {
	if len(d) > math.MaxUint16 {
		dst = binary.BigEndian.AppendUint32(append(dst, longDead...), uint32(len(d)))
	} else {
		dst = binary.BigEndian.AppendUint16(dst, uint16(len(d)))
	}
	for i := range d {
		dst = binary.BigEndian.AppendUint32(append(dst, d[i].Kind), d[i].Window)
		dst = binary.BigEndian.AppendUint64(dst, d[i].Digest)
	}
	return dst
}

func (d *reader) dead() Dead {
	var n int
	if bytes.HasPrefix(d.b, []byte(longDead)) {
		d.take(len(longDead))
		n = int(d.uint32())
		d.require(n > math.MaxUint16)
	} else {
		n = int(d.uint16())
	}
	d.require(len(d.b) >= n*deadSumLen)
	if d.short {
		return nil
	}
	all := make(Dead, n)
	for i := range all {
		all[i] = DeadSum{Kind: d.byte(), Window: d.uint32(), Digest: d.uint64()}
	}
	return all
}
