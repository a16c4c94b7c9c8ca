package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Op is one client operation over the rows of one slot.
type Op interface {
	// Reads returns the keys that the operation touches and whether it must see them.
	Reads() object.ReadSet
	// Eval decides: it is pure, sees the state of its keys in v and what it may know else in in, adds what it changes
	// to m and returns the reply. It must leave m empty when the reply is an error. It may run again on a newer view.
	Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value
	// Events returns the keyspace events of the latest evaluation. They count once the operation is stored.
	Events() []Event

	// The remaining methods are called on Inner(op), so a wrapper need not pass them on.

	// Lookups returns the keys that the latest evaluation found and missed; nil if the operation does not count them.
	Lookups() *Tally
	// LongReply returns the description of the latest reply; nil if the reply was whole.
	LongReply() *Long
	// Traits returns the facts about the operation that its read set does not show.
	Traits() Traits
}

// Traits say how an operation is batched and fetched. Most operations have none.
type Traits struct {
	// SharesRows says that it reads mostly the same rows as other operations on its key, although it names ranges: see Joins.
	SharesRows bool
	// Compound makes the function Compound true, although the operation has one key.
	Compound bool
	// ReadsStamps says that it judges by the stamps of the stored rows, so it joins no Batch.
	ReadsStamps bool
	// Searches and NeverSearches decide the function Searches, whatever the read set is.
	Searches, NeverSearches bool
}

// Defaults has the methods of Op that most operations do not need. Embed it as the first field, where it takes no memory.
type Defaults struct{}

// Events returns no events.
func (Defaults) Events() []Event { return nil }

// Lookups returns no tally.
func (Defaults) Lookups() *Tally { return nil }

// LongReply returns no description.
func (Defaults) LongReply() *Long { return nil }

// Traits returns no traits.
func (Defaults) Traits() Traits { return Traits{} }

// Parser makes the operation of one command. args[0] is the command's name, the arity has been checked, and args are the
// operation's to keep: they are never changed after. Where the arguments are wrong it returns a nil Op and the error reply.
// An operation whose arguments leave nothing to do may return a nil Op and the reply that says so.
type Parser func(args [][]byte, db uint8) (Op, resp.Value)
