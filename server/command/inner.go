package command

// notes is an operation that notes something about another, and runs as that one does.
type notes interface{ about() Op }

// Inner returns the operation itself, without what notes its events or its keys. Its type says how it has to be run.
func Inner(op Op) Op {
	for {
		n, ok := op.(notes)
		if !ok {
			return op
		}
		op = n.about()
	}
}

func (o *noting) about() Op   { return o.Op }
func (o *missing) about() Op  { return o.Op }
func (o overLimit) about() Op { return o.Op }
func (t *Tracked) about() Op  { return t.Op }
