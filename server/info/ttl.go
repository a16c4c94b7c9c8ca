package info

import (
	"math"
	"math/rand/v2"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// ttlSampler reports the TTLs of a few keys, starting at a slot.
type ttlSampler interface {
	SampleTTLs(from object.Slot, limit int, fn func(db uint8, ttl int64)) error
}

const (
	ttlSamples = 64 // keys that are sampled at a time
	ttlWeight  = 8  // an estimate loses 1/ttlWeight of its weight in each SampleInterval
	ttlRest    = 10 // SampleIntervals between two samples while no client reads the estimates
)

// ttlMeans holds the estimates for avg_ttl. As in Redis they follow the mean of a few keys.
type ttlMeans struct {
	means [object.DBCount]atomic.Int64 // in ms; 0: none yet
	read  atomic.Bool                  // since the last tick
	age   atomic.Int64                 // ticks since the last sample that had keys
}

// of returns the estimate of a database.
func (m *ttlMeans) of(db int) int64 {
	m.read.Store(true)
	return m.means[db].Load()
}

// tick takes a sample if one is due. A sample costs a scan for each slot that it visits.
func (m *ttlMeans) tick(n ttlSampler, counts [object.DBCount]keyspace.Database) error {
	age, due := m.age.Add(1), m.read.Swap(false)
	for db := range counts {
		due = due || counts[db].Expires > 0 && m.means[db].Load() == 0
	}
	if !due && age < ttlRest {
		return nil
	}
	return m.sample(n, 1-math.Pow(1-1.0/ttlWeight, float64(age)))
}

// sample updates the estimates from a few keys. The first sample of a database sets its estimate.
func (m *ttlMeans) sample(n ttlSampler, weight float64) error {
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
	for db := range m.means {
		if count[db] == 0 {
			continue
		}
		mean := sum[db] / count[db]
		if old := m.means[db].Load(); old != 0 {
			mean = old + int64(float64(mean-old)*weight)
		}
		m.means[db].Store(mean)
		m.age.Store(0)
	}
	return err
}
