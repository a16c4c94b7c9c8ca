package maintain

import (
	"time"

	"golang.org/x/time/rate"
)

// bucket limits a rate of bytes. The size of a piece is known only after it has moved, so one piece may exceed the limit, and the next
// piece then waits for it. The zero bucket has no limit.
type bucket struct{ limiter *rate.Limiter }

// bucketSpan bounds how much of the rate may be saved up while nothing moves.
const bucketSpan = 50 * time.Millisecond

// setRate changes the rate; 0 is no limit. Bytes that were taken without a limit are no debt.
func (b *bucket) setRate(now time.Time, bytesPerSecond int64) {
	if bytesPerSecond <= 0 {
		b.limiter = nil
		return
	}
	if b.limiter == nil {
		b.limiter = new(rate.Limiter)
	}
	b.limiter.SetLimitAt(now, rate.Limit(bytesPerSecond))
	b.limiter.SetBurstAt(now, max(int(float64(bytesPerSecond)*bucketSpan.Seconds()), 1))
}

func (b *bucket) take(now time.Time, bytes uint64) {
	for b.limiter != nil && bytes > 0 {
		n := min(bytes, uint64(b.limiter.Burst())) // ReserveN refuses more
		b.limiter.ReserveN(now, int(n))
		bytes -= n
	}
}

// wait returns how long to wait before the next piece.
func (b *bucket) wait(now time.Time) time.Duration {
	if b.limiter == nil {
		return 0
	}
	return b.limiter.ReserveN(now, 0).DelayFrom(now)
}

// A meter averages over about meterSpan. A transfer without a byte for stallAfter has no rate.
const (
	meterSpan  = 2 * time.Second
	stallAfter = 5 * time.Second
)

// meter measures a rate. It takes a sample only when bytes have moved. A rate that sank toward 0 in a stall would predict any time to go.
type meter struct {
	at    time.Time // of the last sample
	bytes uint64
	rate  float64
}

func (m *meter) read(now time.Time, bytes uint64) float64 {
	switch since := now.Sub(m.at); {
	case bytes < m.bytes, bytes == m.bytes && m.rate == 0, since >= stallAfter: // another ring, no transfer, or a stall
		*m = meter{at: now, bytes: bytes}
	case bytes > m.bytes && since >= moveReport:
		weight := min(1, since.Seconds()/meterSpan.Seconds())
		if m.rate == 0 {
			weight = 1
		}
		m.rate += weight * (float64(bytes-m.bytes)/since.Seconds() - m.rate)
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
