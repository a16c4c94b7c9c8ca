// Package zipf draws ranks by Zipf's law: in [0, n), with P(rank k) proportional to 1/(k+1)^s, for any s > 0.
//
// The method is rejection sampling under a staircase. The numbers x = k+1 are cut into blocks that double in size:
//
//	block    0   1      2          3         j
//	x        1   2, 3   4 ... 7    8 ... 15  2^j ... 2^(j+1)-1; the last block ends at n
//	height   1   2^-s   4^-s       8^-s      (2^j)^-s
//
// A trial picks a block in proportion to its area (size times height), picks x in the block uniformly, and accepts x with probability
// x^-s / height. So a trial proposes x in proportion to the height, and returns x in proportion to x^-s. The only error is the rounding
// of float64. A draw takes fewer than 1.5 trials on average.
//
// There are at most 63 blocks, so nothing is summed over all n ranks. Unlike math/rand.Zipf, the package allows s <= 1.
package zipf
