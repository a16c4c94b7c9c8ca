package request

// An Op that is no Operation states its needs by optional methods. Package dynamo exports their interfaces as deprecated.

// Barrier is an operation that reads and changes nothing, and waits for earlier transactions.
type Barrier interface {
	ForwardedOp
	// IsBarrier only marks the type.
	IsBarrier()
}

// Batch is an operation of Options.Batch that may shrink when it is evaluated.
type Batch interface {
	Op
	Len() int
}

// Leaver is an open operation that may turn out to need other slots.
type Leaver interface {
	Left() bool
}

// Detacher is an operation that knows whether it points into the rows that it has read.
type Detacher interface {
	Detached() bool
}

// adapter makes an Operation of an Op that states its needs by having optional methods.
type adapter struct{ Op }

func (a adapter) Needs() (n Needs) {
	if sized, ok := a.Op.(interface{ Bytes() int }); ok {
		n.Bytes = sized.Bytes()
	}
	_, n.Barrier = a.Op.(Barrier)
	n.Forward, _ = a.Op.(ForwardedOp)
	n.Stored, _ = a.Op.(Storer)
	n.Recovery, _ = a.Op.(Recoverable)
	n.Guess, _ = a.Op.(Guesser)
	n.Effects, _ = a.Op.(Concluder)
	n.Errors, _ = a.Op.(ErrorWriter)
	n.Long, _ = a.Op.(LongOp)
	return n
}

func (a adapter) Outcome() (o Outcome) {
	if l, ok := a.Op.(Leaver); ok {
		o.Left = l.Left()
	}
	if d, ok := a.Op.(Detacher); ok {
		o.Detached = d.Detached()
	}
	if b, ok := a.Op.(Batch); ok {
		o.Batch, o.Members = true, b.Len()
	}
	return o
}
