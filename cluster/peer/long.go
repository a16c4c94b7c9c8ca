package peer

import "time"

// paceHolds is how long a measured pace is used.
const paceHolds = 5 * time.Second

// pace is how fast long messages are written to a peer, as measured by the last one.
type pace struct {
	began time.Duration // when the message under way was begun; 0: there is none
	took  time.Duration // how long the last one took
	bytes int
	at    time.Duration // when the last one was finished
}

// within reports whether so many bytes can be written in time d. It returns true if the pace is not known.
func (p *pace) within(bytes int, d, now time.Duration) bool {
	if p.bytes == 0 || now-p.at > paceHolds {
		return true
	}
	return float64(bytes)/float64(p.bytes)*float64(p.took) <= float64(d)
}

// takesLong reports whether a long message of this size would be queued, and written within this time.
func (k *link) takesLong(size int, within time.Duration) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.out == nil {
		return true
	}
	return k.longRoomLocked(size) && k.pace.within(k.queue.longBytes+size, within, k.links.now())
}

// wroteLocked records that bytes of long messages were written, and that count messages are complete. size is the length of the
// last one.
func (k *link) wroteLocked(bytes, count, size int) {
	k.queue.longBytes -= bytes
	if count == 0 {
		return
	}
	now := k.links.now()
	k.pace = pace{took: now - k.pace.began, bytes: size, at: now}
}
