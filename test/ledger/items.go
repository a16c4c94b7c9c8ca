package ledger

import (
	"fmt"
	"slices"
	"sync"
)

// Items are the elements of a collection, numbered from 0. Each item is added once.
type Items struct {
	Key string

	mu    sync.Mutex
	fates []fate
}

// Send records a new item before it is sent, and returns its number.
func (s *Items) Send() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fates = append(s.fates, open)
	return len(s.fates) - 1
}

// End records the outcome of an item's write.
func (s *Items) End(item int, o Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fates[item] = o.fate()
}

// Slack is what a check of items allows.
type Slack struct {
	Repeats bool // an item may show more than once
	Missing int  // so many acknowledged items may be missing, such as one for each pop with an unknown outcome
}

// Judge checks all items that the collection has shown. REQUIRES: no write was acknowledged since the reads began.
func (s *Items) Judge(seen []int, slack Slack) error {
	if missing := s.Missing(seen); len(missing) > slack.Missing {
		return fmt.Errorf("%s lacks %d items, and may lack %d, such as %v: %w", s.Key, len(missing), slack.Missing, missing[:min(len(missing), 20)], ErrLost)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	shown := make([]bool, len(s.fates))
	for _, item := range seen {
		var err error
		switch {
		case item < 0 || item >= len(s.fates):
			err = ErrForeign
		case s.fates[item] == refused:
			err = ErrRefused
		case shown[item] && !slack.Repeats:
			err = ErrTwice
		default:
			shown[item] = true
			continue
		}
		return fmt.Errorf("%s shows item %d: %w", s.Key, item, err)
	}
	return nil
}

// Missing returns the acknowledged items that were not seen.
func (s *Items) Missing(seen []int) (missing []int) {
	seen = slices.Sorted(slices.Values(seen))
	s.mu.Lock()
	defer s.mu.Unlock()
	for item, f := range s.fates {
		if _, found := slices.BinarySearch(seen, item); f == done && !found {
			missing = append(missing, item)
		}
	}
	return missing
}
