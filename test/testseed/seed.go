package testseed

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// First returns the value of SEED, or 0 if it is not set. It panics if SEED is not a whole number.
func First() uint64 {
	text := os.Getenv("SEED")
	if text == "" {
		return 0
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		panic(fmt.Sprintf("SEED: %v", err))
	}
	return seed
}

// Range yields n seeds, starting at First.
func Range[N int | uint64](n N) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		first := First()
		for i := range uint64(n) {
			if !yield(first + i) {
				return
			}
		}
	}
}

// Sample is like Range, but yields only a fifth of the seeds with -short.
func Sample(n int) iter.Seq[uint64] {
	if testing.Short() {
		n = (n + 4) / 5
	}
	return Range(n)
}

// Size returns a number of seeds, rounds or rows: full, or short with -short.
func Size(full, short int) int {
	if testing.Short() {
		return short
	}
	return full
}

// Rand returns a generator for a test that needs only one seed.
func Rand() *rand.Rand { return rand.New(rand.NewPCG(First(), 0)) }
