package hll

import "math"

// Products below are converted with float64, which keeps the compiler from fusing them with a sum. So all processors give the same count.

// Count estimates the number of distinct elements. Only a forged value has an estimate beyond int64. Its count is math.MinInt64, as in
// Redis on x86-64.
func (s *Sketch) Count() int64 {
	const m, alpha = float64(registers), 1 / (2 * math.Ln2)
	histogram := s.histogram()
	z := float64(m * tau((m-float64(histogram[rankBits+1]))/m))
	for rank := rankBits; rank >= 1; rank-- {
		z = float64((z + float64(histogram[rank])) * 0.5)
	}
	z += float64(m * sigma(float64(histogram[0])/m))
	estimate := math.Round(alpha * m * m / z)
	if estimate >= 1<<63 {
		return math.MinInt64
	}
	return int64(estimate)
}

// histogram counts the registers of each rank. Neighbours are often equal, so four counters avoid waiting for the previous increment.
func (s *Sketch) histogram() (h [64]int32) {
	var parts [4][64]int32
	for i := 0; i < registers; i += 4 {
		r := s.ranks[i : i+4]
		parts[0][r[0]&63]++
		parts[1][r[1]&63]++
		parts[2][r[2]&63]++
		parts[3][r[3]&63]++
	}
	for rank := range h {
		h[rank] = parts[0][rank] + parts[1][rank] + parts[2][rank] + parts[3][rank]
	}
	return h
}

// sigma corrects for the share x of registers that are 0. It is x + Σ x^(2^k) 2^(k-1), for k from 1.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	sum := x
	for weight := 1.0; ; weight *= 2 {
		x *= x
		next := sum + float64(x*weight)
		if next == sum {
			return sum
		}
		sum = next
	}
}

// tau corrects for the share 1-x of registers that have the greatest rank. It is (1 - x - Σ (1 - x^(2^-k))² 2^-k) / 3, for k from 1.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	sum := 1 - x
	for weight := 0.5; ; weight /= 2 {
		x = math.Sqrt(x)
		next := sum - float64((1-x)*(1-x)*weight)
		if next == sum {
			return sum / 3
		}
		sum = next
	}
}
