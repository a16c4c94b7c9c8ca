package peer

import "time"

// rateLife is how long a measured rate is used.
const rateLife = 5 * time.Second

// writeRate is how fast long messages are written to a peer, as measured by the last one.
type writeRate struct {
	began time.Duration // when the message under way was begun; 0: there is none
	took  time.Duration // how long the last one took
	bytes int
	at    time.Duration // when the last one was finished
}

// within reports whether so many bytes can be written in time d. It returns true if the rate is not known.
func (r *writeRate) within(bytes int, d, now time.Duration) bool {
	if r.bytes == 0 || now-r.at > rateLife {
		return true
	}
	return float64(bytes)/float64(r.bytes)*float64(r.took) <= float64(d)
}

// takesLong reports whether a long message of this size would be queued, and written within this time.
func (k *link) takesLong(size int, within time.Duration) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.out == nil {
		return true
	}
	return k.longRoomLocked(size) && k.longRate.within(k.queue.longBytes+size, within, k.links.now())
}

// wroteLocked records that bytes of long messages were written, and that count messages are complete. size is the length of the
// last one.
func (k *link) wroteLocked(bytes, count, size int) {
	k.queue.longBytes -= bytes
	if count == 0 {
		return
	}
	now := k.links.now()
	k.longRate = writeRate{took: now - k.longRate.began, bytes: size, at: now}
}
