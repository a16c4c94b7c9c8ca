package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/datatype/object"
)

type storyDisks struct{ a *actor }

func (d storyDisks) Full(id object.NodeID) bool { return d.a.s.nodes[id-1].short }

func (d storyDisks) RecentlyFull() bool { return d.a.short }

func (d storyDisks) CanCatchUp() bool { return false }

// onRegister runs the commands damage, damaged and intact.
func (a *actor) onRegister(word string) error {
	if word == "damage" {
		head := register.NewAcceptor(0).Rows()
		head[0].Row[1]++
		if _, err := a.store.Apply(head); err != nil {
			return err
		}
		return a.store.Sync()
	}
	if a.p.RegisterLost() != (word == "damaged") {
		return fmt.Errorf("the register of %s is not %s", a.name, word)
	}
	return nil
}
