package raw

import (
	"errors"
	"testing"
)

func TestCheckOfReplies(t *testing.T) {
	for name, tc := range map[string]struct {
		r    Result
		void bool
	}{
		"good":               {Result{Done: 1000}, false},
		"an error":           {Result{Done: 1000, errors: 1}, true},
		"some are moved":     {Result{Done: 1000, errors: 2, Moved: 2}, false},
		"many are moved":     {Result{Done: 1000, errors: 3, Moved: 3}, true},
		"moved and an error": {Result{Done: 1000, errors: 2, Moved: 1}, true},
		"a miss":             {Result{Done: 1000, misses: 1}, true},
	} {
		if err := tc.r.Check(); errors.Is(err, ErrReplies) != tc.void {
			t.Errorf("%s: %v", name, err)
		}
	}
}
