package backoff

// Doubling is the sequence of pauses First, 2*First, 4*First and so on. No pause exceeds Longest, even if First does.
type Doubling[T ~int | ~int64] struct{ First, Longest T }

// Next returns the pause that follows previous. After a pause of 0 it returns the first pause.
func (d Doubling[T]) Next(previous T) T {
	if previous > d.Longest/2 { // doubling could overflow
		return d.Longest
	}
	return min(max(2*previous, d.First), d.Longest)
}

// Doubled returns the first pause after n doublings.
func (d Doubling[T]) Doubled(n int) T {
	pause := d.Next(0)
	for ; n > 0 && pause < d.Longest; n-- {
		pause = d.Next(pause)
	}
	return pause
}
