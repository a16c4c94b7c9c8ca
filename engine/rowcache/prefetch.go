package rowcache

import "github.com/rondokv/rondo/internal/prefetch"

const (
	prefetchKeys  = 16      // about as many misses as a processor can have under way
	prefetchBytes = 1 << 10 // of a record; the processor goes on by itself
)

// Prefetch brings the rows of the first 16 keys into the processor's caches. A Get waits for memory three times: for the index, for the header of the
// record, and for its row. Here many keys share each wait. It counts as no use of the rows. missing has a bit for each of
// these keys that the cache lacks.
func (c *Cache) Prefetch(keys [][]byte) (missing uint32) {
	var shards [prefetchKeys]*shard
	var tags [prefetchKeys]uint32
	keys = keys[:min(len(keys), prefetchKeys)]
	for i, key := range keys {
		s, tag := c.at(key)
		shards[i], tags[i] = s, tag
		s.mu.Lock()
		s.prefetchTag(tag)
		s.mu.Unlock()
	}
	for _, whole := range [2]bool{false, true} {
		for i, s := range shards[:len(keys)] {
			s.mu.Lock()
			if !s.prefetchRecord(tags[i], whole) {
				missing |= 1 << i
			}
			s.mu.Unlock()
		}
	}
	return missing
}

// prefetchTag prefetches the place of a tag in the index and in the sketch.
func (s *shard) prefetchTag(tag uint32) {
	prefetch.At(&s.index[tag&s.mask], 1)
	if s.warm {
		counters, _ := s.sketch.place(tag)
		prefetch.At(counters, 1)
	}
}

// prefetchOldest prefetches what the next new row needs in order to push the oldest record out of the window.
func (s *shard) prefetchOldest() {
	r, _ := s.window.oldest()
	s.prefetchTag(r.tag())
	prefetch.At(&r[0], min(2*len(r), prefetchBytes)) // the next header, too
}

// prefetchRecord prefetches the first record with a tag: its header, or by the length in that the whole.
func (s *shard) prefetchRecord(tag uint32, whole bool) (found bool) {
	for i := tag & s.mask; s.index[i] != 0; i = (i + 1) & s.mask {
		if slot := s.index[i]; uint32(slot>>32) == tag {
			q, place := s.ringAt(uint32(slot))
			n := headerLen
			if whole {
				n = min(len(q.at(place)), prefetchBytes)
			}
			prefetch.At(&q.mem[place*unit], n)
			return true
		}
	}
	return false
}
