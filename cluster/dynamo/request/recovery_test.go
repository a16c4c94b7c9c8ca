package request

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// publisher is the write of this node's client.
type publisher struct {
	Op
	order, published object.WriteOrder
}

func (p *publisher) Needs() Needs          { return Needs{Stored: p, Order: &p.order} }
func (*publisher) Outcome() Outcome        { return Outcome{} }
func (*publisher) Author() (any, [][]byte) { return nil, nil }
func (p *publisher) Stored()               { p.published = p.order }

func TestRecoveredWriteIsContested(t *testing.T) {
	p := &publisher{order: object.WriteOrder{At: 1}}
	CallOf(&Request{Op: p}).TakeReceipt(nil)
	if want := (object.WriteOrder{At: 1, Contested: true}); p.published != want {
		t.Errorf("the events are published as %+v", p.published)
	}
}
