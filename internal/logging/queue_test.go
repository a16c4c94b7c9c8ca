package logging

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// reader takes no line until open is closed.
type reader struct {
	open chan struct{}

	mu    sync.Mutex
	lines []string
}

func (r *reader) Write(p []byte) (int, error) {
	<-r.open
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, strings.TrimSpace(string(p)))
	return len(p), nil
}

func (r *reader) got() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lines)
}

func newQueue() (*Queue, *reader) {
	r := &reader{open: make(chan struct{})}
	return NewQueue(r, func(n int) []byte { return fmt.Appendf(nil, "dropped %d", n) }), r
}

func TestBlockedReaderLosesTheOldestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, r := newQueue()
		began := time.Now()
		for i := range 10 {
			_, _ = fmt.Fprintf(q, "%d%s", i, strings.Repeat(" ", maxBytes/4-1))
		}
		if waited := time.Since(began); waited != writePatience {
			t.Errorf("the writes waited %v", waited)
		}
		close(r.open)
		synctest.Wait()
		_, _ = fmt.Fprint(q, "before a crash") // the reader has caught up, so the line is written on return
		if got, want := r.got(), []string{"0", "dropped 5", "6", "7", "8", "9", "before a crash"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestCloseWaitsOnlyForASlowReader(t *testing.T) {
	for delay, want := range map[time.Duration]int{closePatience / 2: 2, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			q, r := newQueue()
			time.AfterFunc(delay, func() { close(r.open) })
			_, _ = fmt.Fprint(q, "first")
			_, _ = fmt.Fprint(q, "last")
			q.Close()
			if got := r.got(); len(got) != want {
				t.Errorf("a reader that is %v late got %q", delay, got)
			}
			<-r.open
		})
	}
}
