package object

import "encoding/binary"

// Summary is what a walk over a key's elements of one type would find: how many are alive, and a digest of all. With it TYPE, EXISTS,
// HLEN, WATCH and DBSIZE cost the same for ten elements and for a million.
//
// It is local to a store: never sent, never hashed. It covers the elements above its floor, which follows the clears of the key. Where
// a clear falls among the elements, the summary does not know how many are left. They have to be counted again, by a walk that puts
// each into a new Summary.
type Summary struct {
	Kind   byte   // type byte of the elements' subs
	Floor  Stamp  // elements up to here are dead and not covered
	Count  uint64 // of live elements above it
	Digest uint64 // XOR of the hashes of all elements above it, tombstones included: without them a quorum's reads could go back

	// Oldest and Latest bound the stamps of all that was put in since the floor, tombstones included. Removals leave them as they are,
	// so they may be wider than the elements that are left.
	Oldest, Latest Stamp

	// Expires is the earliest time, in ms since the Unix epoch, at which a counted element expires by itself; 0 for never. Removals leave
	// it as it is, too. Once it has passed, Count is how many were alive at that time.
	Expires int64

	// Bytes is the length of the subs and the values of the counted elements. It is not kept while they are packed.
	Bytes int64
	// Partial says that the summary was made before store format 4. Bytes is then only the change since, which may be negative.
	Partial bool
}

// at returns the time that Count is of.
func (s *Summary) at(now HLC) HLC {
	if expiryPassed(s.Expires, now) {
		return now.EraID().At(s.Expires)
	}
	return now
}

// Under returns the summary of what is above a clear. It is false when the elements have to be counted again: the clear falls among
// them, or it is below the floor, because a late PERSIST has lifted the expiry that had raised the floor.
func (s Summary) Under(clear Stamp) (Summary, bool) {
	switch {
	case clear == s.Floor:
		return s, true
	case clear.Before(s.Floor):
		return Summary{}, false
	case !clear.Before(s.Latest): // also where nothing was put in
		return Summary{Kind: s.Kind, Floor: clear}, true
	case clear.Before(s.Oldest):
		s.Floor = clear
		return s, true
	}
	return Summary{}, false
}

// Replace puts one version of an element where another was; nil for none. The hashes are keyed ones of the element's name and of what it
// holds.
func (s *Summary) Replace(was, now *ElementRow, wasHash, nowHash uint64, at HLC) {
	at = s.at(at)
	if was != nil && s.Floor.Before(was.Stamp) {
		s.Digest ^= wasHash
		if was.Alive(s.Floor, at) {
			s.Count--
		}
	}
	if now == nil || !s.Floor.Before(now.Stamp) {
		return
	}
	s.Digest ^= nowHash
	if now.Key != nil {
		left := now.Under(s.Floor)
		now = &left
	}
	if now.Alive(s.Floor, at) {
		s.Count++
		if e := now.ExpireAt(s.Floor, at); e != 0 && (s.Expires == 0 || e < s.Expires) {
			s.Expires = e
		}
	}
	if oldest := now.oldest(); s.Oldest.IsZero() || oldest.Before(s.Oldest) {
		s.Oldest = oldest
	}
	var expiry int64
	if now.Key != nil {
		expiry = now.Key.Expiry.At
	}
	s.raiseLatest(now.Stamp, expiry, at)
}

const (
	summaryLen = 1 + 2*8 + 3*stampLen
	// summariesExpire is a bit of the first byte: each summary ends with its Expires. Without it none has any.
	summariesExpire = 0x40
)

// summariesPacked is another: the elements follow behind the summaries.
const summariesPacked = 0x80

// summariesIndexed is another: the members of the sorted set are in the index by score.
const summariesIndexed = 0x20

// summariesDead is another: the tombstones that the digests cover follow the summaries.
const summariesDead = 0x10

// summariesSized is another: each summary ends with its Bytes, shifted left by one, and Partial in the lowest bit. Without it they are partial
// and have no bytes, or the elements are packed.
const summariesSized = 0x08

// fewSummaries is the greatest count that fits into the first byte. With more, that byte has the count 0 and summariesExpire, and the count
// follows it. A key has a summary for each kind that it has ever held.
const fewSummaries = 7

