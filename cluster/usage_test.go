package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
)

func TestUsageSurvivesItsBytes(t *testing.T) {
	var u Usage
	for i, f := range u.fields() {
		*f = uint64(i)<<40 + 7
	}
	body := u.append(nil)
	var got Usage
	if err := got.parse(body); err != nil || got != u {
		t.Fatalf("%+v, %v, want %+v", got, err, u)
	}
	// A later build sends more figures.
	got = Usage{}
	if err := got.parse(append(body, 1, 2, 3, 4, 5, 6, 7, 8)); err != nil || got != u {
		t.Errorf("with a figure more: %+v, %v", got, err)
	}
	for _, bad := range [][]byte{nil, body[:3], body[:9], body[:8*8]} {
		if err := got.parse(bad); !errors.Is(err, ask.ErrMalformed) {
			t.Errorf("%d bytes: %v", len(bad), err)
		}
	}
}

func TestOwnUsage(t *testing.T) {
	n := &Node{id: 1}
	n.usage = func() Usage { return Usage{Keys: 3} }
	if u, err := n.Usage(1, time.Second); err != nil || u.Keys != 3 {
		t.Errorf("%+v, %v", u, err)
	}
}
