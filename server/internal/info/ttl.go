package info

import (
	"math/rand/v2"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
)

// ttlSampler reports the TTLs of a few keys, starting at a slot.
type ttlSampler interface {
	SampleTTLs(from object.Slot, limit int, fn func(db uint8, ttl int64)) error
}

const (
	ttlSamples = 64 // keys that are sampled each SampleInterval
	ttlWeight  = 8  // the mean of a sample has a weight of 1/ttlWeight
)

// ttlMeans holds the estimates for avg_ttl, by database, in ms; 0: none yet. As in Redis they follow the mean of a few keys.
type ttlMeans [object.DBCount]atomic.Int64

// sample updates the estimates from a few keys. The first sample of a database sets its estimate.
func (m *ttlMeans) sample(n ttlSampler) error {
	var sum, count [object.DBCount]int64
	take := func(db uint8, ttl int64) {
		sum[db] += ttl
		count[db]++
	}
	from := object.Slot(rand.IntN(object.SlotCount))
	err := n.SampleTTLs(from, ttlSamples, take)
	if count == [object.DBCount]int64{} && err == nil {
		err = n.SampleTTLs(0, ttlSamples, take)
	}
	for db := range m {
		if count[db] == 0 {
			continue
		}
		mean := sum[db] / count[db]
		if old := m[db].Load(); old != 0 {
			mean = old + (mean-old)/ttlWeight
		}
		m[db].Store(mean)
	}
	return err
}