// elementsLen returns the length of what appendElements appends.
func (r *KeyRow) elementsLen() int {
	n := 1 + summaryLen*len(r.Summaries) + r.Dead.encodedLen()
	if encodesExpires(r.Summaries) {
		n += 8 * len(r.Summaries)
	}
	if len(r.Summaries) > fewSummaries {
		n++
	}
	if r.sized() {
		n += 8 * len(r.Summaries)
	}
	if len(r.Packed) > 0 {
		n += 2 + len(r.Packed)
	}
	return n
}

// encodesExpires reports whether the encoded summaries have their Expires.
func encodesExpires(ss []Summary) bool {
	for i := range ss {
		if ss[i].Expires != 0 {
			return true
		}
	}
	return len(ss) > fewSummaries
}

// appendElements appends the summaries, then the length and the bytes of the packed elements, if any.
func (r *KeyRow) appendElements(dst []byte) []byte {
	at := len(dst)
	dst = appendSummaries(dst, r.Summaries, r.sized())
	if r.Indexed {
		dst[at] |= summariesIndexed
	}
	if r.Dead != nil {
		dst[at] |= summariesDead
		dst = r.Dead.append(dst)
	}
	if len(r.Packed) > 0 {
		dst[at] |= summariesPacked
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(r.Packed))), r.Packed...)
	}
	return dst
}

// appendSummaries appends a count of one byte and the summaries: kind, count, digest, floor, oldest, latest, expires ?, bytes ?.
func appendSummaries(dst []byte, ss []Summary, sized bool) []byte {
	first, expire := byte(0), encodesExpires(ss)
	if expire {
		first |= summariesExpire
	}
	if sized {
		first |= summariesSized
	}
	if len(ss) > fewSummaries {
		dst = append(dst, first, byte(len(ss)))
	} else {
		dst = append(dst, first|byte(len(ss)))
	}
	for i := range ss {
		s := &ss[i]
		dst = binary.BigEndian.AppendUint64(append(dst, s.Kind), s.Count)
		dst = binary.BigEndian.AppendUint64(dst, s.Digest)
		dst = appendStamp(appendStamp(appendStamp(dst, s.Floor), s.Oldest), s.Latest)
		if expire {
			dst = binary.BigEndian.AppendUint64(dst, uint64(s.Expires))
		}
		if sized {
			bytes := uint64(s.Bytes << 1)
			if s.Partial {
				bytes |= 1
			}
			dst = binary.BigEndian.AppendUint64(dst, bytes)
		}
	}
	return dst
}

func (r *KeyRow) decodeElements(a *Arena, d *reader) {
	first := d.byte()
	packed := first&summariesPacked != 0
	r.Indexed = first&summariesIndexed != 0
	dead := first&summariesDead != 0
	d.require(!(r.Indexed && packed) && !(dead && packed))
	if first &^= summariesPacked | summariesIndexed | summariesDead; first != 0 {
		r.Summaries = d.summaries(a, first, packed)
		d.require((first&summariesSized != 0) == (!packed && r.sized()))
	} else {
		d.require(packed)
	}
	if dead && !d.short {
		r.Dead = d.dead()
	}
	if packed {
		r.Packed = d.take(int(d.uint16()))
		d.require(len(r.Packed) > 0)
	}
}

func (d *reader) summaries(a *Arena, first byte, packed bool) []Summary {
	n, size := int(first&^(summariesExpire|summariesSized)), summaryLen
	if n == 0 {
		n = int(d.byte())
		d.require(n > fewSummaries)
	}
	expire, sized := first&summariesExpire != 0, first&summariesSized != 0
	if expire {
		size += 8
	}
	if sized {
		size += 8
	}
	d.require(n > 0 && len(d.b) >= n*size)
	if d.short {
		return nil
	}
	ss := a.newSummaries(n)
	for i := range ss {
		s := &ss[i]
		s.Kind, s.Count, s.Digest = d.byte(), d.uint64(), d.uint64()
		s.Floor, s.Oldest, s.Latest = d.stamp(), d.stamp(), d.stamp()
		if expire {
			s.Expires = int64(d.uint64())
		}
		if s.Partial = !packed; sized {
			bytes := int64(d.uint64())
			s.Bytes, s.Partial = bytes>>1, bytes&1 != 0
		}
		d.require(i == 0 || ss[i-1].Kind < ss[i].Kind)
	}
	d.require(expire == encodesExpires(ss))
	return ss
}
