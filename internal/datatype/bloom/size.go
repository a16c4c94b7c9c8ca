package bloom

import "math"

const (
	// margin is the part of the error rate that layers are sized for. The rest allows for chance, and for the approximation in blockRate.
	margin = 0.75
	// maxSizedRate is the highest error rate that a filter is sized for.
	maxSizedRate = 0.25
	// maxHashes limits the bits of an item. More bits would fill a block with very few items.
	maxHashes = 40
)

// Rate returns the layer's share of the filter's error rate. The shares of a scaling filter are 1/2, 1/6, 1/12 and so on, and their sum is 1.
func (l *Layer) Rate() float64 {
	rate := min(l.ErrorRate, maxSizedRate)
	if l.Expansion == 0 {
		return rate
	}
	n := float64(l.Level)
	return rate / ((n + 1) * (n + 2))
}

// sizeFor returns how many blocks and hashes keep an error rate with capacity items.
func sizeFor(capacity uint32, rate float64) (blocks uint32, hashes uint8) {
	items, ideal := float64(capacity), -math.Log2(rate)
	k := min(math.Round(ideal), maxHashes)
	if blockRate(items, k) <= rate {
		return 1, uint8(k)
	}
	n := math.Ceil(items * ideal / math.Ln2 / blockBits) // enough if all blocks had the same number of items
	for layerRate(items/n, k) > rate {
		n = math.Ceil(n * 1.02)
	}
	return uint32(n), uint8(k)
}

// blockRate returns the error rate of a block that holds so many items.
func blockRate(items, hashes float64) float64 {
	return math.Pow(-math.Expm1(-items*hashes/blockBits), hashes)
}

// layerRate returns the error rate of a layer with a mean number of items in a block. That number has a Poisson distribution.
func layerRate(mean, hashes float64) (rate float64) {
	share := math.Exp(-mean)
	for items := 1.0; items < mean+12*math.Sqrt(mean)+2*hashes; items++ {
		share *= mean / items
		rate += share * blockRate(items, hashes)
	}
	return rate
}
