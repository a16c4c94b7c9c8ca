package maintain

import "time"

// bucket limits a rate. One piece may exceed the limit; the next piece then waits for it.
type bucket struct {
	rate float64 // bytes a second; 0: no limit
	have float64
	at   time.Time
}

// bucketSpan bounds how much of the rate may be saved up while nothing moves.
const bucketSpan = 50 * time.Millisecond

// setRate changes the rate. Bytes that were taken without a limit are no debt.
func (b *bucket) setRate(rate int64) {
	if b.rate <= 0 {
		*b = bucket{}
	}
	b.rate = float64(rate)
}

func (b *bucket) take(bytes uint64) { b.have -= float64(bytes) }

// wait returns how long to wait before the next piece.
func (b *bucket) wait(now time.Time) time.Duration {
	if b.rate <= 0 {
		return 0
	}
	if !b.at.IsZero() {
		b.have += b.rate * now.Sub(b.at).Seconds()
	}
	b.at = now
	b.have = min(b.have, b.rate*bucketSpan.Seconds())
	if b.have >= 0 {
		return 0
	}
	return time.Duration(-b.have / b.rate * float64(time.Second))
}

// meter measures a rate over about two seconds.
type meter struct {
	at    time.Time
	bytes uint64
	rate  float64
}

func (m *meter) read(now time.Time, bytes uint64) float64 {
	if bytes < m.bytes { // another ring
		m.bytes = bytes
	}
	switch since := now.Sub(m.at); {
	case m.at.IsZero():
		m.at, m.bytes = now, bytes
	case since >= moveReport:
		rate := float64(bytes-m.bytes) / since.Seconds()
		if m.rate == 0 {
			m.rate = rate
		}
		m.rate = (3*m.rate + rate) / 4
		m.at, m.bytes = now, bytes
	}
	return m.rate
}

// byteCounts has the last reading of each partition's counter. Rows arrive between the steps that ask for them.
type byteCounts map[int]uint64

// since returns how much a counter has grown since the previous call; 0 at the first call.
func (c byteCounts) since(partition int, count uint64) uint64 {
	before, known := c[partition]
	c[partition] = count
	if !known {
		return 0
	}
	return count - min(before, count)
}
