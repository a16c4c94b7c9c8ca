package canary

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

func TestVerdict(t *testing.T) {
	results := map[rune]error{
		'.': nil, 'U': &quorum.UnavailableError{}, 'T': &request.TimeoutError{}, 'C': ask.ErrClosed,
		'o': request.ErrOverloaded, 'r': &request.RemoteError{}, 't': object.ErrUnreachable,
	}
	for name, c := range map[string]struct {
		rounds []string
		passes bool
	}{
		"refused by peers":           {[]string{"U", "UUUU", "UUUU"}, false},
		"answers are lost":           {[]string{"T", "TTTT", "TTTT"}, false},
		"most partitions are closed": {[]string{"C", "CC.C", ".CCC"}, false},
		"some partitions are closed": {[]string{"C", "C...", "C", ".C.C"}, true},
		"short stalls":               {[]string{"T", "TTTT", "....", "T", "TTTT"}, true},
		"overload":                   {[]string{"T", "oooT", "oooo", "ooTT"}, true},
		"overload ends no fault":     {[]string{"T", "TTTT", "TTTT", "oooT"}, false},
		"a fault of all nodes":       {[]string{"t", "ttt", "rrr"}, true},
		"the fault ends":             {[]string{"U", "UUUU", "UUUU", "...."}, true},
		"the replicas turn out down": {[]string{"T", "TTTT", "TTTT", ""}, true},
	} {
		var s streak
		for _, round := range c.rounds {
			var errs []error
			for _, letter := range round {
				errs = append(errs, results[letter])
			}
			s.add(errs)
		}
		if (s.err() == nil) != c.passes {
			t.Errorf("%s: %v", name, s.err())
		}
	}
}

func TestReadsFollowTheChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rounds atomic.Int64
		c := New(func(level quorum.Level, _ int) []error {
			rounds.Add(1)
			if level == quorum.One {
				return []error{nil}
			}
			return []error{ask.ErrClosed}
		})
		defer c.Close()
		for range 2 {
			if err := errors.Join(c.Check(quorum.One), c.Check(quorum.Quorum)); err != nil {
				t.Fatalf("before any read: %v", err)
			}
			time.Sleep((badRounds + 1) * roundPause)
			if one, most := c.Check(quorum.One), c.Check(quorum.Quorum); one != nil || !errors.Is(most, ask.ErrClosed) {
				t.Fatalf("at ONE: %v; at QUORUM: %v", one, most)
			}
			time.Sleep(2 * lease)
			rounds.Store(0)
			time.Sleep(lease)
			if rounds.Load() > 0 {
				t.Fatal("the reads go on without a check")
			}
		}
	})
}
