package rows

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

func TestPicksAskForMemory(t *testing.T) {
	c := numbered{newTestHost(t, false, Options{MinGap: DefaultMinGap, Elements: elementcache.New(1 << 20)}), object.SubHashField}
	for n := range 2 * LongElements {
		c.add(n)
	}
	budget := &object.Budget{HasRoom: func(int) bool { return false }}
	const withoutAsking = 32 << 20
	if !budget.Take(withoutAsking) {
		t.Fatal("the budget has refused a small operation")
	}
	picks := object.ElementRef{Sample: &object.Sample{Kind: c.kind, Pick: true, Most: 10}}
	reads := &object.ReadSet{Keys: []object.KeyRef{testKey}, Elements: []object.ElementRef{picks}}
	if err := c.store.Load(make([]object.KeyState, 1), &Scratch{Budget: budget}, 0, reads); !errors.Is(err, object.ErrMemory) {
		t.Errorf("got %v, want %v", err, object.ErrMemory)
	}
}
