package dynamo

import (
	"os"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// storyFast offers the inputs of a story to a FastPath, and is its driver. A nil storyFast offers nothing.
type storyFast struct {
	path    FastPath
	visit   *visit
	skips   func(input int) bool // the input gets a step, which promotes the operations under way
	inputs  int
	answers int
	parses  int
	refused bool // a stamp was used up, so the story prints other stamps
}

func (f *storyFast) offer(v *visit, input func(*FastPath) bool) bool {
	if f == nil {
		return false
	}
	f.path.Driver, f.path.CopiedBytes, f.visit = f, 4<<10, v
	f.inputs++
	v.at.p.Release() // so that Ready is empty after a taken input
	return !f.skips(f.inputs) && input(&f.path)
}

func (f *storyFast) Store(r *Ready) error {
	a := f.visit.at
	f.refused = f.refused || a.full || a.short
	switch {
	case a.full && a.failed:
		return object.ErrMayBeStored
	case a.full || a.short:
		return errStoreFull
	}
	a.s.store(f.visit, r)
	return nil
}

func (f *storyFast) Send(e local.Envelope) bool {
	m, err := wire.Decode(wire.AppendFrame(nil, e.Message))
	if err != nil {
		panic(err)
	}
	f.visit.at.s.post(f.visit, []local.Envelope{{To: e.To, Message: m}})
	return true
}

func (f *storyFast) Done(r *request.Request) {
	f.answers++
	f.visit.at.s.finished(f.visit, r)
}

// Every story prints the same rows, messages and replies on the fast path, wherever its operations are promoted.
func TestStoriesOnFastPath(t *testing.T) {
	t.Parallel()
	answers, periods := 0, []int{1 << 30, 3}
	if !testing.Short() {
		periods = append(periods, 2, 4, 5, 7)
	}
	for _, file := range storyFiles(t) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, period := range periods {
			fast := &storyFast{skips: func(input int) bool { return input%period == 0 }}
			got, err := tellWith(string(text), fast)
			if err != nil || !fast.refused && got != string(text) {
				t.Errorf("%s, with a step for one input in %d: %v\n%s", file, period, err, difference(string(text), got))
				break
			}
			answers += fast.answers
		}
	}
	if answers < 100 {
		t.Errorf("the fast path has answered only %d requests", answers)
	}
}

func TestDeclinedForwardIsParsedOnce(t *testing.T) {
	t.Parallel()
	fast := &storyFast{skips: func(int) bool { return false }}
	told, err := tellWith("cluster nodes=3 replicas=3\nb: HSET k f 1\n", fast)
	if err != nil || fast.parses != 1 {
		t.Errorf("parsed %d times: %v\n%s", fast.parses, err, told)
	}
}
